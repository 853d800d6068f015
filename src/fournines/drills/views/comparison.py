"""Compares runs: the longest gap of each run, by drill and client path.

The 95th percentile is by nearest rank, so for few runs it equals the worst.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from statistics import median

from fournines.drills.analysis.confidence import at_least
from fournines.drills.analysis.result import truths_as_data
from fournines.drills.model.verdict import word
from fournines.drills.views.run_view import PathView, RunView, without_infinity

NONE: Mapping[str, Sequence[str]] = {}


@dataclass(frozen=True, slots=True)
class Cell:
    """One path in one run."""

    longest_s: float
    """The upper bound of its longest gap."""
    failed: int
    unknown: int
    lost: int | None
    """None if the path writes nothing, or could not be read back."""
    truth: bool | None


@dataclass(frozen=True, slots=True)
class ComparedRun:
    """One run in a comparison."""

    name: str
    when: str
    """The run's name without the drill's."""
    target: str
    recover_within_s: float
    truth: bool | None
    because: str
    cells: tuple[Cell | None, ...]
    """In the order of the group's paths. None for a path that the run did not have."""
    truths: tuple[bool | None, ...] = ()
    """Of the fault and of the return. Empty if the run has only one verdict."""


@dataclass(frozen=True, slots=True)
class PathSummary:
    """One path over all runs that had it. Times are infinite for a gap without an end."""

    path: str
    median_s: float
    p95_s: float
    worst_s: float
    failed: int
    unknown: int
    lost: int | None
    """None if no run has a count."""
    unread: int
    """The number of runs whose writes could not be read back."""


@dataclass(frozen=True, slots=True)
class Group:
    """The runs of one drill. Gaps of different faults are never combined."""

    drill: str
    runs: tuple[ComparedRun, ...]
    paths: tuple[PathSummary, ...]
    without_result: tuple[str, ...] = ()
    """The reason for each run without a verdict. These runs do not count as passed."""

    @property
    def count(self) -> int:
        """All runs, including those without a result."""
        return len(self.runs) + len(self.without_result)

    @property
    def coverage(self) -> float:
        """The lower bound of the success rate, with 95% confidence."""
        return at_least(self.kept(True), self.count)

    @property
    def flake_rate(self) -> float:
        """The share of runs whose verdict differs from the most common one."""
        ends = [self.kept(True), self.kept(False), self.kept(None) + len(self.without_result)]
        return 1 - max(ends) / self.count if self.count else 0.0

    def kept(self, truth: bool | None) -> int:
        """The number of runs with this verdict."""
        return sum(run.truth is truth for run in self.runs)


@dataclass(frozen=True, slots=True)
class Comparison:
    """One group for each drill."""

    groups: tuple[Group, ...]

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``; null where a gap had no end."""
        found = without_infinity([{**_with_words(asdict(group)), "good": group.kept(True),
                                   "count": group.count, "coverage_95": group.coverage,
                                   "flake_rate": group.flake_rate} for group in self.groups])
        return {"drills": found}


def compare(views: Sequence[RunView], without_result: Mapping[str, Sequence[str]] = NONE) -> Comparison:
    """Group the runs in the given order.

    ``without_result`` has each drill's reasons for runs without a verdict.
    """
    drills = dict.fromkeys((*(view.drill for view in views), *without_result))
    return Comparison(tuple(_group(drill, [view for view in views if view.drill == drill],
                                   tuple(without_result.get(drill, ()))) for drill in drills))


def _group(drill: str, views: Sequence[RunView], without_result: tuple[str, ...]) -> Group:
    names = tuple(dict.fromkeys(path.row.path for view in views for path in view.paths))
    by_name = [{path.row.path: path for path in view.paths} for view in views]
    runs = tuple(ComparedRun(view.name, view.name.replace(f"-{drill}", ""), view.target,
                             view.recover_within_s, view.verdict.truth,
                             view.verdict.because, tuple(_cell(paths.get(name)) for name in names),
                             view.truths)
                 for view, paths in zip(views, by_name, strict=True))
    summaries = tuple(_summary(name, [paths[name] for paths in by_name if name in paths]) for name in names)
    return Group(drill, runs, summaries, without_result)


def _cell(path: PathView | None) -> Cell | None:
    if path is None:
        return None
    return Cell(path.longest[1], path.row.failed, path.row.unknown, path.row.lost, path.row.truth)


def _summary(name: str, paths: Sequence[PathView]) -> PathSummary:
    longest_s = [path.longest[1] for path in paths]
    lost = [path.row.lost for path in paths if path.row.lost is not None]
    unread = sum(path.row.acknowledged is not None and path.row.lost is None for path in paths)
    return PathSummary(name, median(longest_s), percentile(longest_s, 0.95), max(longest_s),
                       sum(path.row.failed for path in paths), sum(path.row.unknown for path in paths),
                       sum(lost) if lost else None, unread)


def percentile(values: Sequence[float], share: float) -> float:
    """The smallest of the values that this share of them does not exceed (nearest rank)."""
    return sorted(values)[max(0, math.ceil(share * len(values)) - 1)]


def _with_words(group: dict[str, object]) -> dict[str, object]:
    """Write each truth as true, false or unknown."""
    def worded(value: object) -> object:
        match value:
            case dict():
                plain = {key: word(item) if key == "truth" else worded(item) for key, item in value.items()
                         if key != "truths"}
                return plain | truths_as_data(value["truths"]) if "truths" in value else plain
            case list() | tuple():
                return [worded(item) for item in value]
            case _:
                return value

    return {key: worded(value) for key, value in group.items()}
