"""ports.md: every port of the examples' layers, who may reach it, and what protects it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import markdown
from example import ROOT
from markdown import code, table

from fournines.blueprint.ports import LOOPBACK, Port, Source
from fournines.cluster import file
from fournines.cluster.timers import derive
from fournines.cluster.tls.settings import Stage, Tls
from fournines.cluster.topology import CONTROLLER, ROLES, Cluster, Network, Node, Vip
from fournines.engine.compile import chosen, exchange
from fournines.layers import LAYERS, SPECS
from fournines.layers.backup.spec import BackupSpec

# A layer is described as the first of these has it, membership with an arbitrator. Together they have every
# layer.
_EXAMPLES = ("everything", "three-controllers", "two-node-arbitrator", "three-node-active-passive-zed")
_LISTS = (Source.BACKEND_CLIENTS, Source.API_CLIENTS, Source.METRICS_CLIENTS)


def page() -> str:
    """One table for each layer."""
    rows: dict[str, list[tuple[str, ...]]] = {}
    for cluster in map(_cluster, _EXAMPLES):
        requests = exchange(cluster, derive(cluster), LAYERS)
        for layer in chosen(cluster, LAYERS):
            if layer.ports and layer.name not in rows and (layer.name != "membership" or cluster.arbitrators):
                rows[layer.name] = [_row(port) for port in layer.ports(cluster, requests)]
    columns = ("port", "purpose", "on", "address", "who may connect", "authentication", "encryption")
    return markdown.page(
        "Ports",
        "Every port that the layers listen on. The [firewall](../layers/firewall.md) layer enforces "
        "*who may connect*; without it, any host with a route may. A node can always reach its own ports.",
        "*Authentication* and *encryption* describe a cluster with TLS. Without it there are no client "
        "certificates and no TLS, except where noted, and the ports that only TLS uses do not exist.",
        "* Without a `replication` network, that address is the management one.\n"
        "* Without a separate public VIP, the internal VIP has the public endpoints, open to anyone.\n"
        "* An active-passive service listens on its VIP only, and has no ports for its peers.\n"
        "* The ports of DRBD and the network of the tunnels are settings. These are the examples' values.\n"
        "* SSH, which Fournines uses to reach the nodes, is never filtered at a node's addresses.",
        *(text for layer in LAYERS if layer.name in rows
          for text in (f"## {layer.name}", table(columns, rows[layer.name]))))


def _cluster(example: str) -> Cluster:
    """The example with everything that adds a port, and with one role for each node."""
    cluster = file.load(ROOT / "examples" / f"{example}.yaml", SPECS)
    first = cluster.nodes[0]
    layers = {name: replace(settings, metrics=True)  # type: ignore[type-var]
              if hasattr(settings, "metrics") else settings for name, settings in cluster.layers.items()}
    if "compute" not in layers:
        return replace(cluster, layers=layers)
    nodes = (*(replace(node, roles=node.roles[:1]) for node in cluster.nodes),
             *(replace(first, name=f"{role}{number}", roles=(role,))
               for role in ("storage", "gateway") for number in range(3)))
    layers["backup"] = BackupSpec(copy_to=tuple(node.name for node in nodes if not node.has(CONTROLLER)))
    replication = Network("replication", cluster.networks["management"].cidr)
    return replace(cluster, layers=layers, nodes=nodes, tls=Tls(Stage.REQUIRE, Stage.REQUIRE),
                   networks={**cluster.networks, replication.name: replication})


def _row(port: Port) -> tuple[str, ...]:
    numbers = f"{port.number} to {port.last}" if port.last else str(port.number)
    number = {"tcp": numbers, "udp": f"{numbers} (UDP)", "vrrp": "IP protocol 112"}[port.protocol]
    address = f"VIP {port.at.name}" if isinstance(port.at, Vip) else port.at
    sources = ", ".join(code(each) if each in _LISTS else each for each in port.sources)
    return (number, port.purpose, ", ".join(_roles(port.nodes)),
            "loopback" if address == LOOPBACK else address, sources or "the node itself",
            port.authentication, port.encryption)


def _roles(nodes: tuple[Node, ...]) -> Iterator[str]:
    yield from (role for role in ROLES if any(node.has(role) for node in nodes))
    if any(node.arbitrator for node in nodes):
        yield "arbitrator"
