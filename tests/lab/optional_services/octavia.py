"""Octavia through the openstack client. Each load balancer leads to the instance's SSH server."""

from __future__ import annotations

from lab.cloud import in_guest
from lab.controlplane import ControlPlane
from lab.optional_services.client import openstack, shown


def use(plane: ControlPlane, name: str) -> None:
    """Create a load balancer, and log in through it and through all earlier ones."""
    member = shown(plane, "port show test")["fixed_ips"][0]["ip_address"]
    port = shown(plane, f"loadbalancer create --name {name} --vip-subnet-id test --wait")["vip_port_id"]
    for command in (
        f"loadbalancer listener create --name {name} --protocol TCP --protocol-port 22 --wait {name}",
        f"loadbalancer pool create --name {name} --listener {name} --protocol TCP "
        "--lb-algorithm SOURCE_IP_PORT --wait",
        f"loadbalancer member create --subnet-id test --address {member} --protocol-port 22 --wait {name}",
        f"floating ip create --tag balanced --port {port} public",
    ):
        openstack(plane, command)
    addresses = [each["Floating IP Address"] for each in shown(plane, "floating ip list --tags balanced")]
    assert {in_guest(plane, address, "echo reached") for address in addresses} == {"reached"}
