"""The nftables ruleset of a node, derived from the ports of all layers.

The policy is accept, and only the cluster's own ports are dropped, so SSH and other software stay reachable,
except from the tenants' external network. Of TCP, only the SYN is filtered. That needs no connection
tracking, leaves replies to a source port inside a filtered range alone, and lets a VIP's new holder reset the
connections of the previous one.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from ipaddress import IPv4Network, collapse_addresses

from fournines.blueprint.ports import LOOPBACK, Port, Source
from fournines.cluster.topology import COMPUTE, CONTROLLER, GATEWAY, STORAGE, Cluster, Node, Vip
from fournines.formats.document import notice
from fournines.layers.common.backends import EXTERNAL_BRIDGE
from fournines.layers.nftables.spec import EVERYONE, FirewallSpec

TABLE = "inet fournines"
_SSH_PORT = 22
_ROLES = {Source.CONTROLLERS: CONTROLLER, Source.COMPUTES: COMPUTE, Source.STORAGE: STORAGE,
          Source.GATEWAYS: GATEWAY}


def rulesets(cluster: Cluster, spec: FirewallSpec, ports: Sequence[Port]) -> dict[str, str]:
    """The input of ``nft --file`` by node name. Loading it replaces the table in one transaction."""
    accepted: dict[str, list[tuple[Port, str]]] = {node.name: [] for node in cluster.nodes}
    for port in ports:
        if port.at != LOOPBACK:
            rule = _accept(cluster, spec, port)
            for node in port.nodes:
                accepted[node.name].append((port, rule))
    return {node.name: _table(cluster, spec, node, accepted[node.name]) for node in cluster.nodes}


def admitted(cluster: Cluster, spec: FirewallSpec, port: Port) -> list[IPv4Network]:
    """The source addresses that may connect to ``port``."""
    network = port.at.network if isinstance(port.at, Vip) else port.at
    return list(collapse_addresses(IPv4Network(each) for source in port.sources
                                   for each in _addresses(cluster, spec, source, {network, "management"})))


def _addresses(cluster: Cluster, spec: FirewallSpec, source: Source, networks: set[str]) -> Iterable[object]:
    """A node's addresses in other networks are left out: a host in the public network could take one."""
    if source is Source.ANYONE:
        return ("0.0.0.0/0",)
    if source is Source.MANAGEMENT:
        return cluster.networks["management"].subnets
    if source is Source.OTHER_SITE:
        assert cluster.sites is not None
        other = cluster.sites.clusters[cluster.sites.other]
        return (*(node.addresses[name] for node in other.controllers
                  for name in ("management", other.specs.ceph.public_network)), other.service_vip.address)
    if source is not Source.NODES and source not in _ROLES:
        listed: tuple[str, ...] = getattr(spec, source.value)
        return listed
    nodes = cluster.nodes if source is Source.NODES else cluster.with_role(_ROLES[source])
    vips = cluster.vips.values() if source in (Source.NODES, Source.CONTROLLERS) else ()   # HAProxy's source
    return (*(node.addresses[name] for node in nodes for name in networks if name in node.addresses),
            *(vip.address for vip in vips if vip.network in networks))


def _accept(cluster: Cluster, spec: FirewallSpec, port: Port) -> str:
    """The rule that admits the port's sources, or an empty string if there are none."""
    sources = admitted(cluster, spec, port)
    if not sources:
        return ""
    words = ["meta l4proto vrrp" if port.protocol == "vrrp"
             else f"{port.protocol} dport {_range(port.number, port.last)}"]
    if isinstance(port.at, Vip):
        words.append(f"ip daddr {port.at.address}")
    if Source.ANYONE not in port.sources:
        words.append(f"ip saddr {_sources(sources)}")
    return f'{" ".join(words)} accept comment "{port.purpose}"'


def closed_address(cluster: Cluster, spec: FirewallSpec, node: Node) -> str:
    """The node's address in the tenants' external network. Empty if it has none, or that network is open."""
    is_open = EVERYONE in spec.external_clients
    return "" if is_open else str(node.addresses.get(cluster.specs.ovn.external_network, ""))


