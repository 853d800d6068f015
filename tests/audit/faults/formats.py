"""Refused keywords, missing input, and rules that need ProxySQL's files, the authkey or /etc/hosts."""

from __future__ import annotations

from tests.audit.planting import Fault

WEB = "listen web\n bind :80\n"
VRRP = "vrrp_instance a {{\n state BACKUP\n priority 90\n{0} virtual_ipaddress {{\n  10.0.0.9\n }}\n}}\n"
SCRIPT = "vrrp_script alive {{\n script /bin/true\n{0}}}\n"
TRACKED = VRRP.format(" nopreempt\n track_script {\n  alive\n }\n")
GALERA = "[mysqld]\nwsrep_cluster_address = gcomm://10.0.0.1,10.0.0.2,10.0.0.3\n"
SERVERS = 'mysql_servers = (\n {{ address = "10.0.0.1", port = 3306 }}{0}\n)\n'
TOTEM = "totem {\n cluster_name: a\n}\n"
BY_NAME = "nodelist {\n node {\n  ring0_addr: n1\n }\n node {\n  ring0_addr: n2\n }\n}\n"
DB = "listen db\n bind :3306\n{0} server a 10.0.0.1:3306 check port 9200{1}\n"
DRBD = "primitive d ocf:linbit:drbd drbd_resource=r"
PCS = "Cluster Name: a\nPacemaker Nodes:\n n1 n2\nCluster Properties:\n stonith-enabled: {0}\n"
NOVA = "[database]\nconnection = mysql://nova:8e1d@10.0.0.9:3306/nova{0}\n"
API = "listen nova\n bind 10.0.0.9:8774\n server a 10.0.0.1:8774\n"

