"""The table of dependencies: peers, identities, waits and unsafe values."""

from __future__ import annotations

from tests.audit.outages.outage import chosen
from tests.audit.planting import MARK, Fault

M = MARK
DB = "[database]\nconnection = mysql://a:b@10.0.0.100/a\n"
MEMBERS = "ETCD_INITIAL_CLUSTER=a=http://10.0.0.1:2380,b=http://10.0.0.2:2380"
THIRD = ",c=http://10.0.0.3:2380"
PEERS = "".join(f"cluster_formation.classic_config.nodes.{n} = rabbit@ctl{n}\n" for n in (1, 2, 3))
QDEVICE = "quorum {\n device {\n  model: net\n }\n}\n"
VOLUMES = "[ceph]\nvolume_driver = cinder.volume.drivers.rbd.RBDDriver"
SESSIONS = "CACHES = {\n 'default': {\n  'BACKEND': 'django.core.cache.backends."
VIP = "vrrp_instance a {\n virtual_ipaddress {\n 10.0.0.100/24\n }\n}\n"


def fault(rule: str, **files: str) -> Fault:
    """``<<this||that>>`` is this in the broken files and that in the right ones. ``ctl2_nova`` is of ctl2."""
    broken, right = chosen({name.replace("_", " "): text for name, text in files.items()})
    return Fault(rule, broken, {name: text.replace(M, "") for name, text in right.items()})


def controller(number: int, more: str = "") -> str:
    return f"[DEFAULT]\nmy_ip = 10.0.0.{number}\n{DB}{more}"


