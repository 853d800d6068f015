"""ocf:openstack:neutron-metadata-agent: proxies instances' requests to Nova's metadata service."""

from __future__ import annotations

from fournines.on_node.ocf import web
from fournines.on_node.ocf.agent import ERR_GENERIC, Failure
from fournines.on_node.ocf.network import PATIENCE_S, NetworkAgent, parameters
from fournines.on_node.ocf.settings_file import option
from fournines.on_node.ocf.unit import Process
from fournines.on_node.ocf.web import NoAnswer

SOCKET = "metadata_proxy"   # below state_path
# Neutron rejects a request with both headers as forged, without calling another service.
FORGED = {"X-Neutron-Network-ID": "monitor", "X-Neutron-Router-ID": "monitor"}
NOT_FOUND = 404


class NeutronMetadataAgent(NetworkAgent):
    """Its workers can be idle for days, and only the first process sends heartbeats. So that process must
    make progress, and a worker must respond."""

    name = "neutron-metadata-agent"
    short = "OpenStack Networking metadata agent (Neutron)"
    about = ("Runs the metadata agent through its systemd unit. The monitor checks that it rejects an "
             "invalid request on its socket, makes progress and is connected to the broker, and optionally "
             "that Neutron lists it as alive.")
    parameters = parameters("neutron-metadata-agent.service", "/etc/neutron/metadata_agent.ini")
    program = "neutron-metadata-agent"

    @property
    def socket(self) -> str:
        """The socket that the proxies in router and network namespaces connect to."""
        for path in self.configs:
            if given := option(path, "DEFAULT", "metadata_proxy_socket"):
                return given.replace("$state_path", self._state_path)
        return f"{self._state_path}/{SOCKET}"

    @property
    def _state_path(self) -> str:
        return option(self.value("config"), "DEFAULT", "state_path") or "/var/lib/neutron"

    def movements(self, processes: list[Process]) -> dict[str, int]:
        return super().movements(processes[:1])

    def check_health(self, running: dict[str, list[Process]]) -> None:
        super().check_health(running)
        try:
            answer = web.ask("http://metadata/", PATIENCE_S, headers=FORGED, through=self.socket)
        except NoAnswer as problem:
            raise Failure(ERR_GENERIC, f"{self.socket}: {problem}") from None
        if answer.status != NOT_FOUND:
            raise Failure(ERR_GENERIC, f"{self.socket}: answered {answer.status} to an invalid request")


AGENT = NeutronMetadataAgent()
