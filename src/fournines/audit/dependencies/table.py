"""The table of dependencies. Each row is reported under its rule.

Defaults are those of the programs' sources and manuals: the projects' oslo.config options, Horizon's
settings.py, Ceph's configuration reference, etcd's embed/config.go, ovn-ctl, sbd, corosync-qdevice(8),
keepalived.conf(5), MariaDB's system variables and mariadb.service, and RabbitMQ's osiris_log.erl.
"""

from __future__ import annotations

import math

from fournines.audit.dependencies.rows import Bounded, Peers, Range, Row, Shared, Unique, Unsafe, Wait
from fournines.audit.dependencies.settings import OPENSTACK, Key
from fournines.findings import Severity
from fournines.formats import systemd

ERROR, WARNING, NOTE = Severity.ERROR, Severity.WARNING, Severity.INFO
ON, OFF, SET, UNSET, MS = "true|yes|on|1", "false|no|off|0", ".+", "", 0.001
RABBIT = "oslo_messaging_rabbit"
DHCP_AGENTS, L3_AGENTS = "neutron-agent-dhcp neutron-dhcp-agent", "neutron-agent-l3 neutron-l3-agent"

_TRANSPORT = Key(OPENSTACK, "DEFAULT", "transport_url")
_DATABASE = Key(OPENSTACK, "database api_database placement_database sql DEFAULT",
                "connection sql_connection")
_COORDINATION = Key(OPENSTACK, "coordination storage DEFAULT", "backend_url coordination_url")
_CACHE_ON = (Key(OPENSTACK, "cache", "enabled", "true"), ON)
_CACHE_BACKEND = Key(OPENSTACK, "cache", "backend")
_RPC_TIMEOUT = Key(OPENSTACK, "DEFAULT", "rpc_response_timeout", "60")
_HEARTBEAT = Key(OPENSTACK, RABBIT, "heartbeat_timeout_threshold", "60")
_QUEUE_TTL = Key(OPENSTACK, RABBIT, "rabbit_transient_queues_ttl", "1800")
_STREAMS = Key(OPENSTACK, RABBIT, "rabbit_stream_fanout")
_STREAM_POLICIES = "all queues streams"
_NO_CLUSTER = (Key("cinder", "DEFAULT", "cluster"), UNSET)
_SESSIONS = Key("horizon", "", "SESSION_ENGINE", "django.contrib.sessions.backends.cache")
_POOL_SIZE = Key("ceph", "", "osd_pool_default_size", "3")
_MIN_SIZE = Key("ceph", "", "osd_pool_default_min_size")
_SBD_TIMEOUT = Key("sbd", "", "SBD_WATCHDOG_TIMEOUT", "5")
_DISKLESS = (Key("sbd", "", "SBD_DEVICE"), UNSET)   # a disk's header has its own timeout
_WATCHDOG_WAIT = Key("pacemaker", "", "stonith-watchdog-timeout fencing-watchdog-timeout")
_AMPHORAE = (Key("octavia", "", "amp_flavor_id"), SET)
_VOLUME_AGENTS = "openstack-cinder-volume cinder-volume"
_SHARED_SESSIONS = "keep sessions in the database, or in the same memcached servers on all nodes"

ETCD_MEMBERS = Key("etcd", "", "initial-cluster")
OWN_ADDRESSES = (Key(OPENSTACK, "DEFAULT", "my_ip"), Key("mysql", "", "wsrep_node_address"),
                 Key("etcd", "", "initial-advertise-peer-urls"), Key("ovn", "", "ovn-encap-ip"),
                 Key("ovn", "", "db-nb-cluster-local-addr"), Key("ovn", "", "db-sb-cluster-local-addr"))
"""Options that hold an address of their own node."""

