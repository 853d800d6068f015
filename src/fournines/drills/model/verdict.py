"""Verdicts: true, false or unknown, with their evidence. Also the time to full redundancy."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum, auto
from typing import Annotated, TypeAlias

from pydantic import PlainSerializer, PlainValidator

from fournines.drills.model.settings import CONNECTION, IMAGES, OBJECTS, SQL_BANK, TASKS
from fournines.drills.model.stored import Bound, dump


def word(truth: bool | None) -> str:
    """The verdict as it is written in JSON."""
    return "unknown" if truth is None else "true" if truth else "false"


def _truth_of(written: object) -> bool | None:
    """The inverse of ``word``. Raises ValueError for anything else, which must not pass for unknown."""
    for truth in (True, False, None):
        if written == word(truth):
            return truth
    raise ValueError("it is neither true, false nor unknown")


Truth: TypeAlias = Annotated[bool | None, PlainValidator(_truth_of), PlainSerializer(word)]


class Topic(Enum):
    """What a check is about."""

    JOBS = auto()
    TENANT = auto()    # a task, the open connection, or the removal of the run's resources
    COMMAND = auto()   # that of --during
    STORED = auto()    # the bank's tables and the uploads
    OTHER = auto()


NOTHING_LEFT = "everything that the run created is deleted"
# A check's question is its only key in verdict.json, so its beginning is part of the stored format.
_TOPICS = {Topic.JOBS: ("jobs ",), Topic.TENANT: (*TASKS, f"{CONNECTION} stays", NOTHING_LEFT),
           Topic.COMMAND: ("`",), Topic.STORED: (SQL_BANK, IMAGES, OBJECTS)}


@dataclass(frozen=True, slots=True)
class Verdict:
    """The result of one check."""

    question: str
    """The statement that was checked."""
    truth: Truth
    """None if it is unknown."""
    because: str
    """The reason."""
    evidence: tuple[str, ...] = ()
    on_return: bool = False
    """Whether it counts for the result of the return, and not for that of the fault."""

    @property
    def topic(self) -> Topic:
        for topic, beginnings in _TOPICS.items():
            if self.question.startswith(beginnings):
                return topic
        return Topic.OTHER

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``."""
        return dump(self)


@dataclass(frozen=True, slots=True)
class Redundancy:
    """Bounds of the time from the fault to full redundancy."""

    lower_s: Bound
    """When a check last failed. 0 if none did."""
    upper_s: Bound
    """When all checks passed. Infinite if they never did."""
    after_undo_s: Bound
    """The upper bound, counted from the undo."""
    last: str = ""
    """The check that failed longest."""


def worst(truths: Iterable[bool | None]) -> bool | None:
    """False before unknown before true."""
    given = set(truths)
    if False in given:
        return False
    return None if None in given else True


def merge(question: str, verdicts: Iterable[Verdict]) -> Verdict:
    """The worst verdict: false before unknown before true. An empty list is unknown."""
    given = list(verdicts)
    if not given:
        return Verdict(question, None, "nothing was examined")
    truth = worst(item.truth for item in given)
    deciding = [item for item in given if item.truth is truth]
    because = "; ".join(f"{item.question}: {item.because}" for item in deciding)
    if truth:
        because = f"all {len(given)} hold"
    return Verdict(question, truth, because)
