"""Planted faults of the rules that come from the collected outages: minimal files, and near misses."""

from __future__ import annotations

from tests.audit.planting import Fault

from .outage import chosen


def fault(rule: str, **files: str) -> Fault:
    """``<<this||that>>`` as in an outage; an underscore in a file's name stands for a blank."""
    named = {{"cnf": "my.cnf", "env": "rabbitmq-env"}.get(name, name.replace("_", " ")): text
             for name, text in files.items()}
    return Fault(rule, *chosen(named))


def vrrp(lines: str = "", name: str = "api", vip: str = "10.0.0.100") -> str:
    return f"vrrp_instance {name} {{\n virtual_ipaddress {{\n  {vip}\n }}\n{lines}}}\n"


def script(lines: str) -> str:
    return f"vrrp_script alive {{\n{lines}}}\n"


def pair(api: object, public: object, more: str = "") -> str:
    return vrrp(f" priority {api}\n{more}") + vrrp(f" priority {public}\n{more}", "public", "192.0.2.100")


def drbd(lines: str, hosts: int = 3) -> str:
    return f"resource r {{\n{lines}" + "".join(f" on n{each} {{ }}\n" for each in range(hosts)) + "}\n"


M = "<<  <--||>>"
"""Ends a line at which the rule fires in the broken file."""
TRACK = " track_script {\n  alive\n }\n"
GROUP = " group {\n  api\n  public\n }\n"
DNS = "listen a\n server a api.example.org:80 resolvers dns"
MEMBER = "[mysqld]\nwsrep_cluster_address = gcomm://a,b,c\n"
MOUNT = "primitive disk Filesystem params fstype=xfs"
WEB = "primitive web systemd:nginx"
PEER = "cluster_formation.classic_config.nodes.1 = rabbit@"

