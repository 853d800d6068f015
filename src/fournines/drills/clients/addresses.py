"""Finds the address at which the drill's host reaches an instance."""

from __future__ import annotations

from ipaddress import ip_address

import httpx

from fournines.drills.clients.jobs.resources import FLOATING_IPS, PORTS
from fournines.drills.clients.openstack import ApiError, Resource, Session


async def address_of(api: Session, server_id: str, name: str, network: Resource | None) -> str:
    """Its fixed address on ``network``. Without one, its floating IP or its address on a provider network.

    A project's own network counts only if it is named: on this host, its addresses may be other machines'.
    """
    ports = await api.find(PORTS, device_id=server_id)
    if network is not None:
        for port in ports:
            if port["network_id"] == network["id"] and (address := _fixed_address(port)):
                return address
        raise ApiError(f"the server {name} has no IPv4 address on the network {network['name']}")
    for port in ports:
        if address := await _floating_address(api, port):
            return address
    for port in ports:
        if (address := _fixed_address(port)) and await _is_provider_network(api, port["network_id"]):
            return address
    raise ApiError(f"the server {name} has no floating IP, and no IPv4 address on a shared or external "
                   "network: add one, or give drill observe the --network on which this host reaches it")


def _fixed_address(port: Resource) -> str:
    for fixed in port["fixed_ips"]:
        if ip_address(fixed["ip_address"]).version == 4:
            return str(fixed["ip_address"])
    return ""


async def _floating_address(api: Session, port: Resource) -> str:
    try:
        found = await api.find(FLOATING_IPS, port_id=port["id"])
    except ApiError as problem:
        if problem.status != httpx.codes.NOT_FOUND:   # that is a Neutron without routers
            raise
        return ""
    return str(found[0]["floating_ip_address"]) if found else ""


async def _is_provider_network(api: Session, network_id: str) -> bool:
    """As far as a member can tell: only administrators see the ``provider:`` attributes."""
    network = (await api.get("network", f"/networks/{network_id}"))["network"]
    return bool(network.get("shared") or network.get("router:external"))
