"""Finding: a problem with its location and remedy. Used by validation, verify, audits and drills."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum


class Severity(StrEnum):
    """Ordered from most to least severe."""

    ERROR = "error"
    WARNING = "warning"
    INFO = "info"

    @property
    def rank(self) -> int:
        """0 is worst."""
        return list(Severity).index(self)


@dataclass(frozen=True, slots=True)
class Place:
    """A position in a file."""

    file: str
    line: int = 0
    """1-based, or 0 for the whole file."""
    column: int = 0
    """1-based, or 0 for the whole line."""

    def __str__(self) -> str:
        parts = (self.file, self.line, self.column) if self.column else (self.file, self.line)
        return ":".join(map(str, parts)) if self.line else self.file


@dataclass(frozen=True, slots=True)
class Finding:
    """One problem."""

    severity: Severity
    summary: str
    """What is wrong."""
    remedy: str = ""
    """What to do about it."""
    detail: str = ""
    """The evidence, or why it matters."""
    where: Place | str = ""
    """A position in a file, or the name of a node or setting."""

    def __str__(self) -> str:
        parts = [str(self.where), self.summary, self.remedy]
        return ": ".join(part for part in parts if part)

    def as_lines(self) -> str:
        """The location and the problem, with the remedy on an indented second line."""
        problem = ": ".join(part for part in (str(self.where), self.summary) if part)
        return f"{problem}\n  hint: {self.remedy}" if self.remedy else problem

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``."""
        return {"severity": self.severity, "summary": self.summary, "remedy": self.remedy,
                "detail": self.detail, "where": str(self.where)}


def worst_first(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    """Sorted by severity, then by place."""
    def key(finding: Finding) -> tuple[int, str, int, int, str]:
        place = finding.where if isinstance(finding.where, Place) else Place(str(finding.where))
        return (finding.severity.rank, place.file, place.line, place.column, finding.summary)

    return tuple(sorted(findings, key=key))
