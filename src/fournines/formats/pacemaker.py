"""The model of Pacemaker's configuration: what a cluster runs, where, and in which order.

Layers request ``Resources``. ``Configuration`` is a complete configuration, which ``cib.py`` writes as XML.
Each value has the ``line`` that it was parsed from, or 0. Source: Pacemaker Explained 2.1, chapters 3 to 10.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise, product
from typing import TypeVar

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Operation:
    """An operation, with times in seconds. It recurs unless ``interval_s`` is 0.

    ``role`` is Promoted, Unpromoted, Started, Stopped or empty. An empty ``on_fail`` keeps Pacemaker's
    default. ``parameters`` are instance attributes such as OCF_CHECK_LEVEL.
    """

    name: str
    interval_s: float
    timeout_s: float
    role: str = ""
    on_fail: str = ""
    parameters: Mapping[str, str] = field(default_factory=dict)
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Primitive:
    """One resource. ``agent`` is ``ocf:heartbeat:IPaddr2``, ``systemd:UNIT`` or ``stonith:fence_redfish``."""

    id: str
    agent: str
    parameters: Mapping[str, str] = field(default_factory=dict)
    operations: tuple[Operation, ...] = ()
    meta: Mapping[str, str] = field(default_factory=dict)
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Group:
    """Primitives that run on one node together and start in this order."""

    id: str
    members: tuple[str, ...]
    meta: Mapping[str, str] = field(default_factory=dict)
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Clone:
    """Runs ``of``, a primitive or a group, on several nodes. Do not repeat ``promotable`` in ``meta``."""

    id: str
    of: str
    promotable: bool = False
    meta: Mapping[str, str] = field(default_factory=dict)
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Location:
    """``resource`` (in ``role``) prefers ``node`` if ``score`` is positive, and avoids it if negative.
    ``INFINITY`` is mandatory."""

    id: str
    resource: str
    node: str
    score: str
    role: str = ""
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Preference:
    """``resource`` prefers, by ``score``, nodes whose ``attribute`` is at least ``least``."""

    id: str
    resource: str
    attribute: str
    least: int
    score: str
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Restriction:
    """Resources whose ID matches ``pattern`` are run and probed only on nodes of one ``kind``: cluster or
    remote. A leading ``!`` inverts the pattern."""

    id: str
    pattern: str
    kind: str


@dataclass(frozen=True, slots=True)
class Colocation:
    """``resource`` (in ``role``) runs where ``with_resource`` (in ``with_role``) does."""

    id: str
    resource: str
    with_resource: str
    score: str = "INFINITY"
    role: str = ""
    with_role: str = ""
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Order:
    """``first`` before ``then``; an action is start, stop, promote or demote, empty for start. ``kind`` is
    Mandatory, Optional or Serialize."""

    id: str
    first: str
    then: str
    first_action: str = ""
    then_action: str = ""
    kind: str = "Mandatory"
    symmetrical: bool = True
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Resources:
    """A part of what a cluster runs; parts add up with ``+``."""

    primitives: tuple[Primitive, ...] = ()
    groups: tuple[Group, ...] = ()
    clones: tuple[Clone, ...] = ()
    locations: tuple[Location, ...] = ()
    colocations: tuple[Colocation, ...] = ()
    orders: tuple[Order, ...] = ()
    preferences: tuple[Preference, ...] = ()
    restrictions: tuple[Restriction, ...] = ()

    def __add__(self, other: Resources) -> Resources:
        return Resources(self.primitives + other.primitives, self.groups + other.groups,
                         self.clones + other.clones, self.locations + other.locations,
                         self.colocations + other.colocations, self.orders + other.orders,
                         self.preferences + other.preferences, self.restrictions + other.restrictions)

    def __bool__(self) -> bool:
        return bool(self.primitives)


@dataclass(frozen=True, slots=True)
class Property:
    """A setting of the cluster, or a default of all resources or operations."""

    name: str
    value: str
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Level:
    """The fencing devices of ``target`` at level ``index``, from 1. If one fails, the next level is tried."""

    id: str
    target: str
    index: int
    devices: tuple[str, ...]
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Other:
    """An element that the model does not hold: what it is (``rsc_ticket``), and its id."""

    tag: str
    id: str
    line: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Configuration:
    """The ``<configuration>`` of a CIB.

    nodes: names of the cluster nodes, without Pacemaker Remote nodes.
    others: elements that were read only by their id.
    bundles: each bundle that has a primitive, as a clone of that primitive.
    node_modes: for each node in standby or maintenance, its name and that mode.
    """

    properties: tuple[Property, ...] = ()
    resources: Resources = field(default_factory=Resources)
    levels: tuple[Level, ...] = ()
    resource_defaults: tuple[Property, ...] = ()
    operation_defaults: tuple[Property, ...] = ()
    nodes: tuple[str, ...] = ()
    others: tuple[Other, ...] = ()
    bundles: tuple[Clone, ...] = ()
    node_modes: tuple[Property, ...] = ()


def set_pairs(sets: Sequence[tuple[Sequence[T], bool]]) -> Iterator[tuple[T, T]]:
    """Expand the resource sets of a constraint, each given as (members, sequential), into pairs."""
    before: Sequence[T] = ()
    for members, sequential in sets:
        if members:
            yield from product(before, members[:1] if sequential else members)
            yield from pairwise(members) if sequential else ()
            before = members[-1:] if sequential else members
