"""Reads ``spec.json``, the description of a run."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, fields
from ipaddress import IPv4Address, IPv4Network

from fournines.blueprint.constraints import Precedence
from fournines.cluster.topology import CONTROLLER, Cluster, Network, Node, Recovery, Vip
from fournines.drills.analysis.predicted_gap import PredictedGap, predicted_from_data
from fournines.drills.model.drill import Act, Capability, Direction, Drill, Effect, Fault, Target
from fournines.drills.model.json_fields import Data, items, named_objects, number, object_, objects

CHAIN_OF_OLD_RUNS = "node power loss"   # the only drill then was power-off-vip-holder
TARGETS_OF_OLD_RUNS = {"database-writer": Target.DATABASE_WRITER, "queue-leader": Target.QUEUE_LEADER,
                       "others": Target.OTHER}   # the recorded injections name them


@dataclass(frozen=True, slots=True)
class Spec:
    """The content of ``spec.json``. Fields without a description are those of ``Drill``."""

    drill: str
    summary: str
    act: str
    """The injection's name. This version may no longer know it."""
    undo: str
    """The undo's name, likewise."""
    broken: str
    """The affected unit or networks. Empty for a whole machine."""
    chain: str
    lower_holds: bool
    observe_s: float
    slow_s: float
    cluster: Cluster
    """Its layers' settings are plain data."""
    timers: Mapping[str, str]
    """The effective timers as text."""
    several: bool
    """Whether the drill has more than one fault."""
    machines: Mapping[str, str] | None
    """The lab driver of each node. Empty for real hosts, and None if it was not recorded."""
    named: bool = False
    """Whether ``--on`` named a node."""
    expect: tuple[str, ...] = ()
    """The user's expectations."""
    predicted: Mapping[str, PredictedGap] | None = None
    """The prediction for each client path. None if it was not recorded."""
    views_apart_s: float | None = None
    """How long two Galera views may differ. None without Galera, or if it was not recorded."""
    majorities: tuple[str, ...] = ()
    """The quorum groups that were sampled."""
    orders: tuple[Precedence, ...] = ()
    """Pacemaker's ordering constraints."""
    settle_s: float | None = None
    """How long an interrupted job may take. None if no jobs ran."""
    outside: str = ""
    """Keystone's address, if the run had only a tenant's credentials. ``cluster`` then has only a name and a
    recovery target."""

    @property
    def address(self) -> str:
        """The address that the clients used."""
        return self.outside or str(self.cluster.service_vip.address)


def spec_from_data(data: Data) -> Spec:
    """Raises KeyError, TypeError or ValueError for missing or invalid data."""
    drill = object_(data, "drill")
    fault = object_(drill, "fault")
    timers = object_(data, "timers")
    return Spec(
        drill=str(drill["name"]), summary=str(drill["summary"]), act=str(fault["inject"]),
        undo=str(fault["undo"]), broken=_broken(fault),
        chain=str(drill["chain"]) if "chain" in drill else CHAIN_OF_OLD_RUNS,
        lower_holds=drill.get("lower_holds") is not False and not data.get("named"),
        observe_s=number(drill, "observe_s"), slow_s=number(drill, "slow_s"),
        cluster=_cloud(object_(data, "cloud")) if "cloud" in data else _cluster(object_(data, "cluster")),
        outside=str(object_(data, "cloud")["address"]) if "cloud" in data else "",
        timers={name: str(value) for name, value in timers.items()},
        several=any(map(drill.get, ("beside", "then", "rolling"))),
        machines={name: str(value) for name, value in object_(data, "machines").items()}
        if "machines" in data else None,
        named=bool(data.get("named")),
        expect=tuple(map(str, items(data, "expect"))) if "expect" in data else (),
        predicted={path: predicted_from_data(item) for path, item in named_objects(data, "predicted").items()}
        if "predicted" in data else None,
        views_apart_s=None if data.get("views_apart_s") is None else number(data, "views_apart_s"),
        majorities=tuple(map(str, items(data, "majorities"))) if "majorities" in data else (),
        orders=tuple(Precedence(*(str(item[key]) for key in ("first", "verb", "then")))
                     for item in objects(data, "orders")) if "orders" in data else (),
        settle_s=number(object_(data, "jobs"), "settle_s") if data.get("jobs") else None)


def drill_from_data(data: Data) -> Drill:
    """The complete drill, with defaults for fields that an old run lacks.

    Raises like ``spec_from_data``, also for a fault that this version does not know.
    """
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
    """The unit or the networks. The oldest runs name neither."""
    networks = items(fault, "networks") if "networks" in fault else []
    return str(fault.get("unit", "")) or " and ".join(map(str, networks))


def _cloud(data: Data) -> Cluster:
    return Cluster(str(data["name"]), "", "", Recovery(number(data, "recover_within_s")), {}, {}, (), {})


def _cluster(data: Data) -> Cluster:
    recovery = object_(data, "recovery")
    rates = object_(data, "availability") if "availability" in data else {}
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
        availability={name: number(rates, name) for name in rates},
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