PEERS = (
    Peers("OSL001", Key(OPENSTACK, "DEFAULT oslo_messaging_notifications", "transport_url"), is_list=True),
    Peers("OSL001", Key(OPENSTACK, f"DEFAULT {RABBIT}", "rabbit_hosts rabbit_host"), "amqp", is_list=True,
          when=((_TRANSPORT, UNSET),)),
    Peers("OSL004", _DATABASE),
    Peers("OSL004", Key("gnocchi", "indexer", "url")),
    Peers("OSL004", Key("horizon", "", "DATABASES.default.HOST"), "mysql"),
    *(Peers("NEU003", key, f"ovn {db}", is_list=True) for db in ("nb", "sb")
      for key in (Key(OPENSTACK, "ovn", f"ovn_{db}_connection"),
                  Key("ovn", "", f"ovn-northd-{db}-db ovn{db}-db"))),
    Peers("NEU003", Key("ovn", "", "ovn-remote"), "ovn sb", is_list=True),
    Peers("DEP001", Key("ceph", "global client", "mon_host"), "ceph", is_list=True,
          fix="run three monitors, and list all of them in mon_host"),
    Peers("DEP001", _COORDINATION),
    Peers("DEP001", Key(OPENSTACK, "cache", "redis_sentinels"), "sentinel", is_list=True),
    Peers("DEP001", Key("octavia", "health_manager", "controller_ip_port_list"), "octavia", is_list=True,
          fix="list every health manager: when the only one fails, all load balancers are rebuilt",
          bound_at=Key("octavia", "health_manager", "bind_ip")),
    Peers("DEP001", Key("octavia", "task_flow", "jobboard_backend_hosts"), "jobboard"),
    *(Peers("DEP001", key, "memcached", severity=WARNING, fix="list all memcached servers")
      for key in (Key(f"{OPENSTACK} swift", "", "memcached_servers"),
                  Key(f"{OPENSTACK} swift", "", "memcache_servers"),
                  Key("horizon", "", "CACHES.default.LOCATION"))),
    *(Peers("DEP001", key, service) for service, key in (
        ("keystone", Key(f"{OPENSTACK} swift", "", "auth_url os_privileged_user_auth_url")),
        ("keystone", Key(f"{OPENSTACK} swift", "", "www_authenticate_uri auth_uri")),
        ("keystone", Key("horizon", "", "OPENSTACK_KEYSTONE_URL")),
        ("glance", Key(OPENSTACK, "glance DEFAULT", "api_servers glance_api_servers")),
        ("nova metadata", Key("neutron", "DEFAULT", "nova_metadata_host nova_metadata_ip")),
        ("novnc", Key("nova", "vnc DEFAULT", "novncproxy_base_url")),
        ("spice", Key("nova", "spice", "html5proxy_base_url")),
        ("heat cfn", Key("heat", "DEFAULT", "heat_metadata_server_url")),
        ("heat cfn", Key("heat", "DEFAULT", "heat_waitcondition_server_url")),
        *((api, Key(OPENSTACK, api, "endpoint_override url"))
          for api in ("keystone", "glance", "placement", "nova", "neutron", "cinder")))),
)

