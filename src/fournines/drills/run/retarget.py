"""Redirects a drill to a named node or to the holder of a role, for ``--on``."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from fournines.cluster.topology import CONTROLLER, GATEWAY, Cluster
from fournines.drills.clients.endpoints import is_one
from fournines.drills.model.drill import Act, Drill, Fault, Target
from fournines.drills.run import racks
from fournines.errors import Refused

ROLES: Mapping[str, str] = {
    Target.DATABASE_WRITER: "the database writer",
    Target.VIP_HOLDER: "the holder of the service VIP",
    Target.QUEUE_LEADER: "the broker that leads the publisher's queue",
    Target.GATEWAY: "the gateway node with the most routers",
    Target.ONE: "any one node", Target.MINORITY: "the largest minority (one of three)",
    Target.MAJORITY: "the smallest majority (two of three)", Target.ALL: "every node that fits"}
"""The roles that ``--on`` accepts. The seed chooses where several nodes fit."""
_LAYERS = {Target.DATABASE_WRITER: "database", Target.QUEUE_LEADER: "messaging", Target.GATEWAY: "ovn"}


def target_of(drill: Drill, named: str) -> Target | None:
    """The drill's target. None if ``named`` is a node or a rack."""
    if named and drill.fault.target is Target.RACK:
        return None
    return Target(named) if named in ROLES else None if named else drill.fault.target


def name_of(drill: Drill, named: str) -> str:
    """The name of its runs. Another target is another experiment, with its own statistics."""
    return f"{drill.name}-on-{named}" if named in ROLES and named != drill.fault.target else drill.name


def redirected(drill: Drill, named: str, cluster: Cluster) -> Drill:
    """The drill with the role ``named`` as its target, or unchanged if that is no role.

    The timer chains apply to a single failure, and their lower bounds only to the drill's own target.
    """
    target = target_of(drill, named)
    if target is None or target is drill.fault.target:
        return drill
    single = target.how_many(len(drill.fault.candidates(cluster))) == 1
    return replace(drill, name=name_of(drill, named), fault=replace(drill.fault, target=target),
                   chain=drill.chain if single else "", lower_holds=False)


def refuse_what_makes_no_sense(drill: Drill, named: str, cluster: Cluster) -> None:
    """Raises ``Refused``, with a remedy, if the drill cannot be redirected there."""
    if named and drill.fault.target is Target.RACK:
        racks.refuse_unless_spare(cluster, named)
        return
    if not named or named == drill.fault.target:
        return
    controllers, kind = drill.fault.candidates(cluster), drill.fault.role or "node"
    one_of_them = f"write the name of a {kind} ({', '.join(controllers)})"
    if drill.fault.target is Target.ARBITRATOR:
        raise Refused(f"{drill.name} targets the arbitrator, so it cannot be redirected",
                      hint="leave --on out")
    if drill.fault.target is Target.INSTANCE_HOST:
        raise Refused(f"{drill.name} targets the compute that runs its instance, so it cannot be redirected",
                      hint="leave --on out; --server chooses another instance")
    if named not in ROLES:
        if named not in controllers:
            raise Refused(f"{named} is not a {kind} of {cluster.name}",
                          hint=f"{one_of_them}, or a role: {', '.join(ROLES)}")
        return
    if named in controllers:
        raise Refused(f"{named} is a role, and the name of a {kind} of {cluster.name} too",
                      hint="write another role, or leave --on out")
    if _moves(drill, cluster):
        raise Refused(f"{drill.name} targets an active-passive service of {cluster.name}, so it can "
                      "only hit the active node", hint="leave --on out")
    layer = _LAYERS.get(Target(named), "")
    if layer and layer not in cluster.layers:
        raise Refused(f"{cluster.name} has no {named}: it has no layer {layer}", hint=one_of_them)
    if drill.fault.unit and (problem := _lacks_unit(drill.fault, Target(named))):
        raise Refused(f"{drill.name} {problem}", hint=f"{one_of_them}, or --on one")
    count = Target(named).how_many(len(controllers))
    if not count:
        raise Refused(f"{len(controllers)} {kind}s have no minority", hint="write --on one")
    if Target(named).is_several and (why_not := _why_not_several(drill, count)):
        raise Refused(f"{drill.name} {why_not}, so it cannot hit {named}", hint=f"{one_of_them}, or --on one")


def _lacks_unit(fault: Fault, target: Target) -> str:
    """Why the holder of that role may not run the fault's unit. Empty if it does."""
    holder = GATEWAY if target is Target.GATEWAY else CONTROLLER
    if target.is_drawn or target is Target.ALL or holder == fault.role:
        return ""
    return f"needs a node with the role {fault.role}, and the {target.value} may not have it"


def _moves(drill: Drill, cluster: Cluster) -> bool:
    """Whether the fault affects an active-passive unit or volume."""
    fault = drill.fault
    if not fault.unit and fault.inject not in (Act.FILL, Act.SUSPEND):
        return False
    if fault.target in (Target.API, Target.NETWORK):
        return fault.target is Target.NETWORK or is_one(cluster, "api")
    return is_one(cluster, drill.layer)


def _why_not_several(drill: Drill, count: int) -> str:
    """Why the drill cannot have several targets. Empty if it can."""
    if drill.beside or drill.then or drill.rolling:
        return "already has more than one fault"
    return _why_one(drill.fault) if count > 1 else ""


def _why_one(fault: Fault) -> str:
    if fault.inject is Act.DETACH:
        return "detaches the disks of one node while the other keeps the data"
    return "separates one controller from one other" if fault.peers else ""
