"""The settings of the firewall layer in the cluster file."""

from __future__ import annotations

from dataclasses import dataclass, fields
from ipaddress import IPv4Network
from typing import Annotated

from fournines.cluster.changes.impact import REMOVED, SHRINKS, disruptive
from fournines.cluster.defaults import Default, has_layer
from fournines.cluster.notation import Wrong, shown

_CLOSED = disruptive("that client can open no more connections", case=SHRINKS)
EVERYONE = "0.0.0.0/0"
_OPEN = disruptive("the table is deleted, so any host can connect to the back ends' ports", case=REMOVED)


@dataclass(frozen=True, slots=True)
class FirewallSpec:
    """An nftables table that admits to each of the cluster's ports only the nodes that need it. It filters
    SSH and other software's ports only towards the tenants' external network.

    Each setting is a list of further addresses or networks, such as 192.168.42.9 or 10.1.0.0/24.
    backend_clients: may use SQL, AMQP, memcached, etcd and Ceph. Drills need the host that runs them here.
    api_clients: may use the internal API endpoints, as the management network always may.
    metrics_clients: may query the layer monitoring's Prometheus, and read the metrics of HAProxy and
    RabbitMQ.
    external_clients: may connect to a node through the tenants' external network. 0.0.0.0/0 is everyone."""

    CHANGES = _OPEN
    DEFAULTS = (Default(("layers", "firewall"), lambda data: {},
                        "hosts that are not listed as clients can no longer connect to the back ends"),
                Default(("layers", "firewall", "external_clients"),
                        lambda data: [] if has_layer(data, "firewall", "ovn") else None,
                        "nothing, not even SSH, can connect to a node through the tenants' external network",
                        former=[EVERYONE]))

    backend_clients: Annotated[tuple[str, ...], _CLOSED] = ()
    api_clients: Annotated[tuple[str, ...], _CLOSED] = ()
    metrics_clients: Annotated[tuple[str, ...], _CLOSED] = ()
    external_clients: Annotated[tuple[str, ...], _CLOSED] = ()

    def __post_init__(self) -> None:
        for setting in fields(self):
            for entry in getattr(self, setting.name):
                _check(setting.name, entry)


def _check(setting: str, entry: str) -> None:
    try:
        network = IPv4Network(entry, strict=False)
    except ValueError:
        raise Wrong(f"has {shown(entry)} under {setting}",
                    "write an IPv4 address or network, such as 192.168.42.9 or 10.1.0.0/24") from None
    address = entry.partition("/")[0]
    if address != str(network.network_address):
        raise Wrong(f"has {entry} under {setting}, which is not the network's canonical address",
                    f"write {network} for the network, or {address} for one host")