IDENTITIES = (
    Shared("SYS001", Key(OPENSTACK, "database", "connection")),
    Shared("SYS001", _TRANSPORT),
    Shared("SYS001", _COORDINATION),
    Shared("SYS001", Key(OPENSTACK, "DEFAULT", "public_endpoint")),
    Shared("SYS001", Key(OPENSTACK, "keystone_authtoken", "auth_url")),
    Shared("SYS001", Key(OPENSTACK, "token", "provider")),
    *(Shared("SYS001", Key(OPENSTACK, RABBIT, name, "false"), when=((_TRANSPORT, SET),), severity=ERROR,
             fix="use the same kind of queue on all nodes: the broker refuses a second declaration")
      for name in ("rabbit_quorum_queue", "rabbit_transient_quorum_queue", "amqp_durable_queues")),
    Shared("SYS001", Key(OPENSTACK, "DEFAULT neutron", "metadata_proxy_shared_secret"), across=True,
           severity=ERROR),
    *(Shared("SYS001", key, severity=ERROR) for key in (
        Key("heat", "DEFAULT", "auth_encryption_key"), Key("horizon", "", "SECRET_KEY"),
        Key("octavia", "health_manager", "heartbeat_key"), Key("barbican", "simple_crypto_plugin", "kek"),
        Key("octavia", "certificates", "server_certs_key_passphrase"),
        Key("swift", "", "swift_hash_path_prefix"), Key("swift", "", "swift_hash_path_suffix"))),
    *(Shared("SYS001", key) for key in (
        Key("nova", "libvirt", "rbd_secret_uuid"), Key("nova", "libvirt", "images_rbd_pool"),
        Key("ceph", "global", "fsid"), _SESSIONS, Key("horizon", "", "CACHES.default.LOCATION"),
        Key("etcd", "", "election-timeout", "1000"), Key("etcd", "", "heartbeat-interval", "100"),
        Key("sbd", "", "SBD_DEVICE"), _SBD_TIMEOUT)),
    *(Shared("SYS001", key, when=((Key("etcd", "", "initial-cluster-state", "new"), "new"),), severity=ERROR)
      for key in (ETCD_MEMBERS, Key("etcd", "", "initial-cluster-token"))),
    Shared("CIN001", Key("cinder", "", "cluster backend_host host", "$node"),
           when=((Key("cinder", "", "volume_driver"), r"(?!.*\.lvm\.).+"),),
           per=Key("cinder", "", "volume_backend_name rbd_pool enabled_backends"),
           unless_once=_VOLUME_AGENTS),
    Unique("CIN001", Key("cinder", "DEFAULT", "backend_host host"), when=(_NO_CLUSTER,),
           unless_once=_VOLUME_AGENTS),
    Unique("CIN001", Key("cinder", "", "backend_host"), when=(_NO_CLUSTER,), unless_once=_VOLUME_AGENTS),
    Unique("GLA002", Key("glance", "DEFAULT", "worker_self_reference_url"),
           unless_once="glance-api openstack-glance-api"),
    Unique("NEU004", Key("neutron", "DEFAULT", "host"), unless_once=f"{DHCP_AGENTS} {L3_AGENTS}"),
    Unique("DEP004", Key("nova", "DEFAULT", "host"), when=((_DATABASE, UNSET),)),   # on computes
    Unique("DEP004", Key("ovn", "", "system-id"),
           when=((Key("ovn neutron", "", "ovn-remote ovn_sb_connection"), SET),)),
    *(Unique("DEP004", key) for key in (
        *OWN_ADDRESSES, Key("etcd", "", "name"), Key(OPENSTACK, RABBIT, "hostname"),
        Key("neutron", "ovs vxlan", "local_ip"))),
)

