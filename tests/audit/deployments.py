"""Three controllers with the layout and the default settings of kolla-ansible and OpenStack-Ansible."""

from __future__ import annotations

NODES = {f"ctl{number}": f"10.0.0.1{number}" for number in (1, 2, 3)}
VIP = "10.0.0.250"
SECRET = "q7Lm2Xw9RtKc4ZpV"
APIS = {"keystone": 5000, "glance_api": 9292, "nova_api": 8774, "nova_metadata": 8775, "placement_api": 8780,
        "neutron_server": 9696, "heat_api": 8004, "heat_api_cfn": 8000, "nova_novncproxy": 6080}


def servers(port, options, hosts=NODES, backups=False):
    return "".join(f"    server {name} {address}:{port} {options}{' backup' * bool(backups and number)}\n"
                   for number, (name, address) in enumerate(hosts.items()))


def service(name, default="", more="", brokers=NODES, port=5672):
    url = ",".join(f"{name}:{SECRET}@{address}:{port}" for address in brokers.values())
    caches = ",".join(f"{address}:11211" for address in NODES.values())
    return (f"[DEFAULT]\ntransport_url = rabbit://{url}//\n{default}\n"
            f"[database]\nconnection = mysql+pymysql://{name}:{SECRET}@{VIP}:3306/{name}\n"
            "connection_recycle_time = 10\nmax_pool_size = 1\nmax_retries = -1\n"
            "[oslo_messaging_rabbit]\nrabbit_quorum_queue = true\n"
            f"[cache]\nenabled = true\nmemcache_servers = {caches}\n{more}")


def galera(address, members):
    return (f"[mysqld]\nbind-address = {address}\nbinlog_format = ROW\ninnodb_autoinc_lock_mode = 2\n"
            "default-storage-engine = innodb\nmax_connections = 6000\nwsrep_on = ON\n"
            "wsrep_provider = /usr/lib/galera/libgalera_smm.so\nwsrep_cluster_name = openstack\n"
            f"wsrep_cluster_address = gcomm://{','.join(f'{each}:4567' for each in members.values())}\n"
            f"wsrep_node_address = {address}:4567\nwsrep_sst_method = mariabackup\n"
            f"wsrep_sst_auth = root:{SECRET}\n")


def rabbitmq(address, members):
    return f"listeners.tcp.1 = {address}:5672\ncluster_partition_handling = pause_minority\n" + "".join(
        f"cluster_formation.classic_config.nodes.{number} = rabbit@{name}\n"
        for number, name in enumerate(members))


def instance(name, router_id, state, priority, vip, more=""):
    return (f"vrrp_instance {name} {{\n    state {state}\n    interface eth1\n    advert_int 1\n"
            f"    virtual_router_id {router_id}\n    priority {priority}\n{more}"
            f"    authentication {{\n        auth_type PASS\n        auth_pass {SECRET}\n    }}\n"
            f"    virtual_ipaddress {{\n        {vip} dev eth1\n    }}\n"
            "    track_script {\n        alive\n    }\n}\n")


def kolla_ansible():
    """Path -> text."""
    files = {}
    for number, (node, address) in enumerate(NODES.items(), 1):
        own = {
            "haproxy/haproxy.cfg":
                f"global\n    log {address}:5140 local1\n    maxconn 40000\n    nbthread 1\n"
                "    stats socket /var/lib/kolla/haproxy/haproxy.sock group kolla mode 660 level admin\n"
                "defaults\n    log global\n    option redispatch\n    timeout connect 10s\n"
                "    timeout client 1m\n    timeout server 1m\n    timeout check 10s\n    maxconn 10000\n"
                f"listen stats\n    bind {address}:1984\n    mode http\n    stats enable\n"
                f"    stats auth openstack:{SECRET}\n"
                f"frontend status\n    bind {address}:61313\n    bind {VIP}:61313\n    mode http\n"
                "    monitor-uri /\n",
            **{f"haproxy/services.d/{name}.cfg":
               f"frontend {name}_front\n    mode http\n    bind {VIP}:{port}\n"
               f"    default_backend {name}_back\n"
               f"backend {name}_back\n    mode http\n" + "    option httpchk\n" * (port in (5000, 8774))
               + servers(port, "check inter 2000 rise 2 fall 5") for name, port in APIS.items()},
            "haproxy/haproxy_run.sh": "#!/bin/bash\nfind /etc/haproxy/services.d/\n",
            "keepalived/keepalived.conf":
                'vrrp_script alive {\n    script "/check_alive.sh"\n    interval 2\n    fall 2\n}\n'
                + instance("kolla_internal_vip_51", 51, "BACKUP", number, VIP, "    nopreempt\n"),
            "proxysql/proxysql.yaml":
                f'admin_variables:\n  admin_credentials: "kolla-admin:{SECRET}"\n'
                f'mysql_variables:\n  interfaces: "{VIP}:3306"\nmysql_servers:\n'
                + "".join(f'  - address: "{each}"\n    port : 3306\n' for each in NODES.values())
                + "mysql_galera_hostgroups:\n  - writer_hostgroup: 0\n    max_writers: 1\n",
            "mariadb/galera.cnf": galera(address, NODES),
            "rabbitmq/rabbitmq.conf": rabbitmq(address, NODES),
            "rabbitmq/rabbitmq-env.conf": f"RABBITMQ_NODENAME=rabbit@{node}\n"
                                          'export ERL_EPMD_PORT=4369\nexport ERL_INETRC="/etc/erl_inetrc"\n',
            "keystone/keystone.conf": service("keystone", more="[fernet_tokens]\nmax_active_keys = 3\n"),
            "keystone/wsgi-keystone.conf": f"Listen {address}:5000\n<VirtualHost *:5000>\n</VirtualHost>\n",
            "glance-api/glance-api.conf": service("glance", f"bind_host = {address}\n"),
            **{f"nova-{daemon}/nova.conf": service("nova", f"osapi_compute_listen = {address}\n")
               for daemon in ("api", "conductor", "scheduler")},
            **{f"neutron-{daemon}/neutron.conf": service(
                "neutron", f"bind_host = {address}\nservice_plugins = router\n")
               for daemon in ("server", "l3-agent")},
            **{f"cron/logrotate/{name}.conf": f'"/var/log/kolla/{name}/*.log"\n{{\n}}\n'
               for name in ("nova", "rabbitmq", "keepalived", "neutron")},
            "config/nova.conf": "[DEFAULT]\nhost = {{ inventory_hostname }}\n",
        }
        files |= {f"{node}/etc/kolla/{path}": text for path, text in own.items()}
        files[f"{node}/etc/sysctl.conf"] = "net.ipv4.ip_nonlocal_bind=1\n"
    return files