FAULTS = (
    fault("DEP001", ceph=f"[global]\n\tmon host = 10.0.0.1<<||, 10.0.0.2, 10.0.0.3>>{M}\n"),
    fault("DEP001", nova=controller(1), ctl2_nova=controller(2),
          cmp1_nova=f"[placement]\nauth_url = http://10.0.0.<<1||100>>:5000/v3{M}\n"),
    fault("DEP001", etcd=f"{MEMBERS}<<||{THIRD}>>{M}\n"),
    fault("DEP001", ceph="[global]\nmon_host = [v2:10.0.0.1:3300/0,v1:10.0.0.1:6789/0] "
                         f"[v2:10.0.0.2:3300,v1:10.0.0.2:6789]<<|| [v2:10.0.0.3:3300]>>{M}\n"),
    fault("DEP001", etcd=f"{MEMBERS}{THIRD}\n", keepalived=VIP,
          cinder=f"[coordination]\nbackend_url = etcd3+http://10.0.0.<<2||100>>:2379?api_version=v3{M}\n"),
    fault("DEP001", nova=controller(1), ctl2_nova=controller(2),
          heat="[coordination]\nbackend_url = redis://10.0.0.2:26379?sentinel=a"
               f"<<||&sentinel_fallback=10.0.0.1:26379>>{M}\n"),
    fault("DEP001", octavia=f"[health_manager]\ncontroller_ip_port_list = a:5555<<||, b:5555>>{M}\n"),
    fault("NEU003", ovn=f'OVN_CTL_OPTS="--ovn-northd-nb-db=tcp:a:6641<<||,tcp:b:6641,tcp:c:6641>>"{M}\n'),
    fault("NEU003", neutron="[ovn]\novn_sb_connection = tcp:a:6642,tcp:b:6642,tcp:c:6642\n",
          cmp1_chassis=f'external_ids : '
                       f'{{hostname=x, ovn-remote="tcp:a:6642<<||,tcp:b:6642,tcp:c:6642>>"}}{M}\n'),
    fault("OSL004", haproxy="listen db\n bind 10.0.0.100:3306\n server a 10.0.0.1:3306\n server b "
                            "10.0.0.2:3306\n",
          horizon=f"DATABASES = {{'default': {{'HOST': '10.0.0.<<2||100>>'}}}}{M}\n"),
    fault("DEP002", ctl2_nova=controller(2), ctl2_memcached="-l <<127.0.0.1||10.0.0.2>>\n",
          keystone=f"[cache]\nmemcache_servers = 10.0.0.1:11211,10.0.0.2:11211{M}\n"),
    fault("DEP002", neutron=f"[ovn]\novn_nb_connection = tcp:a:<<6642||6641>>,tcp:b:6641,tcp:c:6641{M}\n"),
    fault("DEP002", rabbitmq=PEERS,
          nova=f"[DEFAULT]\ntransport_url = rabbit://u:p@ctl1,u:p@ctl2,u:p@ctl3<<,u:p@old||>>/{M}\n"),
    fault("DEP002", ctl2_glance="[DEFAULT]\nbind_host = 10.0.<<1||0>>.2\n", ctl2_nova=controller(2),
          haproxy=f"listen glance\n bind 10.0.0.100:9292\n server b 10.0.0.2:9292{M}\n"),
    fault("DEP002", memcached="-l 10.0.0.1\n", ctl2_memcached="-l 10.0.0.2\n", cmp1_nova="[DEFAULT]\n",
          keystone=f"[cache]\nmemcache_servers = 10.0.0.1,10.0.0.2<<,cmp1||>>{M}\n"),
    fault("DEP002", rabbitmq="listeners.tcp = none\nlisteners.ssl.1 = 10.0.0.1:5671\n",
          nova=f"[DEFAULT]\ntransport_url = rabbit://u:p@10.0.0.1:<<5672||5671>>/{M}\n"),
    fault("DEP003", corosync=QDEVICE, crm="property stonith-watchdog-timeout=70\n",
          sbd=f"SBD_WATCHDOG_TIMEOUT=<<10||35>>{M}\n"),
    fault("DEP003", etcd=f"ETCD_HEARTBEAT_INTERVAL=<<250||200>>{M}\n"),
    fault("DEP003", nova="[DEFAULT]\nservice_down_time = 240\n",
          masakari=f"[DEFAULT]\nwait_period_after_service_update = <<180||300>>{M}\n"),
    fault("DEP003", ceph=f"[osd]\nosd heartbeat grace = <<5||15>>{M}\n"),
    fault("DEP003", octavia=f"[health_manager]\nheartbeat_timeout = <<15||20>>{M}\n"),
    fault("DEP003", neutron="[DEFAULT]\nrpc_response_timeout = 180\n",
          haproxy=f"listen a\n timeout server <<1m||3m>>{M}\n server a 10.0.0.1:9696\n"),
    fault("FEN006", crm=f"property stonith-watchdog-timeout=<<10||30>>s{M}\n",
          sbd="SBD_WATCHDOG_TIMEOUT=15\n"),
    fault("NOV001", nova=f"[DEFAULT]\nservice_down_time = <<60||180>>{M}\n{DB}",
          cmp1_nova="[DEFAULT]\nreport_interval = 60\n"),
    fault("DEP004", cmp1_nova="[DEFAULT]\nhost = cmp1\n", cmp2_nova=f"[DEFAULT]\nhost = cmp<<1||2>>{M}\n"),
    fault("DEP004", etcd="ETCD_NAME=a\n", ctl2_etcd=f'ETCD_NAME="<<a||b>>"{M}\n'),
    fault("DEP004", cmp1_chassis="external_ids : {ovn-remote=tcp:a:6642, system-id=a}\n",
          cmp2_chassis=f"external_ids : {{ovn-remote=tcp:a:6642, system-id=<<a||b>>}}{M}\n"),
    fault("SYS001", horizon="SECRET_KEY = 'a'\n", ctl2_horizon=f"SECRET_KEY = '<<b||a>>'{M}\n"),
    fault("SYS001", swift="[swift-hash]\nswift_hash_path_suffix = a\n",
          ctl2_swift=f"[swift-hash]\nswift_hash_path_suffix = <<b||a>>{M}\n"),
    fault("SYS001", nova="[DEFAULT]\ntransport_url = "
                         "rabbit://a\n[oslo_messaging_rabbit]\nrabbit_quorum_queue = on\n",
          cmp1_nova=f"[DEFAULT]\ntransport_url = rabbit://a{M}\n"
                    "<<||[oslo_messaging_rabbit]\nrabbit_quorum_queue = True\n>>"),
    fault("CIN001", cinder=f"<<||[DEFAULT]\ncluster = a\n[coordination]\nbackend_url = "
                           f"etcd3://a\n>>{VOLUMES}\n",
          ctl2_cinder=f"<<||[DEFAULT]\ncluster = a\n[coordination]\nbackend_url = "
                      f"etcd3://a\n>>{VOLUMES}{M}\n"),
    fault("CIN001", cinder="[a]\nvolume_driver = cinder.volume.drivers.<<nfs.Nfs||lvm.LVMVolume>>Driver\n",
          ctl2_cinder=f"[a]\nvolume_driver = cinder.volume.drivers.<<nfs.Nfs||lvm.LVMVolume>>Driver{M}\n"),
    fault("DEP005", **dict.fromkeys(("horizon", "ctl2_horizon"),
                                    f"{SESSIONS}<<locmem.LocMem||db.Database>>Cache',{M}\n }},\n}}\n")),
    fault("DEP005", ceph=f"[global]\nosd pool default min size = <<1||2>>{M}\n"),
    fault("DEP005", octavia=f"[controller_worker]\namp_flavor_id = 7{M}\n"
                            "<<||loadbalancer_topology = ACTIVE_STANDBY\n>>"),
    fault("DEP005", etcd=f"ETCD_FORCE_NEW_CLUSTER=<<true||false>>{M}\n"),
    fault("DEP006", neutron=f"[DEFAULT]\nl3_ha = true\nagent_mode = legacy{M}\n"
                            "<<||ha_vrrp_health_check_interval = 5\n>>"),
    fault("DEP006", octavia=f"[controller_worker]\namp_flavor_id = 7{M}\n"
                            "<<||[task_flow]\njobboard_enabled = true\n>>"),
    fault("DEP006", neutron=f"[ovn]\novsdb_probe_interval = <<0||60000>>{M}\n"),
    fault("OSL003", nova=f"[oslo_messaging_rabbit]\nrabbit_stream_fanout = true{M}\n"
                         "rabbit_transient_quorum_queue = true\n<<||rabbit_qos_prefetch_count = 1\n>>"),
    fault("MEM004", horizon=f"{SESSIONS}memcached.PyMemcacheCache',{M}\n  'LOCATION': ['a:11211', "
                            "'b:11211'],\n"
                            "<<||  'OPTIONS': {'ignore_exc': True},\n>> },\n}\n"),
    fault("MEM004", heat=f"[cache]\nenabled = true\nbackend = dogpile.cache.pymemcache{M}\n"
                         "memcache_servers = a,b\n<<||enable_retry_client = true\n>>"),
    fault("DEP002", octavia="[health_manager]\nbind_ip = 10.9.0.<<7||2>>\n"
                            f"controller_ip_port_list = 10.9.0.1:5555,10.9.0.2:5555{M}\n"),
)
