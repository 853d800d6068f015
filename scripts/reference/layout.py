"""layout-on-nodes.md: the files, units and ports on the example's nodes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

import markdown
from example import Example
from markdown import code, table

from fournines.blueprint.contribution import Contribution
from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.layers.api import agent_check
from fournines.layers.cache import artifacts as cache
from fournines.layers.database import artifacts as database
from fournines.layers.images import artifacts as images
from fournines.layers.loadbalancer import alive, witness
from fournines.layers.loadbalancer import haproxy_config as haproxy
from fournines.layers.messaging import artifacts as messaging

_SST_PORT, _GLUSTERD_PORT, _NTP_PORT, _SSH_PORT = 4444, 24007, 123, 22   # package defaults


def page(example: Example) -> str:
    """Files and units by layer, then stamp files, then ports."""
    return markdown.page(
        "Layout on nodes",
        "What Fournines installs on the nodes of a cluster like `examples/three-controllers.yaml`. "
        "`fournines render FILE --out DIR` writes the files locally. If you edit one on a node, `fournines "
        "plan` shows the change and `fournines apply` reverts it.",
        *(text for layer, part in example.parts.items() for text in _layer(example, layer, part)),
        "## Stamp files",
        "Each records the files with which its unit last started, so that `plan` detects a pending restart.",
        table(("path", "mode", "owner"), _stamps(example)),
        "## Ports",
        "These are on every controller, and TCP unless marked. Without a replication network, *replication* "
        "is the management address. Every HAProxy binds the VIP, but only the VIP holder's gets traffic. "
        "Keepalived sends unicast VRRP (IP protocol 112) on the VIP's network.",
        table(("address", "port", "listener", "clients"), _ports(example)))


def _layer(example: Example, layer: str, part: Contribution) -> Iterator[str]:
    yield f"## {layer}"
    names = sorted({name for group in part.packages.values() for name in group})
    yield f"Packages: {', '.join(map(code, names))}." if names else ""
    yield table(("path", "mode", "owner", "where"), _paths(example, part))
    yield table(("unit", "when its files change", "where"), (
        (code(service.unit), f"{service.on_change.value}, one node at a time", _where(example, service.nodes))
        for service in part.services))


def _paths(example: Example, part: Contribution) -> Iterator[tuple[str, ...]]:
    """One row per path. The content may differ between nodes."""
    directories: dict[str, NodeDirectory] = {item.path: item for group in part.directories.values()
                                             for item in group}
    for path, item in sorted(directories.items()):
        nodes = [node for node, group in part.directories.items() if item in group]
        yield code(f"{path}/"), *_rights(item), _where(example, nodes)
    files: dict[str, dict[str, NodeFile]] = {}
    for node, group in part.files.items():
        for file in group:
            files.setdefault(file.path, {})[node] = file
    for path, by_node in sorted(files.items()):
        yield code(path), *_rights(next(iter(by_node.values()))), _content(example, by_node)


def _rights(item: NodeFile | NodeDirectory) -> tuple[str, str]:
    return f"{item.mode:04o}", f"{item.owner}:{item.group}"


def _content(example: Example, by_node: Mapping[str, NodeFile]) -> str:
    one = len({item.content for item in by_node.values()}) == 1
    secret = any(item.secret for item in by_node.values())
    words = (_where(example, list(by_node)), "identical" if one else "per node", *["secret"] * secret)
    return ", ".join(words)


def _where(example: Example, nodes: Sequence[str]) -> str:
    return "every node" if set(nodes) == {node.name for node in example.cluster.nodes} else ", ".join(nodes)


def _stamps(example: Example) -> list[tuple[str, ...]]:
    stamps = {item.path: item for by_node in example.blueprint.stamps.values() for item in by_node.values()}
    return [(code(path), *_rights(item)) for path, item in sorted(stamps.items())]


def _ports(example: Example) -> Iterator[tuple[str, str, str, str]]:
    listeners = example.site.exchange.listeners
    for listener in listeners:
        yield f"VIP {listener.vip}", str(listener.port), "HAProxy", f"clients of {listener.name}"
    for listener in listeners:
        clients = "HAProxy, and services on every controller" if listener.kind == "messaging" else "HAProxy"
        yield "management", str(listener.port), f"{listener.name}, each member", clients
    low, high = images.PORTS
    own = (
        ("management", database.HEALTH_PORT, "Galera health endpoint", "HAProxy, starting members"),
        ("management", agent_check.PORT, "synthetic API checks", "HAProxy's agent-check"),
        ("management", alive.REACH_PORT, "HAProxy", "the other HAProxies (reachability checks)"),
        ("management", cache.PORT, "memcached", "services on every controller"),
        ("replication", database.GROUP_PORT, "Galera", "group communication"),
        ("replication", database.IST_PORT, "Galera", "incremental state transfer (IST)"),
        ("replication", _SST_PORT, "mariabackup", "state snapshot transfer (SST)"),
        ("replication", messaging.EPMD_PORT, "epmd", "the other brokers"),
        ("replication", messaging.DISTRIBUTION_PORT, "RabbitMQ", "the other brokers"),
        ("replication", haproxy.PEERS_PORT, "HAProxy", "its peers (the choice of writer)"),
        ("replication", _GLUSTERD_PORT, "glusterd", "the other bricks, FUSE clients"),
        ("replication", f"{low} to {high}", "Gluster", "the other bricks, FUSE clients"),
        ("127.0.0.1", alive.ALIVE_PORT, "HAProxy", "Keepalived's check"),
        ("management", f"{_NTP_PORT} (UDP)", "chrony", "the other nodes"),
        ("management, replication", f"{witness.PORT} (UDP)", "VRRP quorum daemon", "its peers"),
        ("SSH address", _SSH_PORT, "sshd", "Fournines"),
    )
    for address, port, server, clients in own:
        yield address, str(port), server, clients
