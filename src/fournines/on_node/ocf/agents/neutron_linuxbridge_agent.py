"""ocf:openstack:neutron-linuxbridge-agent: the bridges and tunnels that the other agents plug into."""

from __future__ import annotations

from fournines.on_node.ocf.network import NetworkAgent, parameters


class NeutronLinuxbridgeAgent(NetworkAgent):
    """A stop leaves its bridges and tunnels in place, and they keep working."""

    name = "neutron-linuxbridge-agent"
    short = "OpenStack Networking L2 agent for Linux bridges (Neutron)"
    about = ("Runs the L2 agent through its systemd unit. The monitor checks that it makes progress and is "
             "connected to the broker, and optionally that Neutron lists it as alive. A stop leaves bridges "
             "and tunnels in place.")
    parameters = parameters("neutron-linuxbridge-agent.service",
                            "/etc/neutron/plugins/ml2/linuxbridge_agent.ini")
    program = "neutron-linuxbridge-agent"


AGENT = NeutronLinuxbridgeAgent()