WAITS = (
    Wait("OSL002", _RPC_TIMEOUT, Key(OPENSTACK, RABBIT, "kombu_missing_consumer_retry_timeout")),
    Wait("OSL005", Key("mysql", "", "wait_timeout", "28800"),
         Key(OPENSTACK, "database", "connection_recycle_time", "3600"), strict=True, scope="cloud"),
    *(Wait("NOV001", Key(name, "DEFAULT", "service_down_time", "60"),
           Key(name, "DEFAULT", "report_interval", "10"), times=2, corrected=6, scope="cloud")
      for name in ("nova", "cinder", "manila")),
    Wait("NEU004", Key("neutron", "DEFAULT", "agent_down_time", "75"),
         Key("neutron", "agent", "report_interval", "30"), times=2, corrected=2.5, scope="cloud"),
    Wait("FEN006", Key("pacemaker", "", "stonith-timeout fencing-timeout"), _WATCHDOG_WAIT, strict=True),
    Wait("FEN006", _WATCHDOG_WAIT, _SBD_TIMEOUT, strict=True, advised=2, scope="cloud"),
    Wait("DEP003", _SBD_TIMEOUT, Key("qdevice", "", "sync_timeout", "30000", MS), scope="node",
         when=(_DISKLESS,),
         fix="raise SBD_WATCHDOG_TIMEOUT above quorum.device.sync_timeout, and stonith-watchdog-timeout to "
             "twice that: otherwise the surviving node resets too"),
    Wait("DEP003", _QUEUE_TTL, _HEARTBEAT, strict=True, severity=WARNING,
         fix="raise it: reply queues expire before their clients have reconnected"),
    Wait("DEP003", Key("haproxy:amqp", "", "timeout_server", unit_s=MS),
         Key(OPENSTACK, RABBIT, _HEARTBEAT.name), times=1 / 2, strict=True, scope="cloud", severity=WARNING),
    *(Wait("DEP003", Key(f"haproxy:{api}", "", "timeout_server", unit_s=MS),
           Key(api, "DEFAULT", _RPC_TIMEOUT.name), scope="cloud", severity=WARNING,
           fix="raise timeout server: HAProxy answers 504 while the API still waits for its reply")
      for api in ("nova", "neutron", "cinder", "heat")),
    Wait("DEP003", Key("masakari", "DEFAULT", "wait_period_after_service_update", "180"),
         Key("nova", "DEFAULT", "service_down_time", "60"), scope="cloud",
         fix="raise it: Nova refuses to evacuate a host whose service still counts as up"),
    Wait("DEP003", Key("octavia", "health_manager", "heartbeat_timeout", "60"),
         Key("octavia", "health_manager", "heartbeat_interval", "10"), strict=True, advised=2),
    Wait("DEP003", Key("neutron octavia", "ovn", "ovsdb_connection_timeout", "180"),
         Key("ovn", "", "db-nb-election-timer", "1000", MS), strict=True, scope="cloud", severity=WARNING),
    Wait("DEP003", Key("etcd", "", "election-timeout", "1000", MS),
         Key("etcd", "", "heartbeat-interval", "100", MS), times=5, fix="raise it, or etcd refuses to start"),
    *(Wait("DEP003", Key("ceph", "", longer, longer_s), Key("ceph", "", shorter, shorter_s), strict=True)
      for longer, longer_s, shorter, shorter_s in (
          ("osd_heartbeat_grace", "20", "osd_heartbeat_interval", "6"),
          ("mon_client_ping_timeout", "30", "mon_client_ping_interval", "10"),
          ("mon_osd_report_timeout", "900", "osd_beacon_report_interval", "300"))),
)

RANGES = (
    Range("RMQ010", Key("rabbitmq", "", "heartbeat rabbit.heartbeat"), 0, 60,
          "dead connections stay open for that many seconds"),
    Range("GAL110", Key("mysql", "service", "TimeoutStartSec TimeoutSec"), 900, math.inf,
          "systemd stops a member whose crash recovery takes longer, and with MariaDB before 10.4.12 or "
          "systemd before 236 it may also end a state transfer",
          corrected="infinity", number=systemd.timeout_s,
          when=((Key("mysql", "", "wsrep_cluster_address"), SET),)),
)