FAULTS = (
    Fault("AUD002",
          {"haproxy": "global\n nbproc 2  <--\n" + WEB + " clitimeout 5s  <--\n mdoe http  <--\n"
                      " option httpck  <--\n server a 10.0.0.1:80 chek  <--\nlisten old :81  <--\n"},
          {"haproxy": ".notice hello\nglobal\n nbthread 2\n" + WEB + " no option httplog\n"
                      ".if version_before(2.1)\n reqadd X:\\ y\n.endif\n server a 10.0.0.1:80 check\n"}),
    Fault("AUD002",
          {"drbd": "resource r {\n net {\n  protocl C;  <--\n }\n}\n",
           "my.cnf": "[mysqld]\nwsrep_cluster_adress = gcomm://a  <--\n"},
          {"drbd": "resource r {\n net {\n  protocol C;\n }\n}\n",
           "my.cnf": "!includedir /etc/mysql/conf.d/\n[mysqld]\nloose-wsrep_cluster_adress = gcomm://a\n"}),
    Fault("AUD002", {"my.cnf": "!includedir /etc/mysql/conf.d/\nport = 1  <--\n"},
          {"my.cnf": "# only includes\n!includedir /etc/mysql/conf.d/\n!include\t/etc/a.cnf\n"}),
    Fault("AUD002",   # the severity depends on the installed version
          {"haproxy": WEB + " grace 1s  <--\n", "packages": "ii  haproxy  2.8.5-1ubuntu3  amd64  proxy\n"},
          {"haproxy": WEB, "packages": "haproxy-2.4.22-3.el9.x86_64   Mon Jan  1 10:00:00 2024\n"}),
    Fault("AUD006", {"haproxy": "<--\n# nothing yet\n"}, {"haproxy": WEB, "sysctl": "# nothing\n"}),
    Fault("AUD007", {"corosync": "<--\n" + TOTEM}, {"corosync": TOTEM, "crm": "node n1\n"}),
    Fault("HAP004", {"haproxy": DB.format("", "  <--")},
          {"haproxy": DB.format("", "").replace("9200", "3306")}),
    Fault("HAP006",   # PostgreSQL on Keystone's port
          {"haproxy": "listen pg  <--\n bind :5000\n server a 10.0.0.1:5432 check\n"
                      " server b 10.0.0.2:5432 check\n"},
          {"haproxy": "listen app\n bind :5000\n server a 10.0.0.1:80 check\n server b 10.0.0.2:80 check\n"}),
    Fault("HAP002", {"haproxy": "listen keystone  <--\n bind :5000\n server a 10.0.0.1:5000 check\n"},
          {"haproxy": "listen registry\n bind :5000\n server a 10.0.0.1:5000 check\n"}),
    Fault("KAD004", {"keepalived": SCRIPT.format(" weight 5  <--\n") + TRACKED},
          {"keepalived": SCRIPT.format("") + TRACKED}),
    Fault("KAD050", {"keepalived": "global_defs {\n vrrp_strict  <--\n}\n" + VRRP.format("")},
          {"keepalived": "global_defs {\n vrrp_strict\n vrrp_version 3\n}\n" + VRRP.format(" accept\n")}),
    Fault("KAD050", {"keepalived": VRRP.format(" strict_mode on  <--\n")},
          {"keepalived": "global_defs {\n vrrp_strict\n}\n" + VRRP.format(" strict_mode off\n")}),
    Fault("KAD051", {"keepalived": TRACKED.replace("track_script {", "track_script {  <--")},
          {"keepalived": SCRIPT.format("") + TRACKED}),
    Fault("AUD002",
          {"drbd": "cat r.res  <--\nresource r {\n}\n", "keepalived": "<<<<<<< a  <--\n>>>>>>> b  <--\n"},
          {"drbd": 'include "a.res";\nresource r {\n}\n', "keepalived": "# >>>>>>> a\n"}),
    Fault("GAL050",
          {"my.cnf": GALERA + "wsrep_provider_options = pc.weight=3\n"
                              "wsrep_provider_options = gcache.size=1G  <--\n"},
          {"my.cnf": GALERA + "wsrep_provider_options = pc.weight=3\n"
                              "wsrep_provider_options = pc.weight=3;gcache.size=1G\n"}),
    Fault("GAL051", {"my.cnf": GALERA, "proxysql": SERVERS.format("  <--")},
          {"my.cnf": GALERA,
           "proxysql": SERVERS.format("") + "mysql_galera_hostgroups = ( { max_writers = 1 } )\n"}),
    Fault("GAL051", {"proxysql-yaml": "mysql_galera_hostgroups:\n  - max_writers: 3  <--\n"},
          {"proxysql-yaml": "mysql_galera_hostgroups:\n  - max_writers: 1\n"}),
    Fault("OSL009", {"haproxy": API, "nova": NOVA.format("  <--")},
          {"haproxy": API, "nova": NOVA.format(""),
           "proxysql-yaml": "mysql_variables:\n  interfaces: 10.0.0.9:3306;/run/proxysql.sock\n"}),
    Fault("COR050",
          {"corosync": TOTEM, "authkey": "one", "ctl2 corosync": TOTEM, "ctl2 authkey": "<--\nanother"},
          {"corosync": TOTEM, "authkey": "one", "ctl2 corosync": TOTEM, "ctl2 authkey": "one"}),
    Fault("COR051", {"corosync": BY_NAME, "hosts": "127.0.1.1 n1  <--\n10.0.0.1 n1\n10.0.0.2 n2\n"},
          {"corosync": BY_NAME, "hosts": "127.0.1.1 other\n10.0.0.1 n1\n10.0.0.2 n2\n"}),
    Fault("PCM001", {"pcs": PCS.format("false  <--")}, {"pcs": PCS.format("true")}),
    Fault("PCM019", {"crm": DRBD + "  <--\n"},
          {"crm": DRBD + "\nclone c d meta promotable=true notify=true\n"}),
    Fault("PCM050", {"crm": "primitive pg pgsqlms\nclone c pg meta promotable=true  <--\n"},
          {"crm": "primitive pg pgsqlms\nclone c pg meta promotable=true notify=true\n"}),
)
