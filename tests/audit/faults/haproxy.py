"""HAProxy."""

from __future__ import annotations

from tests.audit.planting import Fault

API = "listen keystone\n bind 10.0.0.100:5000\n"
DB = "listen database\n bind 10.0.0.100:3306\n option httpchk\n"
CHECKED = "listen web\n bind :443\n option httpchk\n"
LATE = ("defaults {0}\n timeout check 10s\ndefaults {1}\n" + API
        + " option httpchk\n server a 10.0.0.1:5000 check inter 1s")
TLS = ("frontend all\n bind 10.0.0.100:443 ssl crt /a.pem\n use_backend keystone if { path_beg /identity }\n"
       " default_backend horizon\n")
VIP = ("vrrp_instance a {\n state BACKUP\n virtual_router_id 1\n priority 1\n virtual_ipaddress {\n "
       "10.0.0.100/24\n }\n}\n")
BOTH = VIP.replace("priority 1\n", "priority 1\n virtual_ipaddress_excluded {\n fd00::100/64\n }\n")
SQL = ("global\n maxconn 900\nlisten db{}\n bind :3306\n{} option mysql-check user a\n"
       " server a 10.0.0.1:3306 check {}\n")
LIMITED = "[mysqld]\nmax_connections = 300\n"

FAULTS = (
    Fault("TOP013", {"haproxy": "listen a  <--\n server a 1.1.1.1:1\n server b 1.1.1.2:1\nlisten b\n"
                                " server a 1.1.1.1:2\n server b 1.1.1.2:2\n server c 1.1.1.3:2\n"},
          {"haproxy": "listen a\n server a 1.1.1.1:1\n server b 1.1.1.2:1\n"}),
    Fault("HAP001",
          {"haproxy": API + " server a 10.0.0.1:5000 check\n server b 10.0.0.2:5000  <--\n"},
          {"haproxy": API + " default-server check\n server a 10.0.0.1:5000\n server b 10.0.0.2:5000\n"}),
    Fault("HAP001",
          {"haproxy": API + " option httpchk\n server a 10.0.0.1:5000  <--\n"},
          {"haproxy": API + " server a 10.0.0.1:5000\n"}),
    Fault("HAP002",
          {"haproxy": "listen keystone  <--\n bind :5000\n server a 10.0.0.1:5000 check\n"},
          {"haproxy": "listen keystone\n bind :5000\n option httpchk GET /healthcheck\n server a "
                      "10.0.0.1:5000 check\n"}),
    Fault("HAP002",
          {"haproxy": "frontend f\n bind :8774\n default_backend b\nbackend b\n option httpchk  <--\n"
                      " server a 10.0.0.1:80 check\n"},
          {"haproxy": "frontend f\n bind :8774\n default_backend b\nbackend b\n option httpchk\n"
                      " http-check send meth GET uri /healthcheck\n server a 10.0.0.1:80 check\n"}),
    Fault("HAP003",
          {"haproxy": "listen web\n bind :443\n option httpchk\n server a 10.0.0.1:443 check  <--\n"},
          {"haproxy": "listen web\n bind :443\n option httpchk\n server a 10.0.0.1:443 check check-ssl\n"}),
    Fault("HAP003",
          {"haproxy": CHECKED + " http-check connect port 5671\n server a 10.0.0.1:443 check  <--\n"},
          {"haproxy": CHECKED + " http-check connect ssl sni a\n server a 10.0.0.1:443 check\n"}),
    Fault("HAP004",
          {"haproxy": DB + " http-check connect ssl\n server a 10.0.0.1:3306 check  <--\n"},
          {"haproxy": "listen mq\n bind :5672\n option httpchk\n http-check connect port 15672\n"
                      " server a 10.0.0.1:5672 check\n"}),
    Fault("HAP004",
          {"haproxy": "listen db\n bind :3306\n option mysql-check user a\n server a 10.0.0.1:3306 check "
                      "port 9200  <--\n"},
          {"haproxy": "listen db\n bind :5000\n option httpchk GET /\n server a 10.0.0.1:5000 check\n"}),
    Fault("HAP004",
          {"haproxy": "listen db\n bind :3306\n option mysql-check user a  <--\n server a 10.0.0.1:3306 "
                      "check\n"},
          {"haproxy": "listen db\n bind :3306\n option tcp-check\n server a 10.0.0.1:3306 check\n"}),
    Fault("HAP004",
          {"haproxy": DB + " server a 10.0.0.1:3306 check  <--\n"},
          {"haproxy": "listen web\n bind :80\n option httpchk\n server a 10.0.0.1:80 check\n"}),
    Fault("HAP005",
          {"haproxy": DB + " balance source  <--\n server a 10.0.0.1:3306\n server b 10.0.0.2:3306\n"},
          {"haproxy": DB + " balance source\n server a 10.0.0.1:3306\n server b 10.0.0.2:3306 backup\n"}),
    Fault("HAP005",
          {"haproxy": DB + " server a 10.0.0.1:3306\n server b 10.0.0.2:3306 backup\n",
           "ctl2 haproxy": "listen database  <--\n bind :3306\n server b 10.0.0.2:3306\n server a "
                           "10.0.0.1:3306 backup\n"},
          {"haproxy": DB + " server a 10.0.0.1:3306\n server b 10.0.0.2:3306 backup\n",
           "ctl2 haproxy": DB + " server a 10.0.0.1:3306\n server b 10.0.0.2:3306 backup\n"}),
    Fault("HAP006",
          {"haproxy": "listen mq  <--\n bind :5672\n server a 10.0.0.1:5672 check\n"
                      " server b 10.0.0.2:5672 check\n"},
          {"haproxy": "listen mq\n bind :5672\n default-server check on-marked-down shutdown-sessions\n"
                      " server a 10.0.0.1:5672\n server b 10.0.0.2:5672\n"}),
    Fault("HAP006",
          {"haproxy": "listen db  <--\n bind :3306\n default-server check on-marked-down shutdown-sessions\n"
                      " server a 10.0.0.1:3306\n server b 10.0.0.2:3306 backup\n"},
          {"haproxy": "listen db\n bind :3306\n default-server check on-marked-down shutdown-sessions\n"
                      " server a 10.0.0.1:3306 on-marked-up shutdown-backup-sessions\n server b "
                      "10.0.0.2:3306 backup\n"}),
    Fault("HAP007",
          {"haproxy": "defaults\n timeout check 10s\n" + API + " server a 10.0.0.1:5000 check inter 2000 "
                                                               "fall 5  <--\n"},
          {"haproxy": "defaults\n timeout check 1s\n" + API + " server a 10.0.0.1:5000 check inter 2000 fall "
                                                              "3\n"}),
    Fault("HAP007",   # a backend that a frontend uses; an unused one exists only for its checks
          {"haproxy": "frontend f\n bind :5000\n use_backend b if TRUE\nbackend b\n timeout check 10s\n"
                      " server a 10.0.0.1:5000 check inter 2000 fall 5  <--\n"},
          {"haproxy": "frontend f\n bind :5000\n default_backend g\nbackend b\n timeout check 10s\n"
                      " server a 10.0.0.1:5000 check inter 2000 fall 5\n"}),
    # Each defaults section starts from scratch unless it has from; the latest applies, named or not
    Fault("HAP007", {"haproxy": LATE.format("a", "from a") + "  <--\n"}, {"haproxy": LATE.format("", "")}),
    Fault("HAP007", {"haproxy": LATE.format("a", "b from a") + "  <--\n"}, {"haproxy": LATE.format("", "b")}),
    Fault("HAP008",
          {"haproxy": API + " server a 10.0.0.2.42:5000  <--\n server b 10.0.0.2:35357  <--\n"},
          {"haproxy": API + " server a 10.0.0.2:5000\n server b db.example:5001\n"}),
    Fault("HAP008",
          {"haproxy": API + " server a 10.0.0.2:5000\n server b 10.0.0.2:5000  <--\n"},
          {"haproxy": API + " server a 10.0.0.2:5000\n server b 10.0.0.3:5000\n"}),
    Fault("HAP008",
          {"haproxy": "listen x\n server a 10.0.0.2:1\nlisten y\n server a 10.0.0.3:1  <--\n"},
          {"haproxy": "listen x\n server a 10.0.0.2:1\nlisten y\n server a 10.0.0.2:2\n"}),
    Fault("HAP008",   # one address for all APIs, told apart by their paths
          {"haproxy": TLS + "backend keystone\n server a 10.0.0.2:3306  <--\n"},
          {"haproxy": TLS + "backend keystone\n server a 10.0.0.2:5000\nbackend horizon\n"
                      " server a 10.0.0.2:8080\nlisten placement\n bind :8778\n server a 10.0.0.2:443\n"}),
    Fault("HAP009",
          {"haproxy": "listen a\n bind 10.0.0.1:80\nlisten b\n bind 10.0.0.1:80  <--\n"},
          {"haproxy": "listen a\n bind 10.0.0.1:80\nlisten b\n bind 10.0.0.1:81\n bind 10.0.0.2:80\n"}),
    Fault("HAP009",
          {"haproxy": "listen a\n bind *:80\nlisten b\n bind 10.0.0.1:80  <--\n"},
          {"haproxy": "listen a\n bind *:80\n bind :::80 v6only\n"}),
    Fault("HAP009",   # HTTP/3 is on the same port, by UDP; one proxy may listen once for each thread
          {"haproxy": "listen a\n bind :443 interface eth0\nlisten b\n bind :443 interface eth0  <--\n"},
          {"haproxy": "listen a\n bind :443 interface eth0 thread 1\n bind :443 interface eth0 thread 2\n"
                      "listen b\n bind :443 interface eth1\nlisten c\n bind quic4@:443 interface eth0\n"}),
    Fault("HAP010",
          {"haproxy": API, "keepalived": VIP, "sysctl": "net.ipv4.ip_nonlocal_bind = 0  <--\n"},
          {"haproxy": API, "keepalived": VIP, "sysctl": "net.ipv4.ip_nonlocal_bind = 1\n"}),
    Fault("HAP010",
          {"haproxy": "listen a\n bind 10.0.0.100:80  <--\n", "keepalived": VIP,
           "sysctl": "vm.swappiness = 1\n"},
          {"haproxy": "listen a\n bind 10.0.0.100:80 transparent\n", "keepalived": VIP,
           "sysctl": "vm.swappiness = 1\n"}),
    Fault("HAP011",
          {"haproxy": "global\n maxconn 4000  <--\ndefaults\n maxconn 8000\nlisten a\n bind :80\n"},
          {"haproxy": "global\n maxconn 9000\ndefaults\n maxconn 8000\nlisten a\n bind :80\n"}),
    Fault("HAP012",
          {"haproxy": "global\n daemon  <--\ndefaults\n log global  <--\n timeout client 1s\n timeout server "
                      "1s\nlisten a  <--\n bind :80\n server a 10.0.0.1:80\n"},
          {"haproxy": "global\n log /dev/log local0\n stats socket /run/h.sock\ndefaults\n log global\n"
                      " timeout client 1s\n timeout server 1s\n timeout connect 1s\nlisten a\n bind :80\n"}),
    Fault("HAP013",
          {"haproxy": "global\n stats socket /run/h.sock mode 666 level admin  <--\nlisten stats\n bind "
                      ":9000\n stats enable  <--\n stats admin if TRUE  <--\n"},
          {"haproxy": "global\n stats socket /run/h.sock mode 660 level admin\nlisten stats\n bind "
                      "127.0.0.1:9000\n stats enable\n"}),
    Fault("HAP014",
          {"haproxy": "defaults\n timeout http-request 5  <--\n" + API + " server a 10.0.0.1:5000\n"},
          {"haproxy": "defaults\n mode http\n timeout http-request 5\n" + API + " server a 10.0.0.1:5000\n"}),
    Fault("HAP015",
          {"haproxy": "listen a\n bind 10.0.0.101:80  <--\n",
           "ctl2 haproxy": "listen a\n bind 10.0.0.101:80\n",
           "keepalived": VIP, "ctl2 keepalived": VIP},
          {"haproxy": "listen a\n bind 10.0.0.100:80\n", "ctl2 haproxy": "listen a\n bind 10.0.0.100:80\n",
           "keepalived": VIP, "ctl2 keepalived": VIP}),
    Fault("HAP015",   # an instance announces VIPs of one family, and moves those of the other with them
          {"haproxy": "listen a\n bind [fd00::100]:80  <--\n",
           "ctl2 haproxy": "listen a\n bind [fd00::100]:80\n",
           "keepalived": VIP, "ctl2 keepalived": VIP},
          {"haproxy": "listen a\n bind [fd00::100]:80\n", "ctl2 haproxy": "listen a\n bind [fd00::100]:80\n",
           "keepalived": BOTH, "ctl2 keepalived": BOTH}),
    *(Fault("HAP113", {"haproxy": SQL.format("  <--", *broken), "my.cnf": LIMITED},
            {"haproxy": SQL.format("", *right), "my.cnf": LIMITED})
      for broken, right in ((("", ""), (" maxconn 250\n", "")),
                            ((" maxconn 400\n", ""), ("", "maxconn 290")))),
    Fault("HAP113",
          {"haproxy": "listen c  <--\n bind :11211\n maxconn 900\n server a 10.0.0.1:11211 check\n",
           "memcached": "-c 512\n"},
          {"haproxy": "listen c\n bind :11211\n maxconn 500\n server a 10.0.0.1:11211 check\n",
           "memcached": "-c 512\n"}),
    *(Fault("HAP114", {"haproxy": f"{API}{broken}  <--\n server a 10.0.0.1:5000 check\n"},
            {"haproxy": f"{API}{right}\n server a 10.0.0.1:5000 check\n"}) for broken, right in (
        (" option httpchk GET /v3 HTTP/1.1", r" option httpchk GET /v3 HTTP/1.1\r\nHost:\ a"),
        (" option httpchk HEAD /host HTTP/1.1",
         " option httpchk GET / HTTP/1.1\n http-check send hdr Host a"),
        (" option httpchk\n http-check send ver HTTP/1.1", " option httpchk GET /v3 HTTP/1.0"))),
)