BOUNDS = (
    Bounded("DEP007", Key("mysql", "", "log_bin"),
            (Key("mysql", "", "expire_logs_days binlog_expire_logs_seconds"),
             Key("mysql", "", "max_binlog_total_size binlog_space_limit")),
            "keeps its binary logs for ever",
            ("expire_logs_days = 10", "binlog_expire_logs_seconds = 864000"),
            fix="set an expiry with expire_logs_days or binlog_expire_logs_seconds, or a size limit with "
                "max_binlog_total_size; only MySQL 8 has an expiry by default"),
    Bounded("DEP007", _STREAMS, (_QUEUE_TTL, Key("policy", _STREAM_POLICIES, "max-age max-length-bytes")),
            "keeps the messages of its streams for ever", (f"{_QUEUE_TTL.name} = {_QUEUE_TTL.default}",),
            fix="set rabbit_transient_queues_ttl above 0, or give the streams a policy with max-age"),
    Bounded("DEP007", _STREAMS, (Key("policy", _STREAM_POLICIES, "stream-max-segment-size-bytes"),),
            "keeps up to 500 MB of expired messages in each stream, because only whole segments are dropped",
            fix="before the streams are declared, give them a policy with a smaller segment size "
                "(stream-max-segment-size-bytes), such as 5000000; their maximum age is "
                "rabbit_transient_queues_ttl, unless a policy sets max-age"),
    Bounded("DEP007", _TRANSPORT,
            (_QUEUE_TTL, Key("policy", "all queues classic_queues quorum_queues", "expires")),
            "leaves its reply and fanout queues behind at each restart",
            when=((Key(OPENSTACK, RABBIT, "rabbit_transient_quorum_queue"), ON),
                  (Key(OPENSTACK, RABBIT, "use_queue_manager", "false"), OFF)),
            fix="set rabbit_transient_queues_ttl above 0, or give the queues a policy with expires"),
    Bounded("DEP007", ETCD_MEMBERS, (Key("etcd", "", "auto-compaction-retention"),),
            "keeps all revisions, and refuses writes at its quota", severity=NOTE,
            fix="set auto-compaction-retention to 1h, unless a client such as Kubernetes compacts"),
    Bounded("KAD110", Key("keepalived", "", "virtual_router_id"),
            (Key("keepalived", "", "garp_master_refresh vrrp_garp_master_refresh"),),
            "does not repeat its gratuitous ARP while it stays master",
            ("garp_master_refresh 60", "vrrp_garp_master_refresh 60")),
)

