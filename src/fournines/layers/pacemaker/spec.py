"""The settings of the membership layer in the cluster file."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal, TypeAlias

from fournines.cluster.changes.impact import NEEDED, Harmless
from fournines.cluster.fencing_speed import WATCHDOG as WATCHDOG
from fournines.cluster.notation import FENCE_AGENT_PATTERN, HOST_PATTERN, Wrong, parse_duration

Scalar: TypeAlias = str | int | bool
LAB: Literal["lab"] = "lab"
SCRIPTED = ("password", "snmp_priv_passwd")   # parameters that agents can read from a command
_SECRET_WORDS = re.compile(r"passwd|password|community|secret|token", re.IGNORECASE)
_OURS = re.compile(r"pcmk_(host_|reboot_|off_|delay_).*|action|.*_script")
_OFF = ("0", "no", "off", "false")   # as the agents read a flag
_NAME = re.compile(r"[a-z][a-z0-9-]{0,39}")


def _is_secret(parameter: str) -> bool:
    return bool(re.fullmatch(r"[a-z][a-z0-9_-]*", parameter) and not _OURS.fullmatch(parameter)
                and (_SECRET_WORDS.search(parameter) or parameter.replace("-", "_") == "hexadecimal_kg"))


@dataclass(frozen=True, slots=True)
class FencingDevice:
    """A power switch that Pacemaker uses to fence a lost node.

    ``agent`` is a stock fence agent, such as ``fence_redfish``, ``fence_ipmilan`` or ``fence_apc``.
    ``parameters`` are the agent's parameters for all nodes. ``nodes`` names the nodes that the device can
    power off, each with its own parameters. The default is all nodes. ``secrets`` names entries of the secret
    store: ``{password: bmc}`` is read once from the environment variable FOURNINES_SECRET_FENCING_BMC. All
    devices of one ``level`` must succeed, such as both feeds of a power supply. If one fails, the next level
    is tried. ``acts_within`` is how long the device needs to power a node off, login included, such as
    ``5s``. The default is 10 s. The fencing delay and timeouts derive from it.

    With ``fence_watchdog``, a member that loses quorum resets itself through sbd, and the others wait for
    that. It must be the last level. Its only parameter is ``device``, by default /dev/watchdog."""

    agent: str
    level: int = 1
    parameters: Mapping[str, Scalar] = field(default_factory=dict)
    nodes: Mapping[str, Mapping[str, Scalar]] = field(default_factory=dict)
    secrets: Mapping[str, str] = field(default_factory=dict)
    acts_within: str = ""

    def __post_init__(self) -> None:
        if not re.fullmatch(FENCE_AGENT_PATTERN, self.agent):
            raise Wrong(f"has agent {self.agent}", "write the name of a fence agent, such as fence_redfish")
        if not 1 <= self.level <= 9:
            raise Wrong(f"has level {self.level}", "write 1 for the devices to try first, 2 for the next, up "
                                                   "to 9")
        for name in (*self.parameters, *(name for own in self.nodes.values() for name in own)):
            if _OURS.fullmatch(name):
                raise Wrong(f"has {name}, which Fournines sets itself", "remove it")
            if _SECRET_WORDS.search(name):
                raise Wrong(f"has {name} in clear text",
                            f"write secrets: {{{name.lower()}: bmc}} instead, a name in the secret store")
        if self.acts_within:
            self._check_duration()
        if self.agent == WATCHDOG:
            self._check_watchdog()
        for name, secret in self.secrets.items():
            if not _is_secret(name):
                raise Wrong(f"has secret {name}", "write the agent's parameter for a secret, such as "
                            "password, community, snmp_priv_passwd or hexadecimal_kg")
            if not _NAME.fullmatch(secret):
                raise Wrong(f"has secret {secret}", "write a name of lower-case letters, digits and hyphens")

    def parameters_of(self, node: str) -> dict[str, Scalar]:
        """What the agent gets for one node.

        Agents skip verification if ``ssl_insecure`` is present, whatever its value. So a false one becomes
        ``ssl_secure``; without either, some agents would not use TLS at all."""
        own: dict[str, Scalar] = {}
        for name, value in (*self.parameters.items(), *self.nodes.get(node, {}).items()):
            own["ssl_insecure" if name == "ssl-insecure" else name] = (
                value.rstrip("\r\n") if isinstance(value, str) else value)   # a YAML block ends with one
        if str(own.get("ssl_insecure")).lower() in _OFF:
            del own["ssl_insecure"]
            own["ssl_secure"] = True
        return own

    def _check_duration(self) -> None:
        try:
            seconds = parse_duration(self.acts_within)
        except Wrong as wrong:
            raise Wrong(f"has acts_within, which {wrong.what}", wrong.instead) from None
        if not 1 <= seconds <= 60:
            raise Wrong(f"has acts_within {self.acts_within}", "write 1s to 60s")

    def _check_watchdog(self) -> None:
        if self.nodes or self.secrets or self.acts_within or set(self.parameters) - {"device"}:
            raise Wrong("has settings that fence_watchdog does not take",
                        "write {agent: fence_watchdog, level: 2}, and optionally parameters: {device: "
                        "/dev/watchdog}")
        device = self.parameters.get("device", "/dev/watchdog")
        if not re.fullmatch(r"/dev/[\w/-]+", str(device)):
            raise Wrong(f"has watchdog {device}", "write the path of a device, such as /dev/watchdog")


@dataclass(frozen=True, slots=True)
class MembershipSpec:
    """Corosync and Pacemaker, for resources that must run on exactly one node.

    ``fencing`` lists the devices that power a lost node off before its resources start elsewhere. It is
    required. ``lab`` selects the lab's BMC.

    ``arbitrator`` is the address of an external corosync-qnetd, which breaks a tie between the members. To
    deploy your own, add a node with ``arbitrator: true``.

    ``fencing_ca`` is a PEM file, relative to the cluster file, with the certificates that ``fence_redfish``
    trusts instead of the system's: the CA of the BMCs, or each BMC's self-signed certificate."""

    CHANGES = NEEDED

    fencing: Harmless[tuple[FencingDevice, ...] | Literal["lab"]] = ()
    arbitrator: Harmless[str] = ""
    fencing_ca: Harmless[str] = ""

    def __post_init__(self) -> None:
        if self.fencing_ca:
            self._check_ca()
        if self.arbitrator and not re.fullmatch(HOST_PATTERN, self.arbitrator):
            raise Wrong(f"has arbitrator {self.arbitrator}", "write the host name or IPv4 address of a "
                        "corosync-qnetd, or add a node with arbitrator: true")

    def _check_ca(self) -> None:
        listed = () if isinstance(self.fencing, str) else self.fencing
        redfish = [each for each in listed if each.agent == "fence_redfish"]
        if not redfish:
            raise Wrong("has fencing_ca, but lists no fence_redfish device",
                        "remove it; other agents use the system's certificates, in /etc/ssl/certs")
        if any("ssl_insecure" in each.parameters_of(node) for each in redfish for node in each.nodes or [""]):
            raise Wrong("has fencing_ca, but ssl_insecure turns verification off", "remove ssl_insecure")
