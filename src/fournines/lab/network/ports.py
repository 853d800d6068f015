"""The switch ports that a node's interface names imply: ``bond0.10`` is VLAN 10 on a bond of two links."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field

UNTAGGED = 0
_VLAN = re.compile(r"(.+)\.([1-9][0-9]{0,3})")


@dataclass(frozen=True, slots=True)
class SwitchPort:
    """One interface or bond of a node, with the networks that it carries."""

    name: str
    networks: Mapping[int, str] = field(default_factory=dict)
    """By VLAN ID, or ``UNTAGGED``."""

    @property
    def bonded(self) -> bool:
        return self.name.startswith("bond")

    @property
    def members(self) -> tuple[str, ...]:
        """The names of its physical interfaces in the node."""
        return (f"{self.name}p1", f"{self.name}p2") if self.bonded else (self.name,)


def ports_of(interfaces: Mapping[str, str]) -> tuple[SwitchPort, ...]:
    """``interfaces`` has the interface name of each network."""
    found: dict[str, dict[int, str]] = {}
    for network, interface in interfaces.items():
        tagged = _VLAN.fullmatch(interface)
        name, vlan = (tagged[1], int(tagged[2])) if tagged else (interface, UNTAGGED)
        found.setdefault(name, {})[vlan] = network
    return tuple(SwitchPort(name, networks) for name, networks in found.items())


def has_bonds_or_vlans(interfaces: Mapping[str, str]) -> bool:
    """Whether the node needs a kernel that can create them."""
    return any(port.bonded or set(port.networks) != {UNTAGGED} for port in ports_of(interfaces))
