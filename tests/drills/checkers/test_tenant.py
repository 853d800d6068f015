"""Tasks must complete, and the open connection must stay the same."""

from __future__ import annotations

from dataclasses import replace

from fournines.drills.checkers.tenant import completed, stayed_open
from fournines.drills.model.operation import OTHER_BYTES, Operation, Outcome
from fournines.drills.model.settings import CONNECTION, TRANSFER

TASK = Operation(TRANSFER, "upload", 0, "task", 90.0, 90.0, 490.0, Outcome.OK, result="64 MiB")


def test_a_task_may_take_any_time() -> None:
    verdict = completed(TRANSFER, TASK, 100.0)
    assert (verdict.truth, verdict.because) == (True, "it began 10 s before the fault and took 400 s; 64 MiB")


def test_a_task_that_never_ends_or_returns_other_bytes_fails() -> None:
    unfinished = replace(TASK, done_s=None, outcome=Outcome.UNKNOWN, error="never ended")
    assert completed(TRANSFER, unfinished, 100.0).truth is False
    assert completed(TRANSFER, replace(TASK, result=OTHER_BYTES), 100.0).truth is False


def test_the_connection_must_be_the_same_after_the_fault() -> None:
    def truth(*connections: str) -> bool | None:
        return stayed_open(CONNECTION, [
            replace(TASK, intended_s=second, result=number, outcome=Outcome.OK if number else Outcome.UNKNOWN)
            for second, number in enumerate(connections)], 0.5).truth

    assert truth("1", "", "1") is True
    assert truth("1", "", "2") is False
    assert truth("1", "", "") is None
