"""The Pacemaker resources that layers request, and predicates about where they run.

IDs are global to the cluster and end with their subject: ``p_ip_mysql``, ``ms_drbd_mysql``, ``g_mysql``. No
parameter holds a secret, because every user in the group haclient can read the configuration. Agents read
their secrets from files.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from fournines.blueprint.predicate import Evaluation, OnExactly
from fournines.blueprint.reasons import about
from fournines.blueprint.snapshot import Absent, Gone, Snapshot
from fournines.blueprint.steps import late_start_of
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.formats.pacemaker import Clone as Clone  # re-exported for the layers
from fournines.formats.pacemaker import Colocation as Colocation
from fournines.formats.pacemaker import Group as Group
from fournines.formats.pacemaker import Location as Location
from fournines.formats.pacemaker import Operation as Operation
from fournines.formats.pacemaker import Order as Order
from fournines.formats.pacemaker import Preference as Preference
from fournines.formats.pacemaker import Primitive as Primitive
from fournines.formats.pacemaker import Resources as Resources
from fournines.formats.pacemaker import Restriction as Restriction

RESOURCES: Final = "membership.resources"
"""The probe of each node's view of the resources. Its value is a ``Placements``."""

PACEMAKER_UNIT: Final = "pacemaker.service"
"""The unit that runs the cluster's resources on a node."""

LOAD_RESOURCES: Final = "membership: load the cluster's resources"
"""The step that loads ``Exchange.resources`` into Pacemaker."""

JOIN_PACEMAKER: Final = late_start_of("membership", "pacemaker.service")
"""The step after which Pacemaker runs resources on new and reinstalled controllers, if there are any."""

LOAD_SERVICES: Final = "membership: load the services' resources"
"""The step that loads ``Exchange.service_resources``. It exists only if there are any."""


@dataclass(frozen=True, slots=True)
class Placed:
    """A resource on a node."""

    resource: str
    """Its ID. For a clone, the primitive's ID without the instance number."""
    node: str
    role: str
    """Started, Promoted or Unpromoted."""
    failed: bool = False


@dataclass(frozen=True, slots=True)
class Placements:
    """One node's view of the cluster."""

    quorate: bool
    dc: str
    """The designated controller."""
    online: tuple[str, ...]
    offline: tuple[str, ...]
    """Nodes that are shut down or fenced. A lost node is neither online nor offline until it is fenced."""
    placed: tuple[Placed, ...]
    bans: tuple[str, ...] = ()
    """The IDs of constraints or rules that keep a resource off a node, or from being promoted there."""

    def runs(self, resource: str, node: str, role: str = "") -> bool | None:
        """Whether ``resource`` is active on ``node``, in ``role`` if that is given.

        None if its last action there failed, because it may then be fully, partly or not running.
        """
        found = [each for each in self.placed if (each.resource, each.node) == (resource, node)]
        if any(each.failed for each in found):
            return None
        return any(role in ("", each.role) for each in found)


@dataclass(frozen=True, slots=True)
class Runs:
    """The node runs ``resource``, in ``role`` if that is given. Unknown if the resource has failed there.

    A node's own view counts, with or without quorum. If it does not answer, the result is false once a
    quorate node in ``nodes`` reports it offline.
    """

    resource: str
    nodes: tuple[str, ...]
    role: str = ""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        own = snapshot.value(node, RESOURCES)
        if isinstance(own, Placements):
            truth = own.runs(self.resource, node, self.role)
            said = {True: "runs", False: "does not run", None: "may or may not run the failed resource"}
            return Evaluation(truth, about(node, f"{said[truth]} {self._what}"),
                              ((node, RESOURCES, self._seen(own)),))
        consulted = [(node, RESOURCES, str(own))]
        for other in self.nodes:
            view = snapshot.value(other, RESOURCES)
            if other != node and isinstance(view, Placements):
                consulted.append((other, RESOURCES, self._seen(view)))
                if view.quorate and node in view.offline:
                    return Evaluation(False, about(node, f"{other} reports it offline"), tuple(consulted))
        reason = str(own) if isinstance(own, Absent | Gone) else "no answer"
        return Evaluation(None, about(node, f"{self._what}: {reason}"), tuple(consulted))

    def _seen(self, view: Placements) -> str:
        return ", ".join(f"{each.node} {each.role}{' failed' if each.failed else ''}" for each in view.placed
                         if each.resource == self.resource) or "nowhere"

    @property
    def _what(self) -> str:
        return f"{self.resource} as {self.role}" if self.role else self.resource

    def __str__(self) -> str:
        return f"runs {self._what}"


def runs_on_one(resource: str, nodes: tuple[str, ...]) -> OnExactly:
    """The resource is active on exactly one of ``nodes``."""
    return OnExactly(1, nodes, Runs(resource, nodes))


def promoted_on_one(resource: str, nodes: tuple[str, ...]) -> OnExactly:
    """The clone's primitive is promoted on exactly one of ``nodes``."""
    return OnExactly(1, nodes, Runs(resource, nodes, "Promoted"))


def address(cluster: Cluster, timers: Timers, vip: str) -> Primitive:
    """A VIP of the cluster file as the resource ``p_ip_NAME``, for a layer's group.

    VIPs that no layer requests become resources of their own.
    """
    held = cluster.vips[vip]
    return Primitive(
        f"p_ip_{vip}", "ocf:heartbeat:IPaddr2",
        {"ip": str(held.address), "cidr_netmask": str(cluster.networks[held.network].cidr.prefixlen)},
        operations(timers, monitor_s=timers.seconds("pacemaker.monitor_interval")))


def beside(anchor: str, services: Sequence[str], kind: str = "Mandatory") -> Resources:
    """Colocate ``services`` with ``anchor`` and start them after it.

    With ``kind`` Mandatory they restart whenever it does. With Optional the order applies only when both are
    starting. They do not depend on one another, so each recovers alone, but one that must leave a node moves
    them all.
    """
    return Resources(
        colocations=tuple(Colocation(f"c_{each}_with_{anchor}", each, anchor) for each in services),
        orders=tuple(Order(f"o_{anchor}_before_{each}", anchor, each, kind=kind) for each in services))


def operations(timers: Timers, monitor_s: float, start_s: float = 0.0, stop_s: float = 0.0,
               timeout_s: float = 0.0) -> tuple[Operation, ...]:
    """Start, stop and a monitor every ``monitor_s`` seconds. ``timeout_s`` is the monitor's timeout.

    A timeout of 0 selects the cluster's default.
    """
    default_s = timers.seconds("pacemaker.operation_timeout")
    return (Operation("start", 0, start_s or default_s), Operation("stop", 0, stop_s or default_s),
            Operation("monitor", monitor_s, timeout_s or default_s))
