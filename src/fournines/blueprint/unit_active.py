"""A probe of whether a unit is active, for daemons that have no interface to query."""

from __future__ import annotations

from collections.abc import Iterable

from fournines.blueprint.requests import JsonValue, UnitFacts
from fournines.blueprint.snapshot import Probe, Unreadable


def active(probe: str, unit: str, nodes: Iterable[str]) -> Probe:
    """The probe. Its value is a bool."""
    return Probe(probe, dict.fromkeys(nodes, UnitFacts((unit,))), parse_active)


def parse_active(reply: JsonValue) -> bool:
    """Parse a ``UnitFacts`` reply about one unit."""
    facts = next(iter(reply.values()), None) if isinstance(reply, dict) else None
    if not isinstance(facts, dict):
        raise Unreadable("nothing about the unit")
    return facts.get("active") == "active"
