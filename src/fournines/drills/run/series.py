"""A series of drills and their results, stored as ``series.json`` above the runs' folders."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from fournines.drills.analysis.expectation import Expectation
from fournines.drills.analysis.result import Result
from fournines.drills.model.drill import Drill
from fournines.drills.model.stored import Data, dump, parse
from fournines.drills.model.verdict import Truth, Verdict, merge
from fournines.drills.run.retarget import name_of, target_of
from fournines.drills.store.reader import read_values
from fournines.drills.store.writer import RunFolder

SERIES = "series.json"


@dataclass(frozen=True, slots=True)
class Planned:
    """A drill with its options."""

    drill: Drill
    named: str = ""
    """A node or a role from ``retarget.py`` that replaces the drill's target."""
    seed: int = 0
    """Chooses among equal targets."""
    expect: tuple[Expectation, ...] = ()
    """The user's own checks."""
    keep_watch: bool = False
    """The user chose the fault's duration."""

    @property
    def name(self) -> str:
        """The name of its run."""
        return name_of(self.drill, self.named)

    @property
    def is_drawn(self) -> bool:
        """Whether the seed chooses its target."""
        target = target_of(self.drill, self.named)
        return target is not None and target.is_drawn


@dataclass(frozen=True, slots=True)
class Attempt:
    """The outcome of one drill in a series."""

    number: int
    """Its position, from 1."""
    drill: str
    named: str
    seed: int
    target: str = ""
    truth: Truth = None
    because: str = ""
    folder: str = ""
    """The name of its run folder. Empty if it has no verdict; ``because`` then says why."""


@dataclass(frozen=True, slots=True)
class Series:
    """A series and its outcomes so far."""

    title: str
    folder: Path
    asked: int
    """The number of planned drills."""
    attempts: tuple[Attempt, ...] = ()
    stopped: str = ""
    """Why it ended early. Empty if it did not."""
    interrupted: bool = False
    """Whether the user ended it."""

    def with_attempt(self, attempt: Attempt) -> Series:
        return replace(self, attempts=(*self.attempts, attempt))

    def reevaluation(self, results: Sequence[Result]) -> Series:
        """With the new verdicts of these runs."""
        now = {result.folder.resolve().name: result.verdict for result in results}
        return replace(self, attempts=tuple(
            replace(item, truth=now[item.folder].truth, because=now[item.folder].because)
            if item.folder in now else item for item in self.attempts))

    @property
    def verdict(self) -> Verdict:
        """The worst verdict. An incomplete series is at best unknown."""
        verdicts = [Verdict(f"run {item.number}, {item.drill}", item.truth, item.because)
                    for item in self.attempts]
        if self.stopped:
            verdicts.append(Verdict(f"{len(self.attempts)} of {self.asked} drills were run", None,
                                    self.stopped))
        return merge(self.title, verdicts)

    def write(self) -> None:
        """Write ``series.json`` durably, so that completed runs survive a crash."""
        data = dump(self)
        del data["folder"]
        RunFolder(self.folder).write(SERIES, data)


def attempted(number: int, planned: Planned, result: Result) -> Attempt:
    """An attempt with a verdict."""
    return Attempt(number, planned.name, planned.named, planned.seed, result.target,
                   result.verdict.truth, result.verdict.because, result.folder.name)


def without_result(number: int, planned: Planned, because: str) -> Attempt:
    """An attempt without a verdict."""
    return Attempt(number, planned.name, planned.named, planned.seed, because=because)


def is_series(path: Path) -> bool:
    """Whether the folder is that of a series, and not of one run."""
    return (path / SERIES).is_file()


def read_series(path: Path) -> Series:
    """Read ``series.json``. Raises ``DrillError``."""
    def convert(data: Data) -> Series:
        return parse(Series, {**data, "attempts": data["attempts"], "folder": str(path)})

    return read_values(path / SERIES, convert, hint="name the folders of its runs")


def times(drill: Drill, count: int, seed: int, named: str = "",
          expect: Sequence[Expectation] = ()) -> tuple[Planned, ...]:
    """The same drill ``count`` times, with consecutive seeds."""
    return tuple(Planned(drill, named, seed + offset, tuple(expect)) for offset in range(count))


def seeds(planned: Sequence[Planned]) -> str:
    """The seeds that choose a target, such as ``17`` or ``17 to 36``. Empty if none does."""
    drawn = [item.seed for item in planned if item.is_drawn]
    if not drawn:
        return ""
    return str(drawn[0]) if len(set(drawn)) == 1 else f"{min(drawn)} to {max(drawn)}"


def run_folders(paths: Iterable[Path]) -> Iterator[Path]:
    """The run folders, with each series expanded."""
    for path in paths:
        if is_series(path):
            yield from (path / item.folder for item in read_series(path).attempts if item.folder)
        else:
            yield path
