"""The settings of the network layer in the cluster file."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Annotated, Literal

from fournines.cluster.changes.impact import NEEDED, ONCE_SET, Harmless, disruptive
from fournines.cluster.notation import Wrong

_HOST = disruptive("routers and DHCP servers stop until Neutron has moved them to the new agents")
_EXTERNAL = disruptive("floating IPs stop until the new interface works", case=ONCE_SET)


@dataclass(frozen=True, slots=True)
class NetworkSpec:
    """Neutron's network controller: the L2, L3, DHCP and metadata agents, on one node at a time.

    pattern: active-passive, which is the only one.
    host: the host name that they report to Neutron, whichever node they run on.
    external_interface: every node's interface to the external network. Without it there are only tenant
    networks."""

    CHANGES = NEEDED

    pattern: Harmless[Literal["active-passive"]] = "active-passive"
    host: Annotated[str, _HOST] = "network-controller"
    external_interface: Annotated[str, _EXTERNAL] = ""

    def __post_init__(self) -> None:
        if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9.-]*", self.host):
            raise Wrong(f'has host "{self.host}"', "write a name such as network-controller")
        if self.external_interface and not re.fullmatch(r"[^\s/:]{1,15}", self.external_interface):
            raise Wrong(f'has external_interface "{self.external_interface}"',
                        "write the name of a network interface, such as eth2")
