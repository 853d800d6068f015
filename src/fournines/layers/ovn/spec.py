"""The settings of the OVN layer in the cluster file."""

from __future__ import annotations

from dataclasses import dataclass
from ipaddress import IPv4Address
from typing import Literal

from fournines.cluster.notation import Wrong


@dataclass(frozen=True, slots=True)
class OvnSpec:
    """Tenant networks, routers and floating IPs with OVN.

    floating_range: the first and last address for floating IPs and routers, as FIRST-LAST, in the external
    network. external_network: the network that the gateways connect routers to. Open vSwitch takes over its
    interface on those nodes. tunnel_network: the network for Geneve tunnels between computes and gateways.
    datapath: kernel, or userspace for nodes without the openvswitch module, such as a lab's containers.
    mtu: the MTU of the tunnel and external networks.
    """

    floating_range: str
    external_network: str = "external"
    tunnel_network: str = "management"
    datapath: Literal["kernel", "userspace"] = "kernel"
    mtu: int = 1500

    def __post_init__(self) -> None:
        try:
            first, last = self.floating_ips
        except ValueError:
            raise Wrong(f'has floating_range "{self.floating_range}"',
                        "write two addresses, such as 203.0.113.100-203.0.113.200") from None
        if first > last:
            raise Wrong(f"has floating_range {self.floating_range}", "write the lower address first")
        if not 1400 <= self.mtu <= 9216:
            raise Wrong(f"has mtu {self.mtu}", "write a number from 1400 to 9216")

    @property
    def floating_ips(self) -> tuple[IPv4Address, IPv4Address]:
        """The first and the last address of ``floating_range``."""
        first, last = (IPv4Address(part.strip()) for part in self.floating_range.split("-"))
        return first, last

    @property
    def bridged_networks(self) -> tuple[str, ...]:
        """The networks whose interfaces become ports of Open vSwitch."""
        return (self.external_network, *((self.tunnel_network,) if self.datapath == "userspace" else ()))
