"""The fault and the return are two results of a recorded run, and the verdict is the worse one."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from fournines.drills.analysis.result import FAULT, RETURN, Result, result_from_data
from fournines.drills.model.schedule import Window
from fournines.drills.model.settings import TCP
from fournines.drills.store.reader import read_result, read_run
from fournines.drills.store.reevaluate import reevaluate
from fournines.drills.store.writer import OBSERVED, RunFolder
from report.recorded_runs import KEPT, disturbed, recorded_today

FAULT_S, BOOT = Window(0.0, 9.0), Window(22.0, 34.0)   # the undo is 20 s after the fault
ALWAYS, NEVER = Window(-10.0, 60.0), Window(0.0, 0.0)


def truths(result: Result) -> tuple[bool | None, ...]:
    return result.results[FAULT].truth, result.results[RETURN].truth, result.verdict.truth


@pytest.mark.parametrize(("down", "busy", "expected"), [
    pytest.param(NEVER, ALWAYS, (True, True, True), id="served"),
    pytest.param(BOOT, BOOT, (True, None, None), id="the boot saturates the host"),
    pytest.param(BOOT, NEVER, (True, False, False), id="the return interrupts a path"),
    pytest.param(FAULT_S, NEVER, (False, True, False), id="down beyond the target"),
    pytest.param(FAULT_S, BOOT, (False, True, False), id="a busy boot excuses no earlier gap"),
    pytest.param(FAULT_S, FAULT_S, (None, True, None), id="busy during the fault"),
    pytest.param(Window(0.0, 99.0), ALWAYS, (False, True, False), id="never served again"),
    pytest.param(Window(22.0, 99.0), ALWAYS, (True, False, False), id="down for good after the undo")])
def test_a_gap_counts_for_the_time_in_which_it_began(down: Window, busy: Window, expected: tuple[bool, ...],
                                                     tmp_path: Path) -> None:
    result = reevaluate(disturbed(tmp_path, TCP, down, busy))
    assert truths(result) == expected
    assert [(*row.truths, row.truth) for row in result.rows if row.path == TCP] == [expected]


def test_a_lost_write_breaks_the_fault_on_any_host(tmp_path: Path) -> None:
    folder = disturbed(tmp_path, TCP, BOOT, ALWAYS)
    observed = json.loads((folder / OBSERVED).read_text())
    del observed["rows"][0]["has"][0]
    (folder / OBSERVED).write_text(json.dumps(observed))
    assert truths(reevaluate(folder)) == (False, None, False)


@pytest.mark.parametrize("healthy", [False, None])
def test_becoming_healthy_counts_for_the_return(healthy: bool | None, tmp_path: Path) -> None:
    folder, observed = recorded_today(tmp_path)
    RunFolder(folder).write(OBSERVED, replace(observed, healthy_again=healthy).as_data())
    assert truths(reevaluate(folder)) == (True, healthy, healthy)


def rewrite(path: Path, change: Callable[[dict[str, Any]], dict[str, Any]]) -> None:
    lines = [change(json.loads(line)) for line in path.read_text().splitlines()]
    path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))


@pytest.mark.parametrize(("when", "expected"), [(Window(5.0, 15.0), (False, True, False)),
                                                (BOOT, (True, False, False))])
def test_two_vip_holders_count_for_their_time(when: Window, expected: tuple[bool, ...],
                                              tmp_path: Path) -> None:
    folder, run = disturbed(tmp_path, TCP, NEVER, ALWAYS), read_run(KEPT)
    rewrite(folder / "samples.jsonl", lambda line: {**line, "held": [run.spec.address]}
            if line["t"] - run.timeline.injected_s in when else line)
    assert truths(reevaluate(folder)) == expected


@pytest.mark.parametrize(("when", "expected"), [(Window(5.0, 15.0), (False, True, False)),
                                                (BOOT, (True, None, None))])
def test_a_busy_return_excuses_only_its_own_writer_changes(when: Window, expected: tuple[bool, ...],
                                                           tmp_path: Path) -> None:
    folder, zero_s = disturbed(tmp_path, TCP, NEVER, Window(16.0, 60.0)), read_run(KEPT).timeline.injected_s
    rewrite(folder / "history.jsonl", lambda line: {**line, "result": f"ctl{2 + int(line['t_sent']) % 2}"}
            if line.get("result") and line["t_sent"] - zero_s in when else line)
    assert truths(reevaluate(folder)) == expected


def test_both_results_are_stored(tmp_path: Path) -> None:
    result = reevaluate(disturbed(tmp_path, TCP, BOOT, BOOT))
    data = json.loads(json.dumps(result.as_data(), allow_nan=False))
    assert [data[key]["truth"] for key in (FAULT, RETURN, "verdict")] == ["true", "unknown", "unknown"]
    assert [(row[FAULT], row[RETURN]) for row in data["rows"] if row["path"] == TCP] == [("true", "unknown")]
    assert result_from_data(data, result.folder) == result


def test_the_stored_verdict_of_an_old_run_is_not_split() -> None:
    result = read_result(KEPT)
    assert (result.verdict.truth, result.results) == (True, {})
    assert (result.as_data()[FAULT], result.as_data()[RETURN]) == (None, None)
