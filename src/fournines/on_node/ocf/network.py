"""NetworkAgent: what Neutron's L3, DHCP and metadata agents have in common."""

from __future__ import annotations

import os

from fournines.on_node.ocf import identity, web
from fournines.on_node.ocf.agent import (
    ERR_CONFIGURED,
    ERR_GENERIC,
    ERR_INSTALLED,
    Failure,
    Parameter,
    depth,
    note,
    run,
)
from fournines.on_node.ocf.identity import Refused
from fournines.on_node.ocf.reporting import SILENCE, ReportingAgent
from fournines.on_node.ocf.service import configuration, units
from fournines.on_node.ocf.settings_file import option
from fournines.on_node.ocf.unit import Process
from fournines.on_node.ocf.web import NoAnswer

NAMESPACES = "/run/netns"
PATIENCE_S = 10.0


def parameters(unit: str, plugin_config: str) -> tuple[Parameter, ...]:
    """The parameters of one agent."""
    return (configuration("/etc/neutron/neutron.conf"),
            Parameter("plugin_config", "string", plugin_config, "The agent's own configuration file",
                      "Read after config, as the agent itself does."),
            units(unit),
            Parameter("neutron_url", "string", "", "Neutron API for checking the agent's heartbeat",
                      "Such as http://192.168.42.103:9696; needs an account. The monitor fails if Neutron "
                      "lists the agent as dead, but not if Neutron does not respond."),
            *identity.PARAMETERS, SILENCE)


class NetworkAgent(ReportingAgent):
    """``namespaces`` are the prefixes of the agent's network namespaces. If they stayed after a failover,
    they would answer for addresses that the other node now uses."""

    namespaces: tuple[str, ...] = ()

    @property
    def configs(self) -> tuple[str, ...]:
        return (self.value("plugin_config"), self.value("config"))

    def validate(self) -> None:
        plugin_config = self.value("plugin_config")
        if not os.access(plugin_config, os.R_OK):
            raise Failure(ERR_INSTALLED, f"no configuration file {plugin_config} on this node")
        identity.validate(self)
        if self.value("neutron_url"):
            if not identity.desired(self):
                raise Failure(ERR_CONFIGURED, "neutron_url is given, but not os_username")
            try:
                web.split(self.value("neutron_url"))
            except ValueError as problem:
                raise Failure(ERR_CONFIGURED, f"neutron_url: {problem}") from None
        super().validate()

    def check_health(self, running: dict[str, list[Process]]) -> None:
        super().check_health(running)
        if self.value("neutron_url") and depth() > 0:
            self._heard_of()

    def _heard_of(self) -> None:
        """Raise ``Failure`` if Neutron reports that the agent's heartbeat is overdue."""
        import json

        host = option(self.value("config"), "DEFAULT", "host") or os.uname().nodename
        path = f"/v2.0/agents?binary={self.program}&host={host}&fields=alive"
        try:
            token = identity.issue(self, PATIENCE_S)
            answer = web.ask(f"{self.value('neutron_url').rstrip('/')}{path}", PATIENCE_S,
                             headers={"X-Auth-Token": token.secret})
            known = json.loads(answer.body)["agents"] if answer.status == 200 else []
            alive = [bool(agent["alive"]) for agent in known]
        except (NoAnswer, Refused, ValueError, KeyError, TypeError) as problem:
            note(f"Neutron does not report the state of {self.name} on {host}: {problem}")
            return
        if alive and not any(alive):
            raise Failure(ERR_GENERIC, f"Neutron has not heard from {self.program} on {host} in time")

    def clean(self) -> None:
        for name in namespaces(self.namespaces):
            if run("ip", "netns", "delete", name):
                raise Failure(ERR_GENERIC, f"cannot delete the network namespace {name}")


def namespaces(prefixes: tuple[str, ...]) -> list[str]:
    """The node's network namespaces that start with one of the prefixes."""
    try:
        return [name for name in sorted(os.listdir(NAMESPACES)) if name.startswith(prefixes)]
    except FileNotFoundError:
        return []