def _table(cluster: Cluster, spec: FirewallSpec, node: Node, accepted: Sequence[tuple[Port, str]]) -> str:
    ssh = _set(map(str, sorted({_SSH_PORT, node.reach.port or _SSH_PORT})))
    ports, external = [port for port, _ in accepted], closed_address(cluster, spec, node)
    chains = {
        "own_network": ("tcp dport @ssh return", *_on_own_network(cluster, node, ports), *_drops(ports)),
        "admit": tuple(dict.fromkeys(rule for _, rule in accepted if rule)),
        **({"external": tuple(_external(spec))} if external else {}),
        "input": (
            "type filter hook input priority filter; policy accept;",
            'iifname "lo" accept',
            'tcp flags & (syn | ack) != syn accept comment "only new connections are filtered"',
            *((f'iifname "{EXTERNAL_BRIDGE}" jump external', f"ip daddr {external} jump external")
              if external else ()),
            "tcp dport @ssh accept",
            'fib saddr . iif oif missing jump own_network comment "the source may be forged"',
            "jump admit",
            *_drops(ports),
            *((f"ip daddr {cluster.public_vip.address} meta l4proto {{ tcp, udp }} counter drop",)
              if cluster.vips and cluster.public_vip and node.has(CONTROLLER) else ()))}
    lines = [f"table {TABLE}", f"delete table {TABLE}", f"table {TABLE} {{",
             "    set ssh {", "        type inet_service", f"        elements = {ssh}", "    }"]
    for name, rules in chains.items():
        lines += (f"    chain {name} {{", *(f"        {rule}" for rule in rules), "    }")
    return notice() + "".join(f"{line}\n" for line in (*lines, "}"))


def _on_own_network(cluster: Cluster, node: Node, ports: Sequence[Port]) -> Iterator[str]:
    """Passes a port's packets if they arrive on the interface that has its address, whichever way the replies
    take. A port for anyone passes on every interface."""
    by_place: dict[str, list[Port]] = {}
    for port in ports:
        if isinstance(port.at, Vip):
            addresses = [port.at.address]
        else:
            addresses = [*(address for name, address in node.addresses.items() if name == port.at),
                         *(vip.address for vip in cluster.vips.values() if vip.network == port.at)]
        if addresses:
            on_interface = "" if Source.ANYONE in port.sources else " fib daddr . iif type local"
            by_place.setdefault(f"ip daddr {_set(map(str, addresses))}{on_interface}", []).append(port)
    return (f"{place} {match} return" for place, some in by_place.items() for match in _matches(some))


def _external(spec: FirewallSpec) -> Iterator[str]:
    """Without connection tracking, a reply over UDP is known only by its ports: it goes to Linux's range for
    clients, or comes from a name or time server."""
    if spec.external_clients:
        yield f"ip saddr {_sources(collapse_addresses(map(IPv4Network, spec.external_clients)))} return"
    yield from ("jump own_network", "jump admit", "meta l4proto tcp counter drop",
                "udp dport 0-1023 counter drop", "udp dport 1024-32767 udp sport != { 53, 123 } counter drop")


def _drops(ports: Sequence[Port]) -> Iterator[str]:
    """Ports are dropped at every address, IPv6 included, because some daemons bind the wildcard address."""
    return (f"{match} counter drop" for match in _matches(ports))


def _matches(ports: Sequence[Port]) -> Iterator[str]:
    """One expression for each protocol."""
    for protocol in ("tcp", "udp"):
        if ranges := _merged((port.number, port.last or port.number)
                             for port in ports if port.protocol == protocol):
            yield f"{protocol} dport {_set(_range(*each) for each in ranges)}"
    if any(port.protocol == "vrrp" for port in ports):
        yield "meta l4proto vrrp meta pkttype host"   # routers' multicast VRRP is not ours


def _merged(ranges: Iterable[tuple[int, int]]) -> list[tuple[int, int]]:
    """nftables refuses a set with overlapping ranges."""
    merged: list[tuple[int, int]] = []
    for first, last in sorted(ranges):
        if merged and first <= merged[-1][1]:
            merged[-1] = (merged[-1][0], max(last, merged[-1][1]))
        else:
            merged.append((first, last))
    return merged


def _range(first: int, last: int) -> str:
    return f"{first}-{last}" if last > first else str(first)


def _sources(networks: Iterable[IPv4Network]) -> str:
    return _set(str(each).removesuffix("/32") for each in networks)


def _set(elements: Iterable[str]) -> str:
    return f"{{ {', '.join(elements)} }}"
