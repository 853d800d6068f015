"""The order in which Pacemaker starts resources, from groups and mandatory orders, as actions with timeouts.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from fournines.audit.systems.resources import DEFAULT_TIMEOUT_S, Cluster, Container, Primitive, seconds
from fournines.audit.timing.chain import Found

_DONE = {"start": "started", "stop": "stopped", "promote": "promoted", "monitor": "monitored"}
_DEEPEST = 100
_OPTIONAL = ("optional", "serialize", "0")


@dataclass(frozen=True, slots=True)
class Action:
    """A non-recurring operation of a resource: start, stop or promote."""

    primitive: Primitive
    name: str

    @property
    def done(self) -> str:
        return _DONE[self.name]


def units(cluster: Cluster) -> Iterator[str]:
    """The ids of what runs on one node at a time: groups, single resources and promotable clones."""
    inner = {member.text for each in cluster.containers for member in each.members}
    yield from (each.id for each in cluster.containers
                if each.id not in inner and (each.kind == "group" or each.promotable))
    yield from (each.id for each in cluster.primitives if each.id not in inner and not each.fences)


def found_timeout(cluster: Cluster, action: Action) -> Found:
    """An action's timeout and its place."""
    operation, name = action.primitive.operation(action.name), f"{action.name} timeout"
    written = operation.settings.get("timeout") if operation is not None else None
    if written is not None:
        return Found(name, seconds(written, DEFAULT_TIMEOUT_S), written.at)
    general = cluster.operation_defaults.get("timeout")
    if general is not None:
        return Found(f"{name} (op_defaults)", seconds(general, DEFAULT_TIMEOUT_S), general.at)
    return Found(name, DEFAULT_TIMEOUT_S, action.primitive.at, "Pacemaker Explained 2.1, operations: timeout")


def after(cluster: Cluster, primitive: Primitive) -> tuple[Action, ...]:
    """The actions that recover a failed resource in place. It and the later members of its group are stopped
    in reverse order, started, and promoted if they were."""
    group = next((each for each in cluster.around(primitive.id) if each.kind == "group"), None)
    behind = [primitive]
    if group is not None:
        ids = [member.text for member in group.members]
        place = ids.index(primitive.id) if primitive.id in ids else len(ids)
        behind += [cluster.resources[id] for id in ids[place + 1:] if id in cluster.resources]
    promoted = any(each.promotable for each in cluster.around(primitive.id))
    return (*(Action(each, "stop") for each in reversed(behind)), *(Action(each, "start") for each in behind),
            *((Action(primitive, "promote"),) if promoted else ()))


@dataclass(frozen=True, slots=True, eq=False)
class _Way:
    """An action and its predecessors. ``ends_s`` is the sum of their timeouts."""

    action: Action
    before: _Way | None
    ends_s: float


class Sequence:
    """The longest path through groups and orders until a resource runs elsewhere.

    Orders are followed backwards. Cycles and implausibly deep chains are cut off.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._containers = {each.id: each for each in cluster.containers}
        self._known: dict[str, _Way | None] = {}
        self._firsts: dict[str, list[str]] = {}
        for order in cluster.orders:
            if order.kind.lower() not in _OPTIONAL and order.first_action in ("", "start", "promote"):
                self._firsts.setdefault(order.then, []).append(order.first)

    def until(self, id: str) -> tuple[Action, ...]:
        """All actions up to the end of a resource's start, in order."""
        self._known = {}   # a path that a cycle cut short is complete from another starting point
        found: list[Action] = []
        way = self._way(id, ())
        while way is not None:
            found.append(way.action)
            way = way.before
        return tuple(reversed(found))

    def _way(self, id: str, on_the_way: tuple[str, ...]) -> _Way | None:
        if id in on_the_way or len(on_the_way) > _DEEPEST:
            return None
        group = next((each for each in self._cluster.around(id) if each.kind == "group"), None)
        if group is not None and group.id not in on_the_way and id not in self._known:
            self._way(group.id, on_the_way)   # this also finds the path of each member
        if id not in self._known:
            container = self._containers.get(id)
            if container is not None and container.kind == "group":
                self._known[id] = self._group(container, (*on_the_way, id))
            else:
                self._known[id] = self._then(id, self._ordered(id, None, (*on_the_way, id)))
        return self._known[id]

    def _group(self, group: Container, on_the_way: tuple[str, ...]) -> _Way | None:
        """The members start in sequence."""
        way = self._ordered(group.id, None, on_the_way)
        for member in group.members:
            if member.text not in self._known:
                way = self._then(member.text, self._ordered(member.text, way, on_the_way))
                self._known[member.text] = way
        return way

    def _ordered(self, id: str, way: _Way | None, on_the_way: tuple[str, ...]) -> _Way | None:
        """The longest of ``way`` and the paths that orders put before the resource."""
        ways = [way, *(self._way(first, on_the_way) for first in self._firsts.get(id, ()))]
        return max(ways, key=lambda each: each.ends_s if each is not None else 0.0)

    def _then(self, id: str, way: _Way | None) -> _Way | None:
        """Append a resource's action. A clone already runs elsewhere, so a promotable one is only promoted.
        """
        container, primitive, name = self._containers.get(id), self._cluster.resources.get(id), "start"
        if container is not None and container.promotable:
            primitive = next((self._cluster.resources[each] for each in sorted(self._cluster.inside(id))
                              if each in self._cluster.resources), None)
            name = "promote"
        if primitive is None:
            return way
        action = Action(primitive, name)
        begins_s = way.ends_s if way is not None else 0.0
        return _Way(action, way, begins_s + found_timeout(self._cluster, action).value)