UNSAFE = (
    Unsafe("MEM004", _CACHE_BACKEND, r"dogpile\.cache\.pymemcache", "has no retry client",
           when=(_CACHE_ON, (Key(OPENSTACK, "cache", "enable_retry_client", "false"), OFF),
                 (Key(OPENSTACK, "cache", "memcache_servers"), ".+,.+"))),
    Unsafe("MEM004", Key("horizon", "", "CACHES.default.BACKEND"), r".*\.PyMemcacheCache",
           "answers 500 while one memcached is down", fix="add 'OPTIONS': {'ignore_exc': True} to the cache",
           when=((Key("horizon", "", "CACHES.default.OPTIONS.ignore_exc", "false"), OFF),
                 (Key("horizon", "", "CACHES.default.LOCATION"), ".+,.+"))),
    *(Unsafe("DEP006", key, pattern, what, when=when, fix=fix) for key, pattern, what, when, fix in (
        (Key("neutron", "DEFAULT", "ha_vrrp_health_check_interval", "0"), "0",
         "leaves a router on a node that has lost its gateway",
         ((Key("neutron", "DEFAULT", "agent_mode"), "legacy|dvr_snat"),
          (Key("neutron", "DEFAULT", "l3_ha"), ON)), "set ha_vrrp_health_check_interval = 5 in l3_agent.ini"),
        (Key("neutron", "DEFAULT", "allow_automatic_dhcp_failover"), OFF, "leaves networks on a lost agent",
         ((Key("neutron", "DEFAULT", "dhcp_agents_per_network", "1"), "1"),), "remove the option"),
        (Key("octavia", "task_flow", "jobboard_enabled", "false"), OFF,
         "leaves load balancers pending when their controller fails", (_AMPHORAE,),
         "set jobboard_enabled = true, with Redis, etcd or ZooKeeper"),
        (Key("neutron octavia ovn", "", "ovsdb_probe_interval ovn-remote-probe-interval"), "0",
         "does not notice a silent database server", (), "remove the option, or set 60000"),
        (Key("nova neutron", RABBIT, "heartbeat_in_pthread"), ON, "may hang outside a WSGI server",
         ((_DATABASE, UNSET),), "remove heartbeat_in_pthread on computes and network nodes"))),
    *(Unsafe("OSL003", _STREAMS, ON, f"does not start without {name}",
             when=((Key(OPENSTACK, RABBIT, name, "0"), OFF),), fix=f"set {name}")
      for name in ("rabbit_qos_prefetch_count", "rabbit_transient_quorum_queue")),
    Unsafe("DEP005", Key("keystone", "cache", "backend"), r"dogpile\.cache\.memory.*|oslo_cache\.dict",
           "caches in each process, so other nodes miss revocations", nodes=2, when=(_CACHE_ON,),
           fix="use the same memcached servers on all nodes"),
    *(Unsafe("DEP005", key, pattern, "keeps sessions on its own node", nodes=2, when=((_SESSIONS, engine),),
             fix=_SHARED_SESSIONS) for key, pattern, engine in (
        (_SESSIONS, r".*\.file", SET),
        (Key("horizon", "", "CACHES.default.BACKEND"), r".*\.(?:locmem|filebased)\..*", r".*\.cache"),
        (Key("horizon", "", "CACHES.default.LOCATION"), r"(?:localhost|127\.0\.0\.1):11211", r".*\.cache"))),
    Unsafe("DEP005", Key("horizon", "", "SECRET_KEY"), r"\$generate.*", "makes its own key on each node",
           nodes=2, severity=NOTE, fix="set the same SECRET_KEY on all nodes, or copy the key's file"),
    Unsafe("DEP005", Key("aodh ceilometer designate gnocchi masakari", _COORDINATION.sections,
                         _COORDINATION.names), "(?:file|ipc):.*", "takes locks on its own node only", nodes=2,
           fix="use etcd or Redis for coordination"),
    Unsafe("DEP005", Key("gnocchi", "storage", "driver"), "file", "keeps measures in a directory", nodes=2,
           severity=NOTE, fix="make sure that the directory is shared, or use Ceph"),
    Unsafe("DEP005", Key("octavia", "controller_worker", "loadbalancer_topology", "SINGLE"), "SINGLE",
           "gives each load balancer one amphora", when=(_AMPHORAE,),
           fix="set loadbalancer_topology = ACTIVE_STANDBY"),
    *(Unsafe("DEP005", key, pattern, what, when=when, severity=severity,
             fix="give pools size 3 and min_size 2, with replicas on different hosts")
      for key, pattern, what, when, severity in (
          (_POOL_SIZE, "1", "gives new pools one replica", (), ERROR),
          (_MIN_SIZE, "1", "accepts writes with one replica", ((_POOL_SIZE, "[2-9]"),), None),
          *((_MIN_SIZE, size, "stops new pools when one replica is down", ((_POOL_SIZE, size),), None)
            for size in "23"),
          (Key("ceph", "", "osd_crush_chooseleaf_type"), "0", "may put all replicas on one host", (), None))),
    Unsafe("DEP005", Key("etcd", "", "force-new-cluster"), ON, "drops all other members at each start",
           severity=ERROR, fix="remove it once the cluster is restored"),
    Unsafe("DEP005", Key("sbd", "", "SBD_WATCHDOG_DEV"), "/dev/null", "cannot reset a node that hangs",
           severity=ERROR, fix="use a hardware watchdog"),
    Unsafe("DEP005", Key("sbd", "", "SBD_PACEMAKER"), OFF, "resets all nodes when its only disk fails",
           when=((Key("sbd", "", "SBD_DEVICE"), "[^;]+;?"),),
           fix="set SBD_PACEMAKER=yes, or use three disks"),
)

TABLE: tuple[Row, ...] = (*PEERS, *IDENTITIES, *WAITS, *RANGES, *BOUNDS, *UNSAFE)
