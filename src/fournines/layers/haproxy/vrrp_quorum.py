"""The VRRP quorum daemon beside each Keepalived (``node/vip_witness.py``): files, unit and invariant.

It runs only for VIPs that three or more controllers can hold, because one of two is no majority.
"""

from __future__ import annotations

import json

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import Answers, Fact, OnEvery
from fournines.blueprint.requests import ReadFile
from fournines.blueprint.scripts import script
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, Service, restart_of
from fournines.cluster.timers.vrrp import LEASE_ADVERTS
from fournines.cluster.topology import Node
from fournines.formats import systemd
from fournines.layers.common.daemon_unit import NETWORK, daemon_unit
from fournines.layers.common.layer import Site
from fournines.layers.haproxy.artifacts import KEEPALIVED_UNIT
from fournines.layers.haproxy.health import noted
from fournines.layers.haproxy.keepalived_config import (
    QUORUM_NOTES,
    followers,
    instance_vips,
    peers_of,
    quorum_vips,
    router_ids,
)

UNIT, PORT = "fournines-vip-witness.service", 8406
SCRIPT, SETTINGS = "/usr/lib/fournines/vip_witness.py", "/etc/fournines/vip-witness.json"
UNHEARD = "loadbalancer.unheard_witnesses"
_UNIT_FILE = f"/etc/systemd/system/{UNIT}"
_READY_S = 30.0


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """The daemon's files, if it runs on the node."""
    if not quorum_vips(site, node):
        return ()
    return (NodeFile(SETTINGS, settings_text(site, node).encode()),
            _unit(site), script("haproxy", SCRIPT))


def settings_text(site: Site, node: Node) -> str:
    """The daemon's settings as JSON. Reports use both management and replication, so one failed link silences
    no node. ``links`` maps each local address to the peers' addresses and names."""
    vips, routers = quorum_vips(site, node), router_ids(tuple(instance_vips(site).values()))
    links: dict[str, dict[str, str]] = {}
    for peer in (peer for vip in vips for peer in peers_of(site, node, vip)):
        for own, theirs in ((node.management, peer.management), (node.replication, peer.replication)):
            links.setdefault(str(own), {})[str(theirs)] = peer.name
    return json.dumps({
        "node": node.name, "port": PORT, "links": links,
        "advert_s": site.timers.seconds("vrrp.advert_int"), "lease_adverts": LEASE_ADVERTS,
        "forget_s": site.timers.seconds("vrrp.witness_forget"),
        "adverts_to": sorted({str(node.addresses[vip.network]) for vip in vips}),
        "followers": {vip.name: [str(each.address) for each in followers(site, vip)] for vip in vips},
        "vips": [{"name": vip.name, "address": str(vip.address), "router_id": routers[vip.name],
                  "peers": {str(peer.addresses[vip.network]): peer.name
                            for peer in peers_of(site, node, vip)}} for vip in vips],
    }, indent=2) + "\n"


def _unit(site: Site) -> NodeFile:
    """However it ends, its state files are removed, which releases Keepalived. The directory stays, because
    Keepalived watches it."""
    return daemon_unit(
        site, UNIT, "Puts Keepalived into FAULT where a VIP would have two holders", (SCRIPT, SETTINGS),
        after=NETWORK, capabilities=("CAP_NET_ADMIN", "CAP_NET_RAW", "CAP_SYS_NICE"), further={
            "Type": "notify",
            "ExecStopPost": systemd.command(("/usr/bin/find", QUORUM_NOTES, "-type", "f", "-delete")),
            "RuntimeDirectory": QUORUM_NOTES.removeprefix("/run/"), "RuntimeDirectoryPreserve": "yes",
            "WatchdogSec": site.timers.seconds("vrrp.watchdog"), "WatchdogSignal": "SIGKILL",
            "LimitRTTIME": "1s", "Nice": -20, "OOMScoreAdjust": -500})


def services(site: Site) -> tuple[Service, ...]:
    """A daemon learns of joining nodes only after they get adverts, or they would outvote the holder."""
    nodes = _nodes(site)
    ready = Gate(Answers(UNHEARD), _READY_S)
    reloaded = (restart_of("loadbalancer", KEEPALIVED_UNIT),) if site.joining else ()
    watched = (SETTINGS, _UNIT_FILE, SCRIPT)
    return (Service(UNIT, nodes, watched, ready, needs=reloaded),) if nodes else ()


def probes(site: Site) -> tuple[Probe, ...]:
    """The peers that each daemon has not heard from."""
    asked = {name: ReadFile(f"{QUORUM_NOTES}/unheard") for name in _nodes(site)}
    probe = Probe(UNHEARD, asked, lambda reply: tuple(noted(reply, "the VRRP quorum daemon is not "
                                                            "running").split()))
    return (probe,) if asked else ()


def invariants(site: Site) -> tuple[Invariant, ...]:
    """Daemons that cannot hear each other do no harm and give no protection. Only this reveals it."""
    nodes = _nodes(site)
    return (Invariant(
        "the VRRP quorum daemons hear each other", OnEvery(nodes, Fact(UNHEARD, desired=())),
        f"systemctl status {UNIT}; if all run, allow UDP port {PORT} between the controllers"),
    ) if nodes else ()


def _nodes(site: Site) -> tuple[str, ...]:
    return tuple(node.name for node in site.cluster.controllers if quorum_vips(site, node))
