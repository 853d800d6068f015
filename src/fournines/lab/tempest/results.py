"""Reads the outcome of each test from the CSV that ``subunit2csv`` prints."""

from __future__ import annotations

import csv
import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path


@dataclass(frozen=True, slots=True)
class Results:
    """Test names by outcome. A class that fails or is skipped in its setup counts once."""

    passed: tuple[str, ...]
    failed: tuple[str, ...]
    skipped: tuple[str, ...]
    directory: Path
    """Where the configuration, the log and stestr's repository are."""
    missing: tuple[str, ...] = ()
    """The tests of a list that this version of Tempest does not have, or that are excluded."""

    def __str__(self) -> str:
        return (f"{len(self.passed)} passed, {len(self.failed)} failed, {len(self.skipped)} skipped"
                + (f", {len(self.missing)} not found" if self.missing else ""))


def parse_results(text: str, directory: Path) -> Results:
    """Any outcome other than a success or a skip is a failure."""
    passed: list[str] = []
    failed: list[str] = []
    skipped: list[str] = []
    for row in csv.DictReader(text.splitlines()):
        outcome = {"success": passed, "xfail": passed, "skip": skipped}.get(row["status"], failed)
        outcome.append(row["test"].partition("[")[0])
    return Results(tuple(passed), tuple(failed), tuple(skipped), directory)


def with_missing(results: Results, names: Sequence[str]) -> Results:
    """The results with those of the named tests that have none, not even through their class's setup."""
    seen = {re.sub(r"^setUpClass \((.*)\)$", r"\1", name)
            for name in (*results.passed, *results.failed, *results.skipped)}
    return replace(results, missing=tuple(name for name in names
                                          if not {name, name.rpartition(".")[0]} & seen))
