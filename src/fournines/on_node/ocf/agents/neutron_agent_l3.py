"""ocf:openstack:neutron-agent-l3: routers and floating IPs."""

from __future__ import annotations

from fournines.on_node.ocf.network import NetworkAgent, parameters


class NeutronAgentL3(NetworkAgent):
    """It makes a namespace for each router."""

    name = "neutron-agent-l3"
    short = "OpenStack Networking L3 agent (Neutron)"
    about = ("Runs the L3 agent through its systemd unit. The monitor checks that it makes progress and is "
             "connected to the broker, and optionally that Neutron lists it as alive. A stop removes the "
             "router namespaces.")
    parameters = parameters("neutron-l3-agent.service", "/etc/neutron/l3_agent.ini")
    program = "neutron-l3-agent"
    namespaces = ("qrouter-", "snat-", "fip-")


AGENT = NeutronAgentL3()
