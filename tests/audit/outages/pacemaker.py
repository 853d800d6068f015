"""Pacemaker. The manual is Pacemaker Explained 2.1."""

from .outage import GITHUB, Outage

MANUAL = "Pacemaker Explained"
CHANGES = f"{GITHUB}/ClusterLabs/pacemaker/blob/1617f7655e829ac3bdee2e8e6149e6346239f067/ChangeLog.md"
MONITOR = "op monitor interval=10s timeout=60s"
FENCE = f'primitive fence stonith:fence_virsh params pcmk_host_list="ctl1 ctl2 ctl3" {MONITOR}\n'
WEB = f"primitive web systemd:nginx {MONITOR}\n"
DISK = f"primitive disk Filesystem params device=/dev/sdb1 directory=/srv fstype=xfs {MONITOR}"
DLM = f"primitive dlm ocf:pacemaker:controld {MONITOR}\nclone dlms dlm meta interleave=true\n"


def cluster(more, fence=FENCE):
    return {"crm": f"node ctl1\nnode ctl2\nnode ctl3\n{fence}{more}"}


OUTAGES = (
    Outage("upstart-resource", "PCM105",
           "The upgrade to Pacemaker 3 drops the resource and its constraints", CHANGES,
           cluster(f"primitive web <<upstart||systemd>>:nginx {MONITOR}\n")),
    Outage("stonith-action-poweroff", "PCM106", "Pacemaker 3 has no stonith-action poweroff", CHANGES,
           cluster(f"{WEB}property stonith-action=<<poweroff||off>>\n")),
    Outage("o2cb-agent", "PCM105", "Pacemaker 3 has no ocf:pacemaker:o2cb", CHANGES,
           cluster(f"{DLM}<<primitive o2cb ocf:pacemaker:o2cb {MONITOR}\n||>>"
                   "property no-quorum-policy=freeze\n")),
    Outage("dlm-without-freeze", "PCM101",
           "Without quorum the file system cannot be unmounted, and all are fenced",
           f"{GITHUB}/ClusterLabs/pacemaker/pull/2583",
           cluster(f"{DLM}<<||property no-quorum-policy=freeze\n>>")),
    Outage("scsi-fencing-without-unfencing", "FEN101", "No node registers its key, and fencing fails",
           f"{GITHUB}/ClusterLabs/fence-agents/issues/62",
           cluster(WEB, 'primitive fence stonith:fence_scsi params devices=/dev/sdb '
                        f'pcmk_host_list="ctl1 ctl2 ctl3" <<||meta provides=unfencing >>{MONITOR}\n')),
    Outage("failed-stop-without-fencing", "PCM001", "The disk fills, the stop fails, and nothing is promoted",
           f"{GITHUB}/ClusterLabs/PAF/issues/188",
           cluster(f"{WEB}<<property stonith-enabled=false\n||>>", f"<<||{FENCE}>>")),
    Outage("no-fencing-device", "PCM002", "No resource is started or promoted",
           f"{GITHUB}/voxpupuli/puppet-corosync/issues/463", cluster(WEB, f"<<||{FENCE}>>")),
    Outage("equal-monitor-intervals", "PCM006", "One role of a promotable clone is not monitored",
           f"{MANUAL}, monitoring promotable clone resources",
           cluster("primitive db ocf:pacemaker:Stateful op monitor interval=10s role=Promoted "
                   "op monitor interval=<<10s||11s>> role=Unpromoted\nclone dbs db meta promotable=true\n")),
    Outage("order-without-colocation", "PCM109", "The service starts on another node than its file system",
           f"{MANUAL}, ordering constraints",
           cluster(f"{WEB}{DISK}\norder first Mandatory: disk web\n<<||colocation with inf: web disk\n>>")),
    Outage("constraint-on-clone-child", "PCM103", "A constraint names the primitive inside a clone",
           f"{MANUAL}, clone constraints",
           cluster(f"{WEB}clone webs web\nprimitive ip IPaddr2 params ip=10.0.0.100 {MONITOR}\n"
                   "colocation with inf: ip <<web||webs>>\norder first Mandatory: <<web||webs>> ip\n")),
    Outage("ping-without-constraint", "PCM107", "Connectivity is measured, and nothing moves when it is lost",
           f"{MANUAL}, moving resources due to connectivity changes",
           cluster(f"{WEB}primitive ping ocf:pacemaker:ping params host_list=10.0.0.254 {MONITOR}\n"
                   "clone pings ping\n"
                   "<<||location connected web rule -inf: not_defined pingd or pingd lt 1\n>>")),
    Outage("mount-without-waiting-for-fencing", "PCM102",
           "A shared disk is mounted before the lost node is fenced",
           f"{MANUAL}, resource meta-attributes: requires", cluster(f"{DISK}<< meta requires=quorum||>>\n")),
    Outage("no-startup-probes", "PCM108", "A resource that already runs is started a second time",
           f"{MANUAL}, cluster options: enable-startup-probes",
           cluster(f"{DISK}\n<<property enable-startup-probes=false\n||>>")),
    Outage("opt-in-without-location", "PCM104",
           "In an opt-in cluster a resource without a location runs nowhere",
           f"{MANUAL}, cluster options: symmetric-cluster",
           cluster(f"{WEB}property symmetric-cluster=false\n"
                   "location f1 fence 10: ctl1\nlocation f2 fence 10: ctl2\n"
                   "<<||location w1 web 10: ctl1\nlocation w2 web 10: ctl2\n>>")),
    Outage("static-list-without-hosts", "FEN102", "The fencing device can fence no node",
           f"{MANUAL}, fencing: pcmk_host_map",
           cluster(WEB, "primitive fence stonith:fence_virsh params pcmk_host_check=static-list "
                        f'<<||pcmk_host_list="ctl1 ctl2 ctl3" >>{MONITOR}\n')),
    Outage("no-startup-fencing", "PCM023", "An unseen node still runs the resources",
           f"{MANUAL}, cluster options: startup-fencing",
           cluster(f"{WEB}<<property startup-fencing=false\n||>>")),
)