def openstack_ansible():
    """Path -> text. HAProxy and Keepalived run on the hosts, everything else in LXC containers."""
    def containers(role, third):
        return {f"{node}-{role}-container": f"10.0.{third}.{number}" for number, node in enumerate(NODES, 1)}

    databases, brokers, apis = containers("galera", 1), containers("rabbit-mq", 2), containers("nova-api", 3)
    check = "inter 12000 rise 3 fall 3"
    haproxy = (
        "global\n    log /dev/log local0\n    maxconn 4096\n"
        "    stats socket /var/run/haproxy.stat level admin mode 600\n"
        "defaults\n    log global\n    option redispatch\n    timeout client 50s\n    timeout connect 10s\n"
        "    timeout server 50s\n    maxconn 4096\n"
        f"frontend galera-front-1\n    bind {VIP}:3306\n    mode tcp\n    timeout client 5000s\n"
        "    default_backend galera-back\n"
        "backend galera-back\n    mode tcp\n    balance leastconn\n    timeout server 5000s\n"
        "    stick store-request src\n    stick-table type ip size 256k expire 30m\n    option httpchk\n"
        "    http-check send hdr User-Agent osa-haproxy-healthcheck meth HEAD\n"
        + servers(3306, f"check port 9200 {check} send-proxy-v2", databases, backups=True)
        + f"frontend nova_api-front-1\n    bind {VIP}:8774\n    mode http\n"
        "    default_backend nova_api-back\n"
        "backend nova_api-back\n    mode http\n    option httpchk\n    http-check send meth HEAD\n"
        + servers(8774, f"check port 8774 {check}", apis)
        + f"frontend rabbitmq_mgmt-front-1\n    bind {VIP}:15671\n    mode http\n"
        "    default_backend mgmt-back\n"
        "backend mgmt-back\n    mode http\n    option httpchk\n    http-check send meth HEAD\n"
        + servers(15671, f"check port 15671 {check} ssl check-ssl verify none", brokers))
    files = {}
    for number, node in enumerate(NODES):
        state, priority = "BACKUP" if number else "MASTER", (3 - number) * 50
        files |= {
            f"{node}/etc/haproxy/haproxy.cfg": haproxy,
            f"{node}/etc/haproxy/conf.d/galera": "backend galera-back\n",
            f"{node}/etc/sysctl.conf": "net.ipv4.ip_nonlocal_bind=1\n",
            f"{node}/etc/keepalived/keepalived.conf":
                "global_defs {\n    enable_script_security\n    script_user root\n}\n"
                "vrrp_sync_group haproxy {\n    group {\n        external\n        internal\n    }\n}\n"
                'vrrp_script alive {\n    script "/etc/keepalived/haproxy_check.sh"\n    interval 5\n'
                "    fall 3\n    rise 6\n}\n" + instance("external", 10, state, priority, "192.0.2.10/24")
                + instance("internal", 11, state, priority, f"{VIP}/24")}
        for hosts, own in ((databases, lambda address: {
                "mysql/my.cnf": "[client]\nport = 3306\n[mysqld]\n!includedir /etc/mysql/conf.d/\n",
                "mysql/conf.d/cluster.cnf": galera(address, databases)}),
                (brokers, lambda address: {"rabbitmq/rabbitmq.conf": rabbitmq(address, brokers)}),
                (apis, lambda address: {
                    "nova/nova.conf": service("nova", brokers=brokers, port=5671),
                    "mysql/my.cnf": "[client-server]\n!includedir /etc/mysql/conf.d/\n",
                    "mysql/conf.d/mysql.cnf": "[mysql]\n",
                    "tmpfiles.d/nova-api.conf": "d /run/nova 0755 nova nova\n"})):
            name, address = list(hosts.items())[number]
            files |= {f"{node}/var/lib/lxc/{name}/rootfs/etc/{path}": text
                      for path, text in own(address).items()}
    return files
