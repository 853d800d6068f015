"""The witness beside each Keepalived (``node/vip_witness.py``): its files and unit, and what must hold of it.

Only for VIPs that three or more controllers can hold: of two, neither is a majority.
"""

from __future__ import annotations

import json

from fournines.artifacts import systemd
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import Answers, Fact, OnEvery
from fournines.blueprint.requests import ReadFile
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, Service
from fournines.cluster.timers.vrrp import LEASE_ADVERTS
from fournines.cluster.topology import Node
from fournines.layers.layer import Site
from fournines.layers.loadbalancer.health import noted
from fournines.layers.loadbalancer.keepalived_config import (
    WITNESS_NOTES,
    followers,
    instance_vips,
    peers_of,
    router_ids,
    witnessed,
)
from fournines.layers.shipped_library import script

UNIT, PORT = "fournines-vip-witness.service", 8406
SCRIPT, SETTINGS = "/usr/lib/fournines/vip_witness.py", "/etc/fournines/vip-witness.json"
UNHEARD = "loadbalancer.unheard_witnesses"
_UNIT_FILE = f"/etc/systemd/system/{UNIT}"
_READY_S = 30.0


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """None where the node has no witness."""
    if not witnessed(site, node):
        return ()
    return (NodeFile(SETTINGS, settings_text(site, node).encode()),
            NodeFile(_UNIT_FILE, systemd.emit(_unit(site)).encode()), script("loadbalancer", SCRIPT))


def settings_text(site: Site, node: Node) -> str:
    """JSON. Reports go over management and replication, so that one cable silences nobody; ``links`` maps the
    node's address in each to those of its peers, and these to their names."""
    vips, routers = witnessed(site, node), router_ids(tuple(instance_vips(site).values()))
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


def _unit(site: Site) -> systemd.Document:
    """However it ends, its notes go with it, and Keepalived is free. Their folder stays: that is watched."""
    return systemd.document({
        "Unit": {"Description": "Makes Keepalived stand aside where a VIP would have two owners",
                 "Wants": "network-online.target", "After": "network-online.target",
                 "StartLimitIntervalSec": 0},
        "Service": {
            "Type": "notify",
            "ExecStart": systemd.command((SCRIPT, SETTINGS)),
            "ExecStopPost": systemd.command(("/usr/bin/find", WITNESS_NOTES, "-type", "f", "-delete")),
            "RuntimeDirectory": WITNESS_NOTES.removeprefix("/run/"), "RuntimeDirectoryPreserve": "yes",
            "WatchdogSec": site.timers.seconds("vrrp.watchdog"), "WatchdogSignal": "SIGKILL",
            "Restart": "always", "RestartSec": site.timers.seconds("systemd.restart_delay"),
            "CapabilityBoundingSet": "CAP_NET_ADMIN CAP_NET_RAW CAP_SYS_NICE",
            "NoNewPrivileges": "yes", "ProtectSystem": "strict",
            "LimitRTTIME": "1s", "Nice": -20, "OOMScoreAdjust": -500,
        },
        "Install": {"WantedBy": "multi-user.target"},
    })


def services(site: Site) -> tuple[Service, ...]:
    """Nothing waits for it, and it waits for nothing."""
    nodes = _nodes(site)
    ready = Gate(Answers(UNHEARD), _READY_S)
    return (Service(UNIT, nodes, (SETTINGS, _UNIT_FILE, SCRIPT), ready),) if nodes else ()


def probes(site: Site) -> tuple[Probe, ...]:
    """The peers that each does not count."""
    asked = {name: ReadFile(f"{WITNESS_NOTES}/unheard") for name in _nodes(site)}
    probe = Probe(UNHEARD, asked, lambda reply: tuple(noted(reply, "the witness does not run").split()))
    return (probe,) if asked else ()


def invariants(site: Site) -> tuple[Invariant, ...]:
    """Witnesses that do not hear each other harm nobody, and protect nobody: only this tells."""
    nodes = _nodes(site)
    return (Invariant(
        "the witnesses of the addresses hear each other", OnEvery(nodes, Fact(UNHEARD, wanted=())),
        f"systemctl status {UNIT}; where all run, let UDP port {PORT} pass between the controllers"),
    ) if nodes else ()


def _nodes(site: Site) -> tuple[str, ...]:
    return tuple(node.name for node in site.cluster.controllers if witnessed(site, node))
