"""Verdicts: true, false or unknown, with their evidence."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import asdict, dataclass

from fournines.drills.model.json_fields import Data, items


@dataclass(frozen=True, slots=True)
class Verdict:
    """The result of one check."""

    question: str
    """The statement that was checked."""
    truth: bool | None
    """None if it is unknown."""
    because: str
    """The reason."""
    evidence: tuple[str, ...] = ()
    on_return: bool = False
    """Whether it counts for the result of the return, and not for that of the fault."""

    def as_data(self) -> dict[str, object]:
        """Plain data for ``verdict.json``."""
        return {**asdict(self), "truth": word(self.truth)}


def word(truth: bool | None) -> str:
    """The verdict as it is written in JSON."""
    return "unknown" if truth is None else "true" if truth else "false"


def truth_of(written: object) -> bool | None:
    """The inverse of ``word``. Raises ValueError for anything else, which must not pass for unknown."""
    for truth in (True, False, None):
        if written == word(truth):
            return truth
    raise ValueError(f"{written!r} is neither true, false nor unknown")


def from_data(data: Data) -> Verdict:
    """The inverse of ``as_data``. Raises KeyError, TypeError or ValueError for other data."""
    return Verdict(str(data["question"]), truth_of(data["truth"]), str(data["because"]),
                   tuple(map(str, items(data, "evidence"))), data.get("on_return") is True)


def worst(truths: Iterable[bool | None]) -> bool | None:
    """False before unknown before true."""
    given = set(truths)
    return False if False in given else None if None in given else True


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
