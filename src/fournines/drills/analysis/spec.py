"""Reads ``spec.json``, the description of a run."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from ipaddress import IPv4Address
from typing import Annotated, Any

from pydantic import GetPydanticSchema

from fournines.blueprint.constraints import Precedence
from fournines.cluster.topology import CONTROLLER, Cluster, Network, Node, Recovery, Vip
from fournines.drills.analysis.predicted_gap import PredictedGap
from fournines.drills.model.drill import Drill
from fournines.drills.model.stored import Data, object_at, parse, parse_key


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
    cluster: Annotated[Cluster, GetPydanticSchema(lambda _, schema_of: schema_of(Any))]
    """It has only what ``_Cluster`` reads. Its layers' settings are plain data."""
    timers: Mapping[str, str]
    """The effective timers as text."""
    several: bool
    """Whether the drill has more than one fault."""
    machines: Mapping[str, str] | None = None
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


@dataclass(frozen=True, slots=True)
class _Node:
    name: str
    addresses: Mapping[str, IPv4Address]
    domains: Mapping[str, str]
    arbitrator: bool
    roles: tuple[str, ...] = (CONTROLLER,)


@dataclass(frozen=True, slots=True)
class _Cluster:
    """The part of a recorded cluster that evaluations need. The rest differs between versions."""

    name: str
    release: str
    distro: str
    recovery: Recovery
    networks: Mapping[str, Network]
    vips: Mapping[str, Vip]
    nodes: tuple[_Node, ...]
    layers: Data
    overrides: Data
    availability: Mapping[str, float] = field(default_factory=dict)


def spec_from_data(data: Data) -> Spec:
    """Raises like ``parse_key``."""
    drill = object_at(data, "drill")
    fault = object_at(drill, "fault")
    networks = parse_key(list[str], fault, "networks") if "networks" in fault else []
    if "cloud" in data:
        cloud = object_at(data, "cloud")
        cluster = Cluster(cloud["name"], "", "", parse_key(Recovery, data, "cloud"), {}, {}, (), {})
        outside = cloud["address"]
    else:
        cluster, outside = _cluster(parse_key(_Cluster, data, "cluster")), ""
    spec = parse(Spec, {
        **drill, **data, "cluster": None, "outside": outside,
        "drill": drill["name"], "act": fault["inject"], "undo": fault["undo"],
        "broken": fault.get("unit") or " and ".join(networks),
        "lower_holds": drill.get("lower_holds") is not False and not data.get("named"),
        "several": any(map(drill.get, ("beside", "then", "rolling"))), "named": bool(data.get("named")),
        "timers": {name: str(value) for name, value in object_at(data, "timers").items()},
        "settle_s": object_at(data, "jobs")["settle_s"] if data.get("jobs") else None})
    return replace(spec, cluster=cluster)


def drill_from_data(data: Data) -> Drill:
    """The complete drill. Raises like ``parse_key``, also for a fault that this version does not know."""
    return parse_key(Drill, data, "drill")


def _cluster(stored: _Cluster) -> Cluster:
    if not stored.vips:
        raise ValueError("the cluster has no vips")
    nodes = tuple(Node(node.name, node.addresses, node.domains, node.arbitrator, roles=node.roles)
                  for node in stored.nodes)
    overrides = {name: str(value) for name, value in stored.overrides.items()}
    return Cluster(stored.name, stored.release, stored.distro, stored.recovery, stored.networks, stored.vips,
                   nodes, stored.layers, overrides, availability=stored.availability)
