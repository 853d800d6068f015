"""The latest result of each long test, which ``make test-long`` records in results.json."""

from __future__ import annotations

import json
import os
import subprocess
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any

import pytest

from fournines.durable import write_durably

FILE = Path(__file__).with_name("results.json")
Results = Mapping[str, Mapping[str, Any]]


def read(file: Path = FILE) -> dict[str, dict[str, Any]]:
    """By test: its ``result``, ``commit`` and ``seconds``, and ``kept_lab`` if it ran on one. Its set-up,
    which may have built a lab, is apart in ``build_seconds`` if that took a second or more."""
    return json.loads(file.read_text(encoding="utf-8")) if file.exists() else {}


def commit_of(root: Path) -> str:
    """The commit that is checked out, with ``-dirty`` if code or examples differ from it."""
    def git(*words: str) -> str:
        return subprocess.run(["git", "-C", root, *words], capture_output=True, text=True,
                              check=False).stdout.strip()

    edits = git("status", "--porcelain", "--", "src", "tests", "examples", f":!tests/{FILE.name}")
    return (git("rev-parse", "--short=8", "HEAD") or "unknown") + ("-dirty" if edits else "")


class Recorder:
    """A pytest plugin. It writes after each test, so that an interrupted run keeps what has finished."""

    def __init__(self, file: Path, commit: str) -> None:
        self._file, self._commit = file, commit
        self._phases: list[pytest.TestReport] = []

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._phases = [report] if report.when == "setup" else [*self._phases, report]
        if report.when != "teardown":
            return
        outcomes = {phase.outcome for phase in self._phases}
        result = next(outcome for outcome in ("failed", "skipped", "passed") if outcome in outcomes)
        if result == "passed" and all(phase.when != "call" for phase in self._phases):
            return   # with --setup-only, the test itself has not run
        setup, *others = self._phases
        entry = {"result": result, "commit": self._commit,
                 "seconds": round(sum(phase.duration for phase in others), 1)}
        if setup.duration >= 1:
            entry["build_seconds"] = round(setup.duration, 1)
        if os.environ.get("KEEP_LAB"):
            entry["kept_lab"] = True
        write(self._file, {**read(self._file), report.nodeid: entry})


def write(file: Path, results: Results) -> None:
    """One line for each test, so that a diff shows what has run."""
    lines = (f" {json.dumps(test)}: {json.dumps(results[test])}" for test in sorted(results))
    write_durably(file, ("{\n" + ",\n".join(lines) + "\n}\n").encode())
    file.chmod(0o644)


def drop_stale(file: Path, tests: Collection[str]) -> None:
    """Remove the results of tests that no longer exist. ``tests`` are the IDs of all that do."""
    recorded = read(file)
    if recorded.keys() - tests:
        write(file, {test: entry for test, entry in recorded.items() if test in tests})


def summary(tests: Sequence[str], results: Results) -> str:
    """The time and results of an area's tests. A time is given only if all of them have run."""
    entries = [results[test] for test in tests if test in results]
    if not entries:
        return "not recorded"
    counts = Counter(entry["result"] for entry in entries)
    if len(entries) < len(tests):
        counts["not recorded"] = len(tests) - len(entries)
    outcome = ", ".join(f"{number} {result}" for result, number in counts.items())
    if len(entries) < len(tests):
        return outcome
    kept = " on a kept lab" if any(entry.get("kept_lab") for entry in entries) else ""
    build_s = sum(entry.get("build_seconds", 0) for entry in entries)
    total_s = build_s + sum(entry["seconds"] for entry in entries)
    building = f" ({build_s / 60:.0f} to build)" if build_s >= 60 else ""
    return f"{total_s / 60:.0f} min{building}{kept}: {outcome}"
