"""Reads a run folder. Errors name the file and a remedy.

The oldest runs have no ``timeline.json``. Their times are inferred from the samples. They ran in container
labs, whose nodes share one clock.
"""

from __future__ import annotations

import json
import os
import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import TypeAlias, TypeVar

from fournines.bounded import read_limited, read_lines
from fournines.drills.analysis.result import Result, result_from_data
from fournines.drills.analysis.spec import Spec, spec_from_data
from fournines.drills.checkers.owners import SILENCE_S, Sample
from fournines.drills.clients import history
from fournines.drills.model.operation import History
from fournines.drills.model.outside import Mark
from fournines.drills.model.schedule import Injection, Timeline
from fournines.drills.model.stored import Data, parse
from fournines.drills.observe.sampling import Offset, Sampling, Session
from fournines.drills.store.old_keys import with_current_keys
from fournines.drills.store.writer import SPEC, TIMELINE, UNDO, VERDICT, RunFolder
from fournines.errors import DrillError
from fournines.limits import STORED_BYTES

OLD_RUN = ("An older version recorded this run, without the times of the fault and the undo. "
           "Both are inferred from the target's samples, and may be wrong by a second.")
ONLY_FIRST = ("This drill has several faults, but an older version recorded only "
              "the first injection and the last undo.")
TORN = "{} ends in an incomplete line, which was ignored. Its writer was interrupted."
STILL_BROKEN = (f"{UNDO} exists, so the fault has not been undone. The next `fournines drill run` on "
                "this cluster undoes it.")
NO_VERDICT = "the run has no verdict (refused, interrupted or killed), so there is nothing to report"
ANOTHER_RUN = "name another run, or run the drill again"
ONE_CLOCK = Offset(0.0, 0.0)

Value = TypeVar("Value")
SessionKey: TypeAlias = tuple[str, int]   # the node and the number of its session
Clocks: TypeAlias = Mapping[SessionKey, Offset]


@dataclass(frozen=True, slots=True)
class Record:
    """The raw data of a run."""

    spec: Spec
    timeline: Timeline
    injections: tuple[Injection, ...]
    """The injections, in order."""
    history: History
    sampling: Sampling
    notes: tuple[str, ...] = ()
    """Remarks on anything unusual in the folder."""
    marks: tuple[Mark, ...] = ()
    """The moments that the operator labelled."""

    @property
    def elsewhere(self) -> dict[str, Mapping[str, tuple[Sample, ...]]]:
        """Each node's samples of every volume and of every VIP except the service VIP."""
        return {what: self.sampling.samples(what) for what in self.sampling.ever_held()
                if what != self.spec.address}


@dataclass(frozen=True, slots=True)
class Recorded:
    """A run with its result. Fields without a description are those of ``Record``."""

    folder: Path
    spec: Spec
    result: Result
    timeline: Timeline
    injections: tuple[Injection, ...]
    history: History
    samples: Mapping[str, tuple[Sample, ...]]
    """Each node's samples of the service VIP."""
    elsewhere: Mapping[str, Mapping[str, tuple[Sample, ...]]]
    notes: tuple[str, ...] = ()
    marks: tuple[Mark, ...] = ()

    @property
    def name(self) -> str:
        """UTC time and drill."""
        return self.folder.resolve().name


@dataclass(frozen=True, slots=True)
class _Times(Timeline):
    """The content of ``timeline.json``."""

    clocks: Mapping[str, list[Mapping[str, float | None]]]
    """For each node, the ``Offset`` of each session. Its bounds are null if it was never measured."""
    injections: tuple[Injection, ...] = ()
    marks: tuple[Mark, ...] = ()


def read_run(path: Path) -> Recorded:
    """The run in a folder. Raises ``DrillError``."""
    result = read_result(path)
    record = read_record(path, result.target)
    return Recorded(path, record.spec, result, record.timeline, record.injections, record.history,
                    record.sampling.samples(record.spec.address), record.elsewhere, record.notes,
                    record.marks)


def read_result(path: Path) -> Result:
    """The stored result of a run. Raises ``DrillError``."""
    if not path.is_dir():
        raise DrillError(f"{path} is not a run folder",
                         hint="name one below runs/; drill run prints it at its end")
    return read_values(path / VERDICT, lambda data: result_from_data(data, path), NO_VERDICT)


def read_record(path: Path, target: str) -> Record:
    """The raw data in a run folder. ``target`` is the node that got the fault. Raises ``DrillError``."""
    folder = RunFolder(path)
    spec = read_values(path / SPEC, spec_from_data)
    asked = _history(folder.history)
    recorded = (path / TIMELINE).exists()
    times = read_values(path / TIMELINE, lambda data: parse(_Times, data)) if recorded else None
    sampling = _sampling(folder.samples, _clocks(times) if times else None)
    notes = [TORN.format(item.name) for item in (folder.history, folder.samples) if _is_torn(item)]
    if (path / UNDO).exists():
        notes.append(STILL_BROKEN)
    if times is None:
        timeline = _inferred(asked, sampling.samples(spec.address).get(target, ()), spec, folder.samples)
        notes.append(OLD_RUN)
    else:
        timeline = Timeline(times.began_s, times.injected_s, times.healed_s, times.ended_s)
    injections, marks = (times.injections, times.marks) if times else ((), ())
    if not injections:
        injections = (_the_first(spec, target, timeline),)
        notes += [ONLY_FIRST] if spec.several else []
    return Record(spec, timeline, injections, asked, sampling, tuple(notes), marks)


