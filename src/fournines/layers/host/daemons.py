"""Checks that none of Fournines' daemons has reported, through ``UnitStatus``, that it is blind."""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Fact, OnEvery
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe
from fournines.on_node.lib.daemon import CANNOT_QUERY

PROBE = "host.failing queries"
NAME = "every daemon of Fournines can query what it watches"
_SHOW = Run(("systemctl", "show", "--property=Id,ActiveState,StatusText", "fournines-*.service"))


def parse(reply: JsonValue) -> tuple[str, ...]:
    """The running units that report a failing query, each with its text. A stopped unit keeps its last."""
    reports = []
    for block in replies.stripped(reply).split("\n\n"):
        unit = dict(line.partition("=")[::2] for line in block.splitlines())
        if unit.get("ActiveState") == "active" and unit.get("StatusText", "").startswith(CANNOT_QUERY):
            reports.append(f"{unit['Id']} {unit['StatusText']}")
    return tuple(sorted(reports))


def probe(nodes: tuple[str, ...]) -> Probe:
    """One request covers all daemons of a node."""
    return Probe(PROBE, dict.fromkeys(nodes, _SHOW), parse)


def invariant(nodes: tuple[str, ...]) -> Invariant:
    """Such a daemon runs, but would not act when it is needed."""
    return Invariant(NAME, OnEvery(nodes, Fact(PROBE, desired=())),
                     "see that unit's journal on the node. If what it watches works, an update may have "
                     "changed its interface: update Fournines")
