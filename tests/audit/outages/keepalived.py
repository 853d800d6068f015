"""Keepalived. The manual is keepalived.conf(5) of 2.2.7."""

from .outage import GITHUB, Outage

ISSUES = f"{GITHUB}/acassen/keepalived/issues"
TRACKED = " track_script {\n  alive\n }\n"


def script(more="", command="/bin/true", fall=" fall 2\n"):
    return ("global_defs {\n enable_script_security\n script_user nobody\n}\n"
            f'vrrp_script alive {{\n script "{command}"\n interval 2\n timeout 2\n{fall}{more}}}\n')


def instance(more="", name="api", router=51, priority=150, state="BACKUP", vips="10.0.0.100/24",
             tracked=TRACKED):
    return (f"vrrp_instance {name} {{\n interface eth0\n state {state}\n virtual_router_id {router}\n"
            f" priority {priority}\n virtual_ipaddress {{\n  {vips}\n }}\n{tracked}{more}}}\n")


def synced(api=150, public=150):
    return ("vrrp_sync_group both {\n group {\n  api\n  public\n }\n}\n" + instance(priority=api)
            + instance(name="public", router=52, priority=public, vips="192.0.2.100/24"))


PEER = " unicast_src_ip 10.0.0.1\n unicast_peer {\n  10.0.0.2\n }\n"
WEIGHT = "<< weight -60\n||>>"
OUTAGES = (
    Outage("nopreempt-with-weight", "KAD004", "HAProxy stops and the VIP stays", f"{ISSUES}/2599",
           {"keepalived": script(WEIGHT) + instance(" nopreempt\n"),
            "ctl2 keepalived": script(WEIGHT) + instance(" nopreempt\n", priority=100)}),
    Outage("equal-priorities", "KAD002",
           "After a split brain the address decides, and the VIP is unreachable",
           f"{ISSUES}/1528",
           {"keepalived": script() + instance(),
            "ctl2 keepalived": script() + instance(priority="<<150||100>>")}),
    Outage("weight-in-sync-group", "KAD109", "A weighted script of a sync group's member is never run",
           f"{ISSUES}/2105", {"keepalived": script(WEIGHT) + synced()}),
    Outage("sync-group-split-priorities", "KAD101",
           "Each node wins one member of a sync group: endless elections",
           "keepalived.conf(5), vrrp_sync_group",
           {"keepalived": script() + synced(150, "<<50||150>>"),
            "ctl2 keepalived": script() + synced(100, 100)}),
    Outage("vmac-with-unicast", "KAD107", "Unicast adverts leave through the VMAC interface",
           "keepalived.conf(5), use_vmac",
           {"keepalived": script() + instance(f" use_vmac\n<<|| vmac_xmit_base\n>>{PEER}")}),
    Outage("vips-of-two-families", "KAD105", "An IPv6 address among IPv4 VIPs is not configured",
           "keepalived.conf(5), virtual_ipaddress_excluded",
           {"keepalived": script() + instance("<<|| virtual_ipaddress_excluded {\n  fd00::100/64\n }\n>>",
                                              vips="10.0.0.100/24<<\n  fd00::100/64||>>")}),
    Outage("address-owner-with-weight", "KAD102", "A failing script cannot lower priority 255",
           "keepalived.conf(5), priority",
           {"keepalived": script(" weight -200\n") + instance(priority="<<255||250>>")}),
    Outage("unicast-without-peers", "KAD106",
           "An empty unicast_peer falls back to multicast", f"{ISSUES}/1969",
           {"keepalived": script() + instance(" unicast_src_ip 10.0.0.1\n unicast_peer {\n"
                                              "<<||  10.0.0.2\n>> }\n")}),
    Outage("one-slow-check-fails-over", "KAD104",
           "One script run that times out moves the VIP", f"{ISSUES}/2289",
           {"keepalived": script(fall="<<|| fall 3\n>>") + instance()}),
    Outage("check-needs-the-vip", "KAD103", "The check connects to the VIP, so no node ever takes the VIP",
           f"{GITHUB}/NeoAssist/docker-keepalived/pull/3",
           {"keepalived": script(command="/usr/bin/curl -sf http://<<10.0.0.100||127.0.0.1>>:8404/alive")
            + instance()}),
    Outage("down-timer-differs", "KAD108", "Peers wait for different numbers of adverts",
           "keepalived.conf(5), down_timer_adverts",
           {"keepalived": script() + instance(" down_timer_adverts 10\n"),
            "ctl2 keepalived": script() + instance("<<|| down_timer_adverts 10\n>>", priority=100)}),
    Outage("preempt-delay-as-master", "KAD002", "A booting node takes the VIP back before it is ready",
           "keepalived.conf(5), preempt_delay",
           {"keepalived": script() + instance(" preempt_delay 300\n", state="<<MASTER||BACKUP>>")}),
)
