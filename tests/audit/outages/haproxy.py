"""HAProxy. The manual is the configuration manual of 2.6."""

from .outage import GITHUB, Outage

ISSUES = f"{GITHUB}/haproxy/haproxy/issues"
MANUAL = "HAProxy configuration manual"
HTTP = " mode http\n option httpchk GET /healthcheck\n"
GALERA = " option httpchk GET /\n"
CUT = " on-marked-down shutdown-sessions on-marked-up shutdown-backup-sessions"


def config(proxies, more="", stop=" hard-stop-after 5m\n", idle="90s"):
    return (f"global\n log /dev/log local0\n{stop}{more}defaults\n log global\n timeout connect 2s\n"
            f" timeout check 1s\n timeout client {idle}\n timeout server {idle}\n{proxies}")


def listen(port, lines, options="", hosts=("10.0.0.1", "10.0.0.2", "10.0.0.3"), others="", bind="*"):
    servers = "".join(f" server s{number} {host}:{port} check inter 1s fall 2{options}"
                      f"{others * (number > 1)}\n"
                      for number, host in enumerate(hosts, 1))
    return f"listen service\n bind {bind}:{port}\n{lines}{servers}"


def resolvers(more=" hold timeout 1d\n hold refused 1d\n hold other 1d\n"):
    return f"resolvers dns\n nameserver a 127.0.0.1:53\n{more}"


NAMES = ("api1.example.org", "api2.example.org", "api3.example.org")
DYNAMIC = " resolvers dns init-addr last,libc,none"
OUTAGES = (
    Outage("name-unresolvable-at-start", "HAP101",
           "One server's name does not resolve, and HAProxy does not start",
           f"{GITHUB}/opnsense/plugins/issues/1787",
           {"haproxy": config(resolvers()
                              + listen(5000, HTTP, " resolvers dns<<|| init-addr last,libc,none>>", NAMES))}),
    Outage("init-addr-none-without-resolvers", "HAP102",
           "A server unresolved at the start stays in maintenance",
           f"{GITHUB}/docker-archive/dockercloud-haproxy/issues/225",
           {"haproxy": config(resolvers()
                              + listen(5000, HTTP, " init-addr last,libc,none<<|| resolvers dns>>", NAMES))}),
    Outage("name-resolved-once", "HAP102", "A server gets a new address, and HAProxy keeps the old one",
           f"{GITHUB}/kelda/kelda/pull/756",
           {"haproxy": config(resolvers() + listen(5000, HTTP, f"<<||{DYNAMIC}>>", NAMES))}),
    Outage("dns-outage-stops-servers", "HAP103",
           "The name server is down, and all servers go into maintenance",
           f"{ISSUES}/345",
           {"haproxy": config(resolvers("<< hold refused 5s\n|| hold timeout 1d\n hold refused 1d\n"
                                        " hold other 1d\n>>") + listen(5000, HTTP, DYNAMIC, NAMES))}),
    Outage("one-name-for-two-servers", "HAP104", "Only one of two servers with one name gets the address",
           f"{ISSUES}/26",
           {"haproxy": config(f"{resolvers()}listen service\n bind *:80\n{HTTP}"
                              f" default-server check inter 1s{DYNAMIC}<<|| resolve-opts allow-dup-ip>>\n"
                              " server a app.example.org:13653\n server b app.example.org:13654\n")}),
    Outage("old-processes-pile-up", "HAP109", "Each reload leaves a process behind until memory runs out",
           f"{GITHUB}/openshift/machine-config-operator/pull/1274",
           {"haproxy": config(listen(5000, HTTP), stop="<<|| hard-stop-after 5m\n>>", idle="24h")}),
    Outage("idle-timeout-below-heartbeat", "HAP105",
           "HAProxy cuts idle AMQP connections between two heartbeats",
           f"{GITHUB}/os-autoinst/openQA/pull/1479",
           {"haproxy": config(listen(5672, "", CUT), idle="<<20s||3m>>"), "rabbitmq": "heartbeat = 60\n"}),
    Outage("sessions-stay-on-failed-member", "HAP006", "Connections stay with a Galera member that is down",
           f"{GITHUB}/redhat-openstack/astapor/pull/450",
           {"haproxy": config(listen(3306, GALERA, f" port 9200<<||{CUT}>>", others=" backup"))}),
    Outage("several-galera-writers", "HAP005", "Writes to several members deadlock",
           f"{GITHUB}/grafana/grafana/issues/9496",
           {"haproxy": config(listen(3306, GALERA, f" port 9200{CUT}", others="<<|| backup>>"))}),
    Outage("mysql-check-blocks-host", "HAP111",
           "Checks without a user count as errors, and MySQL blocks HAProxy",
           f"{GITHUB}/crowbar/crowbar-openstack/pull/1123",
           {"haproxy": config(listen(3306, " option mysql-check<<|| user haproxy>>\n", CUT,
                                     others=" backup"))}),
    Outage("bind-to-absent-vip", "HAP010", "HAProxy does not start on the node without the VIP",
           f"{GITHUB}/rcbops/rpc-openstack/pull/3019",
           {"haproxy": config(listen(5000, HTTP, bind="10.0.0.100")),
            "keepalived": "vrrp_instance a {\n interface eth0\n virtual_router_id 5\n"
                          " virtual_ipaddress {\n  10.0.0.100/24\n }\n}\n",
            "sysctl": "net.ipv4.ip_nonlocal_bind = <<0||1>>\n"}),
    Outage("duplicate-server-names", "HAP108", "HAProxy 3.3 refuses two servers of one name, even with ids",
           "https://git.ipfire.org/?a=commit&h=d7fad1320eae7efba98135628d0c04af6e15495e"
           "&p=thirdparty%2Fhaproxy.git",
           {"haproxy": config(f"listen service\n bind *:5000\n{HTTP} server a 10.0.0.1:5000 check id 1\n"
                              " server <<a||b>> 10.0.0.2:5000 check id 2\n")}),
    Outage("check-without-proxy-header", "HAP112", "With port set, checks lack the PROXY header and all fail",
           f"{MANUAL}, check-send-proxy",
           {"haproxy": config(listen(5000, HTTP, " send-proxy port 5000<<|| check-send-proxy>>"))}),
    Outage("post-is-replayed", "HAP106",
           "A POST that timed out is sent again, and runs twice", f"{MANUAL}, retry-on",
           {"haproxy": config(listen(8774, f"{HTTP} retry-on all-retryable-errors\n"
                                           "<<|| http-request disable-l7-retry if METH_POST\n>>"))}),
    Outage("timeout-without-unit", "HAP107", "timeout server 60 is 60 ms", f"{MANUAL}, time format",
           {"haproxy": config(listen(5000, HTTP), idle="60<<||s>>")}),
    Outage("local-peer-not-listed", "HAP110", "No peer has the local name, so stick tables are not shared",
           f"{MANUAL}, peers",
           {"haproxy": config("peers all\n peer ctl1 10.0.0.1:10000\n peer ctl2 10.0.0.2:10000\n"
                              + listen(5000, f"{HTTP} stick-table type ip size 1k peers all\n"
                                             " stick on src\n"),
                              " localpeer ctl1<<.example.org||>>\n")}),
)
