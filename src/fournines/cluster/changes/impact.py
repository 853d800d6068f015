"""How a key declares the impact of its change: ``workers: Harmless[int]``, or ``Annotated[str, Impact...]``.

A key may have several impacts, of which the first whose ``Case`` holds counts. If none holds, the edit is
harmless. ``CHANGES`` in a layer's spec is about adding and removing the layer.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass
from enum import StrEnum
from typing import Annotated, Any, TypeAlias, TypeVar

from fournines.cluster.topology import Cluster

Value = TypeVar("Value")


class Kind(StrEnum):
    """The classes of changes."""

    HARMLESS = "harmless"        # at most a rolling restart
    DISRUPTIVE = "disruptive"    # plan warns, and apply asks
    OPERATION = "needs an operation"
    IMPOSSIBLE = "not possible"


@dataclass(frozen=True, slots=True)
class Edit:
    """One key's two values, and the clusters of the two files. A missing key has its default, or None."""

    before: Any
    after: Any
    old: Cluster
    new: Cluster
    former: Any
    section: Any
    """The group of settings that has the key: ``former`` in the old file, and this in the new one."""


@dataclass(frozen=True, slots=True)
class Case:
    """The edits to which an impact applies."""

    words: str
    """For the reference: ``removing it``."""
    holds: Callable[[Edit], object]


def _items(value: Collection[object] | None) -> set[object]:
    return set(value or ())


ALWAYS = Case("", lambda edit: True)
ADDED = Case("adding it", lambda edit: edit.before is None)
REMOVED = Case("removing it", lambda edit: edit.before is not None and not edit.after)
ONCE_SET = Case("once set", lambda edit: edit.before)
SHRINKS = Case("removing one", lambda edit: _items(edit.before) - _items(edit.after))


@dataclass(frozen=True, slots=True)
class Impact:
    """What a change does. Its texts are for the operator."""

    kind: Kind
    effect: str = ""
    remedy: str = ""
    case: Case = ALWAYS
    stops_vip_users: bool = False
    """Members cannot take it in turn, so the layers with ``uses_vip`` stop on all nodes first."""
    from_nodes: bool = False
    """The nodes' own state reveals it, even without a record, and another check reports it."""


def disruptive(effect: str, remedy: str = "", case: Case = ALWAYS) -> Impact:
    """``effect`` is what users will notice."""
    return Impact(Kind.DISRUPTIVE, effect, remedy, case)


def impossible(effect: str, remedy: str = "", case: Case = ALWAYS) -> Impact:
    """``effect`` is what would happen, and ``remedy`` any way out besides undoing the edit."""
    return Impact(Kind.IMPOSSIBLE, effect, remedy, case)


HARMLESS = Impact(Kind.HARMLESS)
Harmless: TypeAlias = Annotated[Value, HARMLESS]

REBUILD = "to change it, build a new cluster and move the data"
HOLDS_DATA = impossible("the data would stay behind", REBUILD)
"""For a key that says where or in which form data are kept."""
NEEDED = impossible("its daemons would run on unmanaged, and what depends on them would be cut off",
                    case=REMOVED)
"""For a layer that cannot be removed."""
