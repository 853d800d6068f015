"""An injection or an undo on one node, with all its parameters, as data that can be stored."""

from __future__ import annotations

import contextlib
from dataclasses import dataclass, replace
from ipaddress import IPv4Address

from fournines.cluster.topology import Cluster
from fournines.drills.model.drill import Act, Direction, Fault
from fournines.errors import Refused
from fournines.layers.glusterfs.spec import ImagesSpec
from fournines.layers.pacemaker.fencing import SECRETS, devices, secrets
from fournines.layers.pacemaker.spec import MembershipSpec
from fournines.layers.rabbitmq.artifacts import query_address

_WORDS = {Act.BLACKHOLE: "blackhole", Act.HURRY: "remove delay", Act.UNREACH: "block route to",
          Act.REACH: "restore route to", Act.FALSIFY: "set wrong passwords in",
          Act.RECTIFY: "restore passwords in"}


@dataclass(frozen=True, slots=True)
class Intervention:
    """One act on one node. Fields without a description are those of the ``Fault``."""

    act: Act
    target: str
    unit: str = ""
    networks: tuple[str, ...] = ()
    peers: tuple[str, ...] = ()
    """The addresses whose packets are dropped."""
    direction: Direction | None = None
    timer: str = ""
    """The transient unit that performs this undo if the runner does not. Empty for none."""
    amount: int = 0
    setting: str = ""
    addresses: tuple[str, ...] = ()
    """The target's addresses on the affected networks, or those of the fence devices."""
    program: str = ""

    def __str__(self) -> str:
        """``hang mariadb.service``, ``cut management``, ``power off``."""
        return " ".join((_WORDS.get(self.act, self.act.value.replace("_", " ")), *self._object()))

    def _object(self) -> tuple[str, ...]:
        if self.act in (Act.UNREACH, Act.REACH):
            return self.addresses
        if self.program and self.act in (Act.KILL, Act.HANG):
            return (f"{self.program} of {self.unit}",)
        if self.unit:
            return (f"{self.unit}{f' ({self.setting})' if self.setting else ''}",)
        if self.amount and self.addresses:
            return (f"(by {self.amount} ms, packets from {', '.join(self.addresses)})",)
        if self.direction is not None and self.amount:
            return (f"({self.amount} % of the packets to and from {', '.join(self.peers)})",)
        if self.act in (Act.THROTTLE, Act.UNTHROTTLE):
            return (f"(to {self.amount} % of one CPU)",) if self.act is Act.THROTTLE else ()
        if self.setting or self.amount:
            return (self.setting or f"(by {self.amount} s)",)
        if self.direction is not None:
            which = "from" if self.direction is Direction.HEARD else "to and from"
            return (f"(packets {which} {', '.join(self.peers)})",)
        return (" and ".join(self.networks),) if self.networks else ()


def injection(fault: Fault, cluster: Cluster, target: str) -> Intervention:
    """The fault on this node. Raises ``Refused`` if the cluster lacks what it affects."""
    missing = [name for name in fault.networks if name not in cluster.networks]
    if missing:
        raise Refused(f"the cluster has no network {' and '.join(missing)}, which this drill needs",
                      hint=f"it has: {', '.join(cluster.networks)}")
    addresses = cluster.node(target).addresses
    networks = tuple(name for name in (fault.networks or tuple(cluster.networks)) if name in addresses)
    if fault.inject is Act.CUT:
        return Intervention(fault.inject, target, networks=networks)
    if fault.inject in (Act.DELAY, Act.BLACKHOLE):
        return Intervention(fault.inject, target, amount=fault.amount, setting=fault.setting,
                            addresses=tuple(str(addresses[name]) for name in networks))
    if fault.inject in (Act.DROP, Act.LOSE):
        others = [node for node in cluster.controllers if node.name != target]
        peers = tuple(str(node.addresses[name]) for name in networks for node in others[:fault.peers or None]
                      if name in node.addresses)
        return Intervention(fault.inject, target, peers=peers, direction=fault.direction,
                            amount=fault.amount)
    if fault.inject is Act.UNREACH:
        return Intervention(fault.inject, target, addresses=fencing_addresses(cluster))
    if fault.inject is Act.FALSIFY:
        if not (cluster.spec(MembershipSpec) and secrets(cluster)):
            raise Refused("the cluster has no fencing device with a password, which this drill needs")
        return Intervention(fault.inject, target, setting=SECRETS)
    if fault.inject is Act.RAISE_ALARM:
        return Intervention(fault.inject, target, fault.unit,
                            addresses=(query_address(cluster, cluster.node(target)),))
    setting = fault.setting.replace("{vip}", str(cluster.service_vip.address))
    setting = setting.replace("{brick}", (cluster.spec(ImagesSpec) or ImagesSpec()).brick)
    return Intervention(fault.inject, target, fault.unit, amount=fault.amount, setting=setting,
                        program=fault.program)


def fencing_addresses(cluster: Cluster) -> tuple[str, ...]:
    """The addresses of the cluster's fence devices. Raises ``Refused`` if none has one."""
    parameters = [device.parameters for device in devices(cluster)] if cluster.spec(MembershipSpec) else []
    found = {value for each in parameters for name in ("ip", "ipaddr") if (value := each.get(name))}
    usable = tuple(sorted(value for value in found if _is_address(value)))
    if not usable:
        raise Refused("the cluster has no fencing device with an address, which this drill needs")
    return usable


def _is_address(text: str) -> bool:
    with contextlib.suppress(ValueError):
        return bool(IPv4Address(text))
    return False


def undoing(fault: Fault, injected: Intervention, timer: str) -> Intervention:
    """The undo of ``injected``."""
    return replace(injected, act=fault.undo, timer=timer)
