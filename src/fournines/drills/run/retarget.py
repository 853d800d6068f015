"""Redirect a drill at a controller by its name, or at whoever has a role, whoever its own target is. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from fournines.cluster.topology import CONTROLLER, GATEWAY, Cluster
from fournines.drills.clients.endpoints import is_one
from fournines.drills.model.drill import Act, Drill, Fault, Target
from fournines.errors import Refused

ROLES: Mapping[str, str] = {
    Target.DATABASE_WRITER: "the controller whose database takes all writes",
    Target.VIP_HOLDER: "the one that holds the service address",
    Target.QUEUE_LEADER: "the one whose broker leads the publisher's queue",
    Target.GATEWAY: "the gateway node with the most routers",
    Target.ONE: "any one", Target.MINORITY: "as many as may be away (one of three)",
    Target.MAJORITY: "as many as have to be there (two of three)", Target.ALL: "every controller"}
"""The words for whom a drill can be redirected at, and what each means. The seed draws where any will do."""
_LAYERS = {Target.DATABASE_WRITER: "database", Target.QUEUE_LEADER: "messaging", Target.GATEWAY: "ovn"}


def target_of(drill: Drill, named: str) -> Target | None:
    """Whom the drill hits; None where ``named`` names a node."""
    return Target(named) if named in ROLES else None if named else drill.fault.target


def name_of(drill: Drill, named: str) -> str:
    """What its runs are called: a fault on all is another than that on one, and has figures of its own."""
    return f"{drill.name}-on-{named}" if named in ROLES and named != drill.fault.target else drill.name


def redirected(drill: Drill, named: str, cluster: Cluster) -> Drill:
    """The drill with the role ``named`` for its target; as it is where ``named`` is none. The timers' chains
    are about one failure, and their lower bounds about the target of the drill itself."""
    target = target_of(drill, named)
    if target is None or target is drill.fault.target:
        return drill
    single = target.how_many(len(drill.fault.candidates(cluster))) == 1
    return replace(drill, name=name_of(drill, named), fault=replace(drill.fault, target=target),
                   chain=drill.chain if single else "", lower_holds=False)


def refuse_what_makes_no_sense(drill: Drill, named: str, cluster: Cluster) -> None:
    """Raises ``Refused`` where the drill cannot be redirected so; says why, and what to write instead."""
    if not named or named == drill.fault.target:
        return
    controllers, kind = drill.fault.candidates(cluster), drill.fault.role or "node"
    one_of_them = f"write the name of a {kind} ({', '.join(controllers)})"
    if drill.fault.target is Target.ARBITRATOR:
        raise Refused(f"{drill.name} breaks the arbitrator, which is no controller", hint="leave --on out")
    if named not in ROLES:
        if named not in controllers:
            raise Refused(f"{named} is no {kind} of {cluster.name}",
                          hint=f"{one_of_them}, or a role: {', '.join(ROLES)}")
        return
    if named in controllers:
        raise Refused(f"{named} is a role, and the name of a {kind} of {cluster.name} too",
                      hint="write another role, or leave --on out")
    if _moves(drill, cluster):
        raise Refused(f"{drill.name} breaks what runs on one node at a time in {cluster.name}, so it can hit "
                      f"no other than that one", hint="leave --on out")
    layer = _LAYERS.get(Target(named), "")
    if layer and layer not in cluster.layers:
        raise Refused(f"nobody is {named} in {cluster.name}: it has no layer {layer}", hint=one_of_them)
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
    """Whether what is broken is a unit or a volume that the cluster has on one node at a time."""
    fault = drill.fault
    if not fault.unit and fault.inject not in (Act.FILL, Act.SUSPEND):
        return False
    if fault.target in (Target.API, Target.NETWORK):
        return fault.target is Target.NETWORK or is_one(cluster, "api")
    return is_one(cluster, drill.layer)


def _why_not_several(drill: Drill, count: int) -> str:
    """What of the drill holds for one node only; empty where nothing does."""
    if drill.beside or drill.then or drill.rolling:
        return "makes more than one fault by itself"
    return _why_one(drill.fault) if count > 1 else ""


def _why_one(fault: Fault) -> str:
    if fault.inject is Act.DETACH:
        return "takes the disks of one side, while the other keeps the data"
    return "separates one controller from one other" if fault.peers else ""
