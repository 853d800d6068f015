"""Spec: what ``spec.json`` says of a run, read back into values. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, fields
from ipaddress import IPv4Address, IPv4Network

from fournines.blueprint.constraints import Precedence
from fournines.cluster.topology import CONTROLLER, Cluster, Network, Node, Recovery, Vip
from fournines.drills.analysis.predicted_gap import Foreseen, foreseen_from_data
from fournines.drills.model.drill import Act, Capability, Direction, Drill, Effect, Fault, Target
from fournines.drills.model.json_fields import Data, items, named_objects, number, object_, objects

CHAIN_OF_OLD_RUNS = "node power loss"   # there was one drill only, power-off-vip-holder
TARGETS_OF_OLD_RUNS = {"database-writer": Target.DATABASE_WRITER, "queue-leader": Target.QUEUE_LEADER,
                       "others": Target.OTHER}   # all of them: who they were its deeds say


@dataclass(frozen=True, slots=True)
class Spec:
    """``act`` and ``undo`` as the drill named them, which need not be acts that there still are; ``broken``
    is what they are done to, empty where that is a whole machine. ``chain`` is what the timers' chains call
    the failure, and ``lower_holds`` whether their lower bounds hold for the node that was hit. ``timers``
    were in force: name -> value as written. ``several``: it breaks more than one thing. ``machines``: node ->
    what a lab's driver made it of, none of real hosts; None where the run does not say. ``named``: the node
    that was hit is not the drill's own target. ``expect`` are sentences that the run is held against.
    ``predicted``: client path -> what the timers foresaw, None where the run does not say. ``views_apart_s``:
    how long members of the database may differ in their view, None where it has none, or none is told.
    ``majorities`` are the groups that were watched, ``orders`` what Pacemaker had to keep. Of the cluster's
    layers only the names are real: their settings are not read back."""

    drill: str
    summary: str
    act: str
    undo: str
    broken: str
    chain: str
    lower_holds: bool
    observe_s: float
    slow_s: float
    cluster: Cluster
    timers: Mapping[str, str]
    several: bool
    machines: Mapping[str, str] | None
    named: bool = False
    expect: tuple[str, ...] = ()
    predicted: Mapping[str, Foreseen] | None = None
    views_apart_s: float | None = None
    majorities: tuple[str, ...] = ()
    orders: tuple[Precedence, ...] = ()

    @property
    def address(self) -> str:
        """The address that the clients used."""
        return str(self.cluster.service_vip.address)


def spec_from_data(data: Data) -> Spec:
    """Raises KeyError, TypeError or ValueError where something is missing or strange."""
    drill = object_(data, "drill")
    fault = object_(drill, "fault")
    timers = object_(data, "timers")
    return Spec(
        drill=str(drill["name"]), summary=str(drill["summary"]), act=str(fault["inject"]),
        undo=str(fault["undo"]), broken=_broken(fault),
        chain=str(drill["chain"]) if "chain" in drill else CHAIN_OF_OLD_RUNS,
        lower_holds=drill.get("lower_holds") is not False and not data.get("named"),
        observe_s=number(drill, "observe_s"), slow_s=number(drill, "slow_s"),
        cluster=_cluster(object_(data, "cluster")),
        timers={name: str(value) for name, value in timers.items()},
        several=any(map(drill.get, ("beside", "then", "rolling"))),
        machines={name: str(value) for name, value in object_(data, "machines").items()}
        if "machines" in data else None,
        named=bool(data.get("named")),
        expect=tuple(map(str, items(data, "expect"))) if "expect" in data else (),
        predicted={path: foreseen_from_data(item) for path, item in named_objects(data, "predicted").items()}
        if "predicted" in data else None,
        views_apart_s=None if data.get("views_apart_s") is None else number(data, "views_apart_s"),
        majorities=tuple(map(str, items(data, "majorities"))) if "majorities" in data else (),
        orders=tuple(Precedence(*(str(item[key]) for key in ("first", "verb", "then")))
                     for item in objects(data, "orders")) if "orders" in data else ())


def drill_from_data(data: Data) -> Drill:
    """The whole drill; one of before has not all that there is now. Raises as ``spec_from_data``, and
    ValueError too where it does what this version does not know."""
    drill = object_(data, "drill")
    given = {item.name: drill[item.name] for item in fields(Drill) if item.name in drill}
    faults = {name: _fault(object_(drill, name)) for name in ("fault", "then", "beside") if drill.get(name)}
    return Drill(**{**given, **faults})  # type: ignore[arg-type]


def _fault(data: Data) -> Fault:
    direction = data.get("direction")
    return Fault(
        Act(str(data["inject"])), Act(str(data["undo"])), _target(str(data["target"])),
        frozenset(Capability(str(each)) for each in items(data, "needs")), Effect(str(data["effect"])),
        unit=str(data.get("unit", "")), setting=str(data.get("setting", "")),
        program=str(data.get("program", "")), role=str(data.get("role", CONTROLLER)),
        networks=tuple(map(str, items(data, "networks"))) if "networks" in data else (),
        direction=None if direction is None else Direction(str(direction)),
        peers=int(number(data, "peers")) if "peers" in data else 0,
        amount=int(number(data, "amount")) if "amount" in data else 0)


def _target(name: str) -> Target:
    return TARGETS_OF_OLD_RUNS.get(name) or Target(name)


def _broken(fault: Data) -> str:
    """A unit, or networks; runs of before the catalogue name neither."""
    networks = items(fault, "networks") if "networks" in fault else []
    return str(fault.get("unit", "")) or " and ".join(map(str, networks))


def _cluster(data: Data) -> Cluster:
    recovery = object_(data, "recovery")
    vips = named_objects(data, "vips")
    if not vips:
        raise ValueError("the cluster has no vips")
    return Cluster(
        name=str(data["name"]), release=str(data["release"]), distro=str(data["distro"]),
        recovery=Recovery(number(recovery, "recover_within_s"), str(recovery["lose_acknowledged_writes"])),
        networks={name: Network(name, IPv4Network(str(item["cidr"])), str(item["switch"]),
                                IPv4Address(str(item["gateway"])) if item.get("gateway") else None)
                  for name, item in named_objects(data, "networks").items()},
        vips={name: _vip(name, item) for name, item in vips.items()},
        nodes=tuple(_node(item) for item in objects(data, "nodes")),
        layers=object_(data, "layers"),
        overrides={name: str(value) for name, value in object_(data, "overrides").items()})


def _vip(name: str, data: Data) -> Vip:
    """Fields that an older run lacks keep their defaults."""
    given = {item.name: data[item.name] for item in fields(Vip) if item.name in data}
    return Vip(**{**given, "name": name, "address": IPv4Address(str(data["address"])),  # type: ignore[arg-type]
                  "network": str(data["network"])})


def _node(data: Data) -> Node:
    addresses = {name: IPv4Address(str(value)) for name, value in object_(data, "addresses").items()}
    domains = {name: str(value) for name, value in object_(data, "domains").items()}
    roles = tuple(map(str, items(data, "roles"))) if "roles" in data else (CONTROLLER,)
    return Node(str(data["name"]), addresses, domains, data["arbitrator"] is True, roles=roles)