def read_values(path: Path, convert: Callable[[Data], Value], missing: str = "",
                hint: str = ANOTHER_RUN) -> Value:
    """Apply ``convert`` to a JSON file. ``missing`` explains its absence. Raises ``DrillError``."""
    try:
        with _reading(path, missing):
            data = json.loads(read_limited(path, STORED_BYTES))
        if not isinstance(data, dict):
            raise TypeError("it is not an object")
        return convert(with_current_keys(path.name, data))
    except KeyError as problem:
        raise DrillError(f"{path} cannot be used: it lacks {problem.args[0]}", hint=hint) from None
    except (ValueError, TypeError, RecursionError) as problem:
        raise DrillError(f"{path} cannot be used: {problem}", hint=hint) from None


def _lines(path: Path) -> Iterator[bytes]:
    """Without an incomplete last one."""
    with _reading(path):
        yield from (line for line in read_lines(path) if line.endswith(b"\n"))


@contextmanager
def _reading(path: Path, missing: str = "") -> Iterator[None]:
    try:
        yield
    except FileNotFoundError:
        raise DrillError(f"{path} is missing{missing and ': '}{missing}", hint=ANOTHER_RUN) from None
    except OSError as problem:
        raise DrillError(f"{path} cannot be read: {problem.strerror}",
                         hint="check the file and its permissions, then try again") from None


def _is_torn(path: Path) -> bool:
    with _reading(path), path.open("rb") as file:
        file.seek(max(0, os.fstat(file.fileno()).st_size - 1))
        return file.read(1) not in (b"\n", b"")


def _history(path: Path) -> History:
    try:
        with _reading(path):
            found = history.read(path)
    except KeyError as problem:
        raise DrillError(f"{path} cannot be used: an event lacks {problem.args[0]}",
                         hint=ANOTHER_RUN) from None
    except (ValueError, OverflowError) as problem:
        raise DrillError(f"{path} cannot be used: {problem}", hint=ANOTHER_RUN) from None
    except sqlite3.OperationalError as problem:
        raise DrillError(f"{path} cannot be sorted in a temporary file: {problem}",
                         hint="make room in $TMPDIR or /var/tmp, then run fournines drill judge") from None
    if not found.operations:
        raise DrillError(f"{path} cannot be used: it has no requests", hint=ANOTHER_RUN)
    return found


def _sampling(path: Path, clocks: Clocks | None) -> Sampling:
    """The recorded samples. Without ``clocks``, all nodes share one clock."""
    sessions = {key: Session(offset) for key, offset in (clocks or {}).items()}
    for count, line in enumerate(_lines(path), 1):
        try:
            said = json.loads(line)
            key = (str(said["node"]), int(said.get("session", 0)))
            sessions.setdefault(key, Session(ONE_CLOCK if clocks is None else Offset())).hear(said, now_s=0.0)
        except (ValueError, TypeError, KeyError, AttributeError, RecursionError):
            raise DrillError(f"{path} cannot be used: line {count} is not a sample",
                             hint=ANOTHER_RUN) from None
    found = Sampling()
    for key in sorted(sessions):
        found.sessions.setdefault(key[0], []).append(sessions[key])
    return found


def _clocks(times: _Times) -> Clocks:
    clocks = {}
    for node, sessions in times.clocks.items():
        for number, bounds in enumerate(sessions):
            lo_s, hi_s = bounds.get("lo_s"), bounds.get("hi_s")
            clocks[node, number] = Offset() if lo_s is None or hi_s is None else Offset(lo_s, hi_s)
    return clocks


def _the_first(spec: Spec, target: str, timeline: Timeline) -> Injection:
    """The first injection, reconstructed from the drill's description."""
    return Injection(_words(spec.act, spec.broken), _words(spec.undo, spec.broken), target,
                     timeline.injected_s, timeline.healed_s)


def _words(act: str, broken: str) -> str:
    """``power off``; ``hang mariadb.service``; ``cut management``."""
    return " ".join(filter(None, (act.replace("_", " "), broken)))


def _inferred(asked: History, target: Sequence[Sample], spec: Spec, path: Path) -> Timeline:
    """For a run without a timeline.

    The target's longest silence begins with the fault, and the requests span the run.
    """
    moments = sorted(item.lo_s for item in target)
    silences = [(later_s - earlier_s, earlier_s) for earlier_s, later_s in pairwise(moments)]
    length_s, injected_s = max(silences, default=(0.0, 0.0))
    if length_s <= SILENCE_S:
        raise DrillError(f"{path} does not show when the fault began, and {TIMELINE} is missing",
                         hint="run the drill again: this version records it")
    due = [item.intended_s for item in asked.operations]
    return Timeline(min(due), injected_s, injected_s + spec.observe_s, max(due))
