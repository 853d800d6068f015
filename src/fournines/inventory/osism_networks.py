"""The addresses that OSISM's role osism.commons.network gives to the hosts' interfaces."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from ipaddress import IPv4Interface

from fournines.cluster.topology import CONTROLLER, PUBLIC
from fournines.inventory.deployment import Deployment, ipv4
from fournines.inventory.variables import Variables

_NETPLAN = ("network_ethernets", "network_bonds", "network_vlans", "network_bridges", "network_dummy_devices")
_INTERFACES = {"management": ("api_interface", "kolla_internal_vip_address"),
               PUBLIC: ("kolla_external_vip_interface", "kolla_external_vip_address"),
               "tunnel": ("tunnel_interface", "")}
"""For each network, the variables that name its interface and its VIP."""


def add_addresses(deployment: Deployment, scopes: Mapping[str, Variables]) -> None:
    """Take each host's addresses, and the networks from the first host that is in them."""
    for host in sorted(deployment.hosts, key=lambda host: CONTROLLER not in host.roles):
        scope = scopes[host.name]
        configured, peek = list(_configured(scope.peek())), scope.peek()
        for name, (interface, vip_variable) in _INTERFACES.items():
            device = peek.text(interface) or peek.text("network_interface")
            vip = ipv4(peek.text(vip_variable))
            found = [(variable, address) for variable, each, address in configured if each == device]
            if not (device and found) or (name == PUBLIC and not vip) or (
                    name == "tunnel" and device == peek.text("api_interface")):
                continue
            variable, address = next((each for each in found if vip and vip in each[1].network), found[0])
            scope.use(variable)
            if name == "management":
                host.address = str(address.ip)
            else:
                host.addresses[name] = address.ip
            if address.network.num_addresses > 2 and (vip is None or vip in address.network):
                deployment.networks.setdefault(name, address.network)
        storage = deployment.networks.get("storage")
        for variable, _, address in configured:
            if storage and address.ip in storage:
                scope.use(variable)
                host.addresses.setdefault("storage", address.ip)


def _configured(scope: Variables) -> Iterator[tuple[str, str, IPv4Interface]]:
    """Each static IPv4 address, after its variable and its interface."""
    for variable, device, text in _written(scope):
        with suppress(ValueError):
            yield variable, scope.expand(device) or "", IPv4Interface(text)


def _written(scope: Variables) -> Iterator[tuple[str, object, str | None]]:
    """In the style of /etc/network/interfaces, and in that of netplan."""
    listed = scope.value(scope.raw("network_interfaces"))
    for each in listed if isinstance(listed, list) else ():
        if isinstance(each, dict):
            parts = (scope.expand(each.get(key)) for key in ("address", "netmask"))
            yield "network_interfaces", each.get("device"), "/".join(filter(None, parts))
    for variable in _NETPLAN:
        devices = scope.value(scope.raw(variable))
        for device, settings in devices.items() if isinstance(devices, dict) else ():
            addresses = settings.get("addresses") if isinstance(settings, dict) else None
            for address in addresses if isinstance(addresses, list) else ():
                yield variable, device, scope.expand(address)