FAULTS = (
    fault("KAD101", keepalived=f"vrrp_sync_group g {{{M}\n{GROUP}}}\n" + pair(150, "<<50||150>>"),
          ctl2_keepalived=pair(100, 100)),
    fault("KAD101", keepalived=f"vrrp_sync_group g {{{M}\n{GROUP}}}\n" + pair(150, 50, "<<|| nopreempt\n>>"),
          ctl2_keepalived=pair(100, 100, "<<|| nopreempt\n>>")),
    fault("KAD102", keepalived=script(" weight <<-200||0>>\n") + vrrp(f" priority 255{M}\n{TRACK}")),
    fault("KAD103", keepalived=script(f' script "curl -f http://10.0.0.<<10||100>>/"{M}\n')
          + vrrp(TRACK, vip="10.0.0.10")),
    fault("KAD103", keepalived=script(f' script "<<ping -c1||/usr/local/bin/check>> 10.0.0.100"{M}\n')
          + vrrp(TRACK)),
    fault("KAD104", keepalived=f"vrrp_script alive {{{M}\n<<|| fall 2\n>>}}\n" + vrrp(TRACK)),
    fault("KAD105", keepalived=f"vrrp_instance a {{\n virtual_ipaddress {{{M}\n  <<10.0.0.9||fd00::8>>\n"
                               "  fd00::9\n }\n}\n"),
    fault("KAD106", keepalived=vrrp(f" unicast_src_ip 10.0.0.1{M}\n<<|| unicast_fault_no_peer\n>>")),
    fault("KAD107", keepalived=vrrp(f" use_vmac{M}\n<< unicast_peer {{\n  10.0.0.2\n }}\n||>>")),
    fault("KAD108", keepalived="<<||global_defs {\n vrrp_down_timer_adverts 5\n}\n>>" + vrrp(),
          ctl2_keepalived=vrrp(f" down_timer_adverts 5{M}\n")),
    fault("KAD109", keepalived=f"vrrp_sync_group g {{\n{GROUP}<<|| sync_group_tracking_weight\n>>}}\n"
          + script(" weight -60\n") + vrrp(f" track_script {{{M}\n  alive\n }}\n")),
    fault("HAP101", haproxy=f"{DNS} init-addr libc<<||,10.0.0.1>>{M}\n"),
    fault("HAP102", haproxy=f"listen a\n server a <<api.example.org||localhost>>:80{M}\n"
                            " server b [fd00::b]:80\n server c /run/c.sock\n"),
    fault("HAP103", haproxy=f"resolvers dns{M}\n nameserver a 10.0.0.8:53\n"
                            f"<<|| nameserver b 10.0.0.9:53\n>>{DNS}\n"),
    fault("HAP104", haproxy=f"{DNS}\n server b api.example.org:<<81||80>> resolvers dns{M}\n"),
    fault("HAP105", haproxy=f"listen a{M}\n bind :5672\n timeout client 10s\n<<|| timeout tunnel 3h\n>>"
                            " server a 10.0.0.1:5672\n", rabbitmq="heartbeat = 30\n"),
    fault("HAP106", haproxy=f"listen a\n mode http\n retry-on conn-failure <<response-timeout||503>>{M}\n"
                            " server a 10.0.0.1:80\n"),
    fault("HAP107", haproxy=f"defaults\n timeout connect 5<<||000>>{M}\n timeout client 0\nlisten a\n"),
    fault("HAP108", haproxy=f"listen a\n server a 10.0.0.1:80\n<<||listen b\n>> server a 10.0.0.2:80{M}\n"),
    fault("HAP109", haproxy=f"global\n <<daemon||mworker-max-reloads 5>>\nlisten a\n timeout client 3h{M}\n"),
    fault("HAP110", haproxy=f"global\n localpeer <<ctl1.example.org||ctl1>>\npeers all{M}\n bind :10000\n"
                            " server ctl1\n server ctl2 10.0.0.2:10000\n"),
    fault("HAP111", haproxy=f"listen a\n option mysql-check{M}\n server a 10.0.0.1:3306 check\n",
          cnf="[mysqld]\nskip_name_resolve = <<OFF||ON>>\n"),
    fault("HAP112", haproxy="listen a\n option httpchk\n"
                            f" server a 10.0.0.1:80 send-proxy-v2 check port <<80||8404>>{M}\n"),
    fault("GAL101", cnf=f"[mysqld]\nwsrep_sst_method = <<wsrep_sst_||>>rsync{M}\n"),
    fault("GAL102", cnf="[mysqld]\nwsrep_cluster_address = gcomm://[fd00::1],[fd00::2]"
                        f"<<||?gmcast.listen_addr=tcp://[::]:4567>>{M}\n"),
    fault("GAL103", cnf=f"[mysqld]\nwsrep_node_address = <<fd00::1||10.0.0.1:4567>>{M}\n"),
    fault("GAL104", cnf=f"[mysqld]\nwsrep_provider_options = ist.recv_addr=<<0.0.0.0||10.0.0.1>>:4568{M}\n"),
    fault("GAL105", cnf=f"<<{MEMBER}||[mysqld]\n>>binlog_do_db = nova{M}\n"),
    fault("GAL106", cnf=f"{MEMBER}<<skip-||>>innodb-doublewrite{M}\n"),
    fault("GAL107", cnf=f"{MEMBER}log_output = TABLE{M}\ngeneral_log = <<ON||OFF>>\n"),
    fault("GAL108", cnf=f"[mysqld]\nwsrep_new_cluster = <<ON||OFF>>{M}\n"),
    fault("GAL109", cnf=f"[<<mariadb||mysqld>>]\nwsrep_sst_method = xtrabackup-v2{M}\n"),
    fault("RMQ101", rabbitmq=f"classic_queue.default_version = <<1||2>>{M}\n"),
    fault("RMQ102", rabbitmq=f"frame_max = <<4096||8192>>{M}\n"),
    fault("RMQ103", rabbitmq=f"{PEER}ctl1<<||.example.org>>{M}\n", env="USE_LONGNAME=true\n"),
    fault("RMQ104", rabbitmq=f"cluster_formation.node_cleanup.only_log_warning = <<false||true>>{M}\n"),
    fault("RMQ105", rabbitmq=f"cluster_partition_handling = <<pause_if_all_down||pause_minority>>{M}\n"),
    fault("RMQ106", rabbitmq=f"consumer_timeout = 1800<<||000>>{M}\n"),
    fault("RMQ107", rabbitmq=f"disk_free_limit.absolute = 2GB{M}\n"
                             "<<disk_free_limit||vm_memory_high_watermark>>.relative = 0.5\n"),
    fault("COR101", corosync="nodelist {\n node {\n  ring0_addr: 10.0.0.1\n  ring1_addr: fd00::1\n }\n"
                             f" node {{\n  ring0_addr: <<fd00::2||ctl2>>{M}\n }}\n}}\n"),
    fault("COR102", corosync="quorum {\n last_man_standing: <<1||0>>\n}\n"
                             f"nodelist {{\n node {{\n  quorum_votes: 2{M}\n }}\n}}\n"),
    fault("COR103", corosync=f"nodelist {{\n node {{{M}\n  ring0_addr: 10.0.0.1\n"
                             "<<  ring1_addr: 10.0.1.1\n||>> }\n}\n"),
    fault("PCM101", crm="primitive dlm ocf:pacemaker:controld\n"
                        f"property no-quorum-policy=<<stop||freeze>>{M}\n"),
    fault("PCM102", crm=f"primitive disk Filesystem params fstype=<<xfs||nfs>>\n"
                        f"rsc_defaults requires=nothing{M}\n"),
    fault("PCM103", crm=f"{WEB}\n<<clone||group>> webs web\n{MOUNT}\norder first Mandatory: disk web{M}\n"),
    fault("PCM104", crm=f"{WEB}\ngroup all web{M}\nproperty symmetric-cluster=false\n"
                        "location a web <<-inf||0>>: ctl1\n"),
    fault("PCM104", crm=f"{WEB}{M}\nproperty symmetric-cluster=false\n<<||location a /.*/ 0: ctl1\n>>"),
    fault("PCM105", crm=f"primitive web <<upstart||systemd>>:nginx{M}\n"),
    fault("PCM106", crm=f"property <<crmd-||>>transition-delay=1s{M}\n"),
    fault("PCM107", crm=f"primitive ping ocf:pacemaker:ping params host_list=10.0.0.254{M}\n{WEB}\n"
                        "<<||location a web rule -inf: pingd lt 1\n>>"),
    fault("PCM108", crm=f"property enable-startup-probes=<<false||true>>{M}\n"),
    fault("PCM109", crm=f"{MOUNT}\n{WEB}\norder first Mandatory: disk web{M}\n"
                        "<<||colocation with 1000: web disk\n>>"),
    fault("FEN101", crm=f"primitive fence stonith:fence_mpath{M}\n{WEB}<<|| meta requires=unfencing>>\n"),
    fault("FEN102", crm="primitive fence stonith:fence_virsh params pcmk_host_check=static-list"
                        f"<<|| pcmk_host_map=ctl1:vm1>>{M}\n"),
    fault("DRB101", drbd=drbd(f" options {{ quorum <<2||3>>; }}{M}\n", 4)),
    fault("DRB102", drbd=drbd(" options { quorum <<majority||off>>; on-no-quorum suspend-io;\n"
                              f"  on-no-data-accessible io-error; }}{M}\n")),
    fault("DRB103", drbd=f"resource r {{{M}\n on a {{ }}\n on b {{ disk none; }}\n"
                         " on c { disk <</dev/sdb||none>>; }\n connection { host a; host b; }\n"
                         " connection { path { host a address 10.0.0.1:7788; host c port 7788; } }\n}\n"),
    fault("DRB104", drbd="resource r {\n on a { address <<10.0.0.1||127.0.0.1>>:7788; }\n"
                         f" on b {{ address <<10.0.0.1||127.0.0.1>>:7788; }}{M}\n}}\n"),
    fault("DRB105", drbd=drbd(f" disk {{ disk-timeout <<100||0>>; }}{M}\n")),
    fault("DRB106", drbd=drbd(f" disk {{ no-disk-drain; <<no-||>>disk-flushes; }}{M}\n")),
    fault("DRB107", drbd=drbd(f" options {{ quorum <<all||majority>>; }}{M}\n")),
    fault("DRB108", drbd=drbd(f" options {{ quorum majority; quorum-minimum-redundancy <<all||2>>; }}{M}\n")),
)
