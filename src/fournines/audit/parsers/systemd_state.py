"""Parse the output of ``systemctl show --property=Id,ActiveState,UnitFileState`` for several units.

Each unit is a block of ``Name=value`` lines, separated by an empty line. Source: systemctl(1), show.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from fournines.errors import Unparsable
from fournines.formats.document import Complain, numbered, refuse

FORMAT = "systemctl show"
_AT_BOOT = frozenset(("enabled", "enabled-runtime", "linked", "linked-runtime", "generated"))


@dataclass(frozen=True, slots=True)
class Unit:
    """A unit is ``desired`` if it is active, activating, failed or enabled."""

    name: str
    desired: bool


@dataclass(frozen=True, slots=True)
class Document:
    """The units, in output order."""

    units: tuple[Unit, ...] = ()


def parse(text: str, complain: Complain = refuse) -> Document:
    """Parse ``text``. Raises Unparsable for a line without an equals sign, or a block without an Id."""
    units: list[Unit] = []
    block: dict[str, str] = {}
    last = 0
    for number, line in (*numbered(text), (0, "")):
        name, equals, value = line.strip().partition("=")
        if equals:
            block[name], last = value, number
        elif name:
            complain(Unparsable(FORMAT, number, "expected name=value"))
        elif block:
            if block.get("Id"):
                units.append(_unit(block))
            else:
                complain(Unparsable(FORMAT, last, "a unit has no Id"))
            block = {}
    return Document(tuple(units))


def _unit(block: Mapping[str, str]) -> Unit:
    state = block.get("ActiveState", "")
    return Unit(block["Id"], state not in ("inactive", "") or block.get("UnitFileState") in _AT_BOOT)
