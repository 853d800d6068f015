"""keepalived.conf of a controller: unicast VRRPv3, one instance for each VIP, no preemption.

The public VIP is always decided in the service VIP's network, because a controller that is cut off from there
could accept public requests but not serve them. In a network of its own it has an instance of its own, so
that the loss of that network does not take the service VIP down.

No node starts as master or takes a VIP back, so a VIP moves only when its holder fails. Source:
keepalived.conf(5) of 2.2.7.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from fournines.cluster.topology import Node, Vip
from fournines.formats import keepalived
from fournines.formats.keepalived import Block, Item, Line, Parameter, block
from fournines.layers.common.layer import Site
from fournines.layers.common.priority import CHECK_NICE

ALIVE_SCRIPT = "/usr/lib/fournines/haproxy_alive"
STATE_SCRIPT = "/usr/lib/fournines/vrrp_state"
STATES, QUORUM_NOTES = "/run/fournines/vrrp", "/run/fournines/witness"
_SCRIPT_USER = ("nobody", "nogroup")
_SCRIPT = "haproxy"


def document(site: Site, node: Node) -> keepalived.Document:
    """The whole configuration for the Keepalived on ``node``."""
    routers = router_ids(tuple(instance_vips(site).values()))
    return keepalived.document(
        block("global_defs", "", [
            ("router_id", node.name), ("vrrp_version", 3),
            "enable_script_security", ("script_user", *_SCRIPT_USER),
            ("vrrp_garp_master_delay", 1), ("vrrp_garp_master_repeat", 3),
            # Repeated, for neighbours that were cut off while the VIP moved.
            ("vrrp_garp_master_refresh", 5), ("vrrp_garp_master_refresh_repeat", 1)]),
        block("vrrp_script", _SCRIPT, [
            # Scripts start with a niceness of 0, and would time out on a busy node.
            ("script", f"/usr/bin/nice -n {CHECK_NICE} {ALIVE_SCRIPT}"),
            ("interval", round(site.timers.seconds("vrrp.check_interval"))),
            ("timeout", round(site.timers.seconds("vrrp.check_timeout"))),
            ("fall", site.timers.count("vrrp.check_fall")), ("rise", 2),
            "init_fail"]),                     # no VIP before HAProxy has answered
        *(block("track_file", f"{vip.name}_aside", [
            ("file", f"{QUORUM_NOTES}/{vip.name}.aside"),
            ("weight", 0)])                    # any value but 0 is a fault; a missing file is not
          for vip in quorum_vips(site, node)),
        *(_instance(site, node, vip, routers[vip.name]) for vip in vips_of(site, node)))


def instance_vips(site: Site) -> dict[str, Vip]:
    """The VIPs that have a VRRP instance, by name. Their ``network`` is the one that carries the adverts."""
    cluster = site.cluster
    return {name: replace(vip, network=cluster.service_vip.network) if vip is cluster.public_vip else vip
            for name, vip in site.free_vips.items() if vip not in followers(site, cluster.service_vip)}


def followers(site: Site, vip: Vip) -> tuple[Vip, ...]:
    """The VIPs that move with the instance of ``vip``."""
    public = site.cluster.public_vip
    return (public,) if public and vip is site.cluster.service_vip and public.network == vip.network else ()


def vips_of(site: Site, node: Node) -> tuple[Vip, ...]:
    """The VIPs with an instance on ``node``: those in networks that it is connected to."""
    return tuple(vip for vip in instance_vips(site).values() if vip.network in node.addresses)


def peers_of(site: Site, node: Node, vip: Vip) -> tuple[Node, ...]:
    """The other controllers that can hold the VIP."""
    return tuple(each for each in site.cluster.controllers
                 if vip.network in each.addresses and each.name != node.name)


def quorum_vips(site: Site, node: Node) -> tuple[Vip, ...]:
    """The VIPs of ``node`` that at least three controllers can hold, so that there is a majority."""
    return tuple(vip for vip in vips_of(site, node) if len(peers_of(site, node, vip)) > 1)


def interface_file(network: str) -> str:
    """The file that names the node's interface in a network. It is written when Keepalived starts."""
    return f"/run/fournines/interfaces/{network}.conf"


def device_file(network: str) -> str:
    """Like ``interface_file``, but it defines the parameter DEVICE."""
    return f"/run/fournines/interfaces/{network}.device.conf"


def router_ids(vips: Sequence[Vip]) -> dict[str, int]:
    """The VRRP router id (1 to 255) by VIP name: the address's last byte, or the next free number."""
    taken: dict[str, int] = {}
    for vip in vips:
        desired = vip.address.packed[-1] or 255
        turn = [*range(desired, 256), *range(1, desired)]
        taken[vip.name] = next(number for number in turn if number not in taken.values())
    return taken


def _instance(site: Site, node: Node, vip: Vip, router_id: int) -> Block:
    holders = [each for each in site.cluster.controllers if vip.network in each.addresses]
    turn = holders.index(node)
    priority = site.timers.count("vrrp.first_priority") - turn * site.timers.count("vrrp.priority_step")
    peers = [str(each.addresses[vip.network]) for each in peers_of(site, node, vip)]
    aside = [block("track_file", "", [f"{vip.name}_aside"])] if vip in quorum_vips(site, node) else []
    return block("vrrp_instance", vip.name, [
        ("include", interface_file(vip.network)),
        ("state", "BACKUP"), "nopreempt",
        ("virtual_router_id", router_id), ("priority", priority),
        ("advert_int", site.timers.seconds("vrrp.advert_int")),
        ("unicast_src_ip", node.addresses[vip.network]),
        block("unicast_peer", "", peers),
        *_own_address(site, vip),
        *(item for follower in followers(site, vip) for item in _follower(site, follower)),
        "promote_secondaries",                 # if it is the primary address, keep the others
        block("track_script", "", [_SCRIPT]), *aside,
        ("notify", STATE_SCRIPT, "root", "root")])


def _own_address(site: Site, instance: Vip) -> tuple[Item, ...]:
    vip = site.free_vips[instance.name]
    if vip.network == instance.network:
        return (block("virtual_ipaddress", "", [_address(site, vip)]),)
    return _on_device(site, vip, "virtual_ipaddress")


def _follower(site: Site, vip: Vip) -> tuple[Item, ...]:
    """Adverts do not list an excluded address, so peers accept each other's adverts while it is being added.
    """
    return _on_device(site, vip, "virtual_ipaddress_excluded")


def _on_device(site: Site, vip: Vip, keyword: str) -> tuple[Item, ...]:
    """Keepalived tracks the address's interface: without that link, the instance is in the state FAULT."""
    address = Line((*_address(site, vip), "dev", Parameter("${DEVICE}")))
    return Line(("include", device_file(vip.network))), block(keyword, "", [address])


def _address(site: Site, vip: Vip) -> tuple[str, str]:
    """With the network's prefix the VIP is a secondary address, so the holder's own clients do not send from
    it. After a failover no reset would reach them there. Without noprefixroute it could still become their
    source address."""
    return f"{vip.address}/{site.cluster.networks[vip.network].cidr.prefixlen}", "noprefixroute"
