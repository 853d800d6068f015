"""The result of one poll, which the monitoring formats and the live status show."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

from fournines.blueprint.node_names import name_list
from fournines.engine.status import State, Status
from fournines.engine.verify import Checked
from fournines.errors import ClusterFileError, FourninesError
from fournines.findings import worst_first


@dataclass(frozen=True, slots=True)
class Poll:
    """One reading of the cluster. Unreachable nodes are part of the result and do not fail a poll."""

    ended_s: float
    """Seconds since the epoch."""
    duration_s: float
    status: Status | None = None
    """None if the poll failed."""
    checked: tuple[Checked, ...] = ()
    error: str = ""
    """Why the poll failed, such as an invalid cluster file."""

    @property
    def at(self) -> str:
        """When the poll ended, in UTC (RFC 3339)."""
        return datetime.fromtimestamp(self.ended_s, UTC).isoformat(timespec="seconds")

    def as_data(self) -> dict[str, object]:
        """Plain data for ``status --watch --json``."""
        return {"at": self.at, **(self.status.as_data() if self.status else {"error": self.error})}


def state_words(status: Status) -> str:
    """What follows the cluster's name, such as ``is available``."""
    if failing := [each.name for each in status.services if each.holds is False]:
        return f"has an outage: {', '.join(failing)}"
    return {State.AVAILABLE: "is available", State.DEGRADED: "is degraded",
            State.OUTAGE: "is not fully available", State.UNKNOWN: "is in an unknown state"}[status.state]


def health_line(status: Status, checked: Sequence[Checked]) -> str:
    """Availability, unreachable nodes and the most severe unmet invariant, on one line."""
    findings = worst_first(item.finding for item in checked if item.finding is not None)
    parts = [f"{status.cluster} {state_words(status)}",
             f"{len(checked) - len(findings)} of {len(checked)} invariants hold"]
    if status.gone:
        parts.append(f"unreachable: {name_list(status.gone)}")
    if findings:
        parts.append(findings[0].summary + (f", and {len(findings) - 1} more" if findings[1:] else ""))
    return "; ".join(parts)


def error_line(problem: Exception) -> str:
    """An error with its place and remedy, on one line."""
    if isinstance(problem, ClusterFileError) and problem.findings:
        first = problem.findings[0]
        text, hint = f"{problem.message}: {first.where}: {first.summary}", first.remedy
    elif isinstance(problem, FourninesError):
        text, hint = problem.message, problem.hint
    else:
        text, hint = f"{type(problem).__name__}: {problem}", ""
    return " ".join((f"{text} (hint: {hint})" if hint else text).split())
