"""ocf:openstack:neutron-agent-dhcp: DHCP for instances."""

from __future__ import annotations

from fournines.on_node.ocf.network import NetworkAgent, parameters


class NeutronAgentDhcp(NetworkAgent):
    """It makes a namespace for each network."""

    name = "neutron-agent-dhcp"
    short = "OpenStack Networking DHCP agent (Neutron)"
    about = ("Runs the DHCP agent through its systemd unit. The monitor checks that it makes progress and "
             "is connected to the broker, and optionally that Neutron lists it as alive. A stop removes the "
             "DHCP namespaces.")
    parameters = parameters("neutron-dhcp-agent.service", "/etc/neutron/dhcp_agent.ini")
    program = "neutron-dhcp-agent"
    namespaces = ("qdhcp-",)


AGENT = NeutronAgentDhcp()
