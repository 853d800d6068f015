"""Recorded drill runs, one JSON line each, so that runs from several sittings can form one table."""

from __future__ import annotations

import json
import math
import time
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from fournines.drills.store.reevaluate import reevaluate


@dataclass(frozen=True, slots=True)
class Run:
    """One drill run. The field names are the keys of the ``.jsonl`` files."""

    at: str
    example: str
    """The name of the cluster file in examples/."""
    drill: str
    profile: str
    target: str
    truth: bool | None
    """Whether the recovery target was met. None if unknown."""
    gaps_s: Mapping[str, float | None]
    """The upper bound of each client path's longest gap. None if the gap did not end."""
    refused: Mapping[str, int]
    """Each path's failed requests."""
    lost: int
    """Acknowledged writes that were lost."""
    folder: str
    unanswered: Mapping[str, int] | None = None
    """Each path's requests that timed out or had an unknown outcome. None in older records."""
    additions_s: float | None = None
    """The time for a million additions just before the run, because a shared host's speed varies. None in
    older records."""

    @property
    def kept(self) -> bool:
        return self.truth is True

    @classmethod
    def of(cls, example: str, profile: str, at: str, result: Mapping[str, Any]) -> Run:
        """From the output of ``drill run --json``."""
        rows = result["rows"]
        return cls(at, example, result["drill"], profile, result["target"],
                   {"true": True, "false": False}.get(result["verdict"]["truth"]),
                   {row["path"]: row["gap_upper_s"] for row in rows},
                   {row["path"]: row["failed"] for row in rows},
                   sum(row["lost"] or 0 for row in rows), result["folder"],
                   {row["path"]: row["unknown"] for row in rows})

    def reevaluated(self, root: Path) -> Run:
        """Re-evaluate with the current checkers, if the run's folder still exists below ``root``."""
        folder = root / self.folder
        if not folder.is_dir():
            return self
        now = Run.of(self.example, self.profile, self.at, reevaluate(folder).as_data())
        return replace(now, folder=self.folder, additions_s=self.additions_s)

    def gap_s(self, path: str) -> float:
        """Infinite if the gap did not end."""
        gap_s = self.gaps_s[path]
        return math.inf if gap_s is None else gap_s

    def line(self) -> str:
        gaps = "  ".join(f"{path} {seconds(self.gap_s(path))}" for path in self.gaps_s)
        kept = {True: "kept", False: "broken", None: "unknown"}[self.truth]
        return f"{self.profile}, {self.drill}: {kept}: {gaps}   {self.folder}"


def million_additions_s() -> float:
    """CPU time, which shows the CPU's speed regardless of other load."""
    began_s, total = time.process_time(), 0
    for number in range(1_000_000):
        total += number
    return time.process_time() - began_s


def seconds(value_s: float) -> str:
    return "no end" if math.isinf(value_s) else f"{value_s:.2f} s"


def keep(run: Run, file: Path) -> None:
    """Append a run to the file."""
    with file.open("a", encoding="utf-8") as kept:
        kept.write(json.dumps(asdict(run)) + "\n")


def read(file: Path) -> Iterator[Run]:
    """All runs in the file."""
    for line in file.read_text(encoding="utf-8").splitlines():
        yield Run(**json.loads(line))
