"""Rules about the firewall layer: a cluster without it, and client lists that are unused or too wide."""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import IPv4Network

from fournines.cluster.document import Problem
from fournines.cluster.risks import unless_accepted
from fournines.cluster.topology import Cluster

_BACKENDS = {"database": "SQL", "messaging": "AMQP", "cache": "memcached", "etcd": "etcd"}
_SHORTEST_PREFIX = 8   # 10.0.0.0/8 is the largest private network


def firewall_errors(cluster: Cluster) -> Iterator[Problem]:
    """A list of clients for ports that the cluster does not have, or does not close."""
    layers = cluster.layers
    unused = {
        "backend_clients": "" if layers.keys() & {*_BACKENDS, "ceph"} else "the cluster has no back end",
        "api_clients": "the cluster has no APIs" if "api" not in layers
        else "" if cluster.vips and cluster.public_vip else "the APIs have one VIP, which anyone may reach",
        "metrics_clients": "" if cluster.specs.loadbalancer.metrics or cluster.specs.messaging.metrics
        or "monitoring" in layers else "neither loadbalancer nor messaging has metrics: true",
    }
    clients = _client_lists(cluster)
    for name, reason in unused.items():
        if reason and clients[name]:
            yield Problem(("layers", "firewall", name), f"{name} of layer firewall has no effect, because "
                          f"{reason}", f"remove {name}", at_key=True)


def _client_lists(cluster: Cluster) -> dict[str, tuple[str, ...]]:
    firewall = cluster.specs.firewall
    return {"backend_clients": firewall.backend_clients, "api_clients": firewall.api_clients,
            "metrics_clients": firewall.metrics_clients}


def firewall_refusals(cluster: Cluster) -> Iterator[Problem]:
    """Ports that are open to too many, and servers whose only protection is the firewall."""
    exposed = [name for layer, name in _BACKENDS.items() if layer in cluster.layers]
    accepted = cluster.accepted_risks
    for problem in _wide_client_lists(cluster, [*exposed, *(["Ceph"] if "ceph" in cluster.layers else [])]):
        yield from unless_accepted("wide-clients", accepted, problem)
    if ("layers", "firewall") not in cluster.choices.off:
        return
    if "swift" in cluster.layers:
        yield from unless_accepted("open-swift", accepted, Problem(
            ("layers", "swift"), "any host that reaches the management network can read and change every "
            "object, because Swift's storage servers have no authentication", "write firewall: {}"))
    if "spice" in cluster.specs.compute.consoles:
        yield from unless_accepted("open-spice", accepted, Problem(
            ("layers", "compute", "consoles"), "SPICE has no authentication on the computes, so any host in "
            "the management network can open an instance's console", "write firewall: {}"))


def _wide_client_lists(cluster: Cluster, backends: list[str]) -> Iterator[Problem]:
    """Entries that admit the Internet, or the tenants' instances."""
    external = cluster.networks.get(cluster.specs.ovn.external_network)
    for name, ports in (("backend_clients", ", ".join(backends)), ("api_clients", "the internal APIs"),
                        ("metrics_clients", "the metrics")):
        for index, entry in enumerate(_client_lists(cluster)[name]):
            network = IPv4Network(entry)
            if network.prefixlen < _SHORTEST_PREFIX:
                clients = "a large part of the Internet" if network.prefixlen else "every address"
            elif external and network.supernet_of(external.cidr):
                clients = f"network {external.name}, which has the tenants' floating IPs"
            else:
                continue
            yield Problem(("layers", "firewall", name, index), f"{entry} opens {ports} to {clients}",
                          "list only the hosts or networks that need access")
