"""ocf:openstack:neutron-server: Neutron's API and RPC server."""

from __future__ import annotations

from fournines.on_node.ocf import identity
from fournines.on_node.ocf.api import PATIENCE, ApiAgent, address
from fournines.on_node.ocf.reporting import SILENCE, ReportingAgent
from fournines.on_node.ocf.service import configuration, units
from fournines.on_node.ocf.unit import Process


class NeutronServer(ApiAgent, ReportingAgent):
    """Debian runs the API under uWSGI and the RPC server as a unit of its own; the service is both."""

    name = "neutron-server"
    short = "OpenStack Networking server (Neutron)"
    about = ("Runs Neutron's API and RPC server through their systemd units. The monitor requests the API "
             "versions and, with an account, a list of networks. It also checks that the RPC server makes "
             "progress and is connected to the broker.")
    parameters = (configuration("/etc/neutron/neutron.conf"),
                  units("neutron-api.service neutron-rpc-server.service"),
                  address("Default: the configured bind_host and bind_port."),
                  *identity.PARAMETERS, PATIENCE, SILENCE)
    port = 9696
    bind = ("bind_host", "bind_port")
    synthetic_path = "/v2.0/networks?limit=1&fields=id"

    def check_health(self, running: dict[str, list[Process]]) -> None:
        ApiAgent.check_health(self, running)
        ReportingAgent.check_health(self, _rpc(running))

    def serving(self, running: dict[str, list[Process]]) -> bool:
        return ReportingAgent.serving(self, _rpc(running))


def _rpc(running: dict[str, list[Process]]) -> dict[str, list[Process]]:
    """The processes of the RPC server: those of the last unit."""
    return dict(list(running.items())[-1:])


AGENT = NeutronServer()
