"""Stores without a bound, and limits that do not fit what depends on them."""

from __future__ import annotations

import json

from tests.audit.planting import MARK, Fault

from .dependencies import MEMBERS, THIRD, fault

M = MARK
GALERA = "[mysqld]\nwsrep_cluster_address = gcomm://10.0.0.1,10.0.0.2,10.0.0.3\n"
STREAMS = "[oslo_messaging_rabbit]\nrabbit_stream_fanout = true"
VRRP = "vrrp_instance api {{\n virtual_router_id 7{}\n virtual_ipaddress {{\n  10.0.0.100/24\n }}\n}}\n"
ROTATE = "keystone keystone-manage fernet_rotate\n"
POOLS = "[DEFAULT]\napi_workers = 8\n[database]\nconnection = mysql://a:b@10.0.0.100/a\n"


def definitions(settings: dict[str, object], apply_to: str = "streams") -> str:
    policy = {"name": "fanout", "vhost": "/", "pattern": "_fanout", "apply-to": apply_to}
    return json.dumps({"policies": [{**policy, "definition": settings}]}) + "\n"


SEGMENTS = definitions({"stream-max-segment-size-bytes": 5000000})
FAULTS = (
    Fault("DEP007", {"my.cnf": f"[mariadb]\nlog-bin{M}\n"},
          {"my.cnf": "[mariadb]\nlog-bin\nexpire_logs_days = 7\n"}),
    fault("DEP007", nova=f"{STREAMS}{M}\n", definitions=f"<<{definitions({'max-age': '1h'})}||{SEGMENTS}>>"),
    fault("DEP007", nova=f"{STREAMS}\nrabbit_transient_queues_ttl = <<0||600>>{M}\n", definitions=SEGMENTS),
    fault("DEP007", heat="[DEFAULT]\ntransport_url = rabbit://a,b,c/\n[oslo_messaging_rabbit]\n"
                         "rabbit_transient_quorum_queue = true\n"
                         f"rabbit_transient_queues_ttl = <<0||600>>{M}\n"),
    fault("DEP007", etcd=f"{MEMBERS}{THIRD}{M}\n<<||ETCD_AUTO_COMPACTION_RETENTION=1h\n>>"),
    Fault("GAL110", {"my.cnf": GALERA, "mysql-unit": f"[Service]\nTimeoutStartSec=5min{M}\n"},
          {"my.cnf": GALERA, "mysql-unit": "[Service]\nTimeoutStartSec=infinity\n"}),
    fault("KAD110", keepalived="<<||global_defs {\n vrrp_garp_master_refresh 30\n}\n>>" + VRRP.format(M)),
    fault("KAD110", keepalived="global_defs {\n vrrp_garp_master_refresh 30\n}\n"
                               + VRRP.format(f"\n garp_master_refresh <<0||10>>{M}")),
    fault("KEY002", cron=f"30 */6 * * * {ROTATE}",
          keystone="[token]\nexpiration = 86400\nallow_expired_window = 0\n"
                   f"[fernet_tokens]\nmax_active_keys = <<5||6>>{M}\n"),
    fault("HAP115", neutron=POOLS, ctl2_neutron=POOLS,
          haproxy=f"listen db{M}\n bind 10.0.0.100:3306\n maxconn <<64||1000>>\n server a 10.0.0.1:3306\n"),
)
