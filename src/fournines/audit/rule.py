"""A rule is a function from a cloud to hits, with its description. ``RULES`` is the catalog.

The id of a removed rule is never reused.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from typing import TypeAlias

from fournines.audit.change import Change
from fournines.audit.cloud import Cloud
from fournines.findings import Place, Severity


class Effect(StrEnum):
    """The consequence of a violation, from worst to least."""

    DATA = "data lost, or two masters"
    OUTAGE = "an outage"
    PERSON = "no recovery without a person"
    SECURITY = "open to others"
    SLOW = "slow or noisy recovery"
    BLIND = "not what it seems"
    UNKNOWN = "not judged"

    @property
    def label(self) -> str:
        """The heading on the screen. The value is what JSON, SARIF and JUnit carry."""
        return _LABELS[self]


_LABELS = {Effect.DATA: "data loss or split-brain", Effect.OUTAGE: "outage",
           Effect.PERSON: "needs manual recovery", Effect.SECURITY: "security",
           Effect.SLOW: "slow or disruptive recovery", Effect.BLIND: "ineffective or misleading setting",
           Effect.UNKNOWN: "not audited"}


@dataclass(frozen=True, slots=True)
class Hit:
    """One violation of a rule."""

    where: Place
    what: str
    severity: Severity | None = None
    """Overrides the rule's severity."""
    fix: str = ""
    """Overrides the rule's remedy."""
    change: Change | None = None
    """An edit of that line, if the rule is certain of it."""


Hits: TypeAlias = Iterator[Hit]
Detect: TypeAlias = Callable[[Cloud], Hits]


@dataclass(frozen=True, slots=True)
class Rule:
    """An audit rule."""

    id: str
    severity: Severity
    effect: Effect
    title: str
    consequence: str
    """What happens in which failure."""
    fix: str
    source: str
    detect: Detect
    errata: tuple[str, ...] = ()
    """The related errata of the 2014 HA Guide."""
    versions: str = ""
    """The affected versions, if not all are."""
    shown_with: str = ""
    """A rule whose findings are one with this rule's, where severity and remedy are the same."""


RULES: dict[str, Rule] = {}


def rule(
    id: str, severity: Severity, effect: Effect, title: str, *, consequence: str, fix: str, source: str,
    errata: tuple[str, ...] = (), versions: str = "", shown_with: str = "",
) -> Callable[[Detect], Detect]:
    """Register the decorated function as a rule."""
    def register(detect: Detect) -> Detect:
        if id in RULES:
            raise ValueError(f"there are two rules {id}")
        RULES[id] = Rule(id, severity, effect, title, consequence, fix, source, detect, errata, versions,
                         shown_with)
        return detect

    return register
