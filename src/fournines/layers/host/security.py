"""Warn of Debian's pending security updates, from the package lists that each node has."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import OnEvery
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.scripts import source
from fournines.blueprint.snapshot import Probe
from fournines.findings import Severity

PROBE, INVARIANT = "host.security_updates", "no security update from Debian is pending"
_VALID_DAYS = 7   # as the archive's own Valid-Until
_NAMED = 5


@dataclass(frozen=True, slots=True)
class SecurityUpdates:
    """What a node's lists of the security archive show."""

    pending: tuple[str, ...]
    age_days: int | None
    """None if it has no such list."""


@replies.json_text("not a list of security updates")
def parse(said: Any) -> SecurityUpdates:
    """Parse the output of ``security_updates.py``."""
    age_s = said["age_s"]
    return SecurityUpdates(tuple(said["pending"]), None if age_s is None else age_s // 86400)


def _judge(found: SecurityUpdates, _node: str) -> str | Judgement:
    """An outdated list can show that an update is pending, but not that none is."""
    if found.pending:
        more = len(found.pending) - _NAMED
        return f"pending for {', '.join(found.pending[:_NAMED])}" + (f" and {more} more" if more > 0 else "")
    if found.age_days is None:
        return Judgement(None, "apt has no list of the security archive")
    if found.age_days > _VALID_DAYS:
        return Judgement(None, f"apt's list of the security archive is {found.age_days} days old")
    return ""


def probe(nodes: tuple[str, ...]) -> Probe:
    """The script goes on standard input, so it needs no apply first."""
    request = Run((*NODE_PYTHON, "-"), stdin=source("host", "security_updates.py"))
    return Probe(PROBE, dict.fromkeys(nodes, request), parse, costly=True)


def invariant(nodes: tuple[str, ...]) -> Invariant:
    """A warning, because the cluster works without them."""
    none_pending = Check(PROBE, SecurityUpdates, "no security update is pending", _judge)
    return Invariant(INVARIANT, OnEvery(nodes, none_pending),
                     "fournines upgrade --dry-run refreshes the lists, and fournines upgrade installs the "
                     "updates", Severity.WARNING)
