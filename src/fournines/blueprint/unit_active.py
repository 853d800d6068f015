"""A probe of whether a unit is active, for daemons that have no interface to query."""

from __future__ import annotations

from collections.abc import Iterable

from fournines.blueprint import replies
from fournines.blueprint.requests import UnitFacts
from fournines.blueprint.snapshot import Probe


def active(probe: str, unit: str, nodes: Iterable[str]) -> Probe:
    """The probe. Its value is a bool."""
    return Probe(probe, dict.fromkeys(nodes, UnitFacts((unit,))),
                 lambda reply: replies.unit(reply).active == "active")
