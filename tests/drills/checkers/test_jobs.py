"""The checks of jobs. The fault is at 100 s, its target 30 s, its undo at 500 s, and the end at 900 s."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fournines.drills.checkers.jobs import (
    ALL_SUCCEED,
    INTACT_DATA,
    LATER_SUCCEED,
    Disturbance,
    JobRow,
    JobRules,
    job_rows,
    job_verdicts,
    nothing_left,
)
from fournines.drills.model.jobs import INTACT, Job
from fournines.drills.model.operation import OTHER_BYTES
from fournines.drills.model.schedule import Timeline
from fournines.drills.model.verdict import Verdict

RULES = JobRules(Timeline(50.0, 100.0, 500.0, 900.0), 300.0, [Disturbance(100.0, 130.0, 100.0)], True)
SETTLE, ON_RETURN = "jobs that the fault interrupted settle within 300 s", f"{LATER_SUCCEED} on return"


def job(began_s: float, ended_s: float | None, failed_s: float | None = None, slowest_s: float = 5.0) -> Job:
    return Job("backup", int(began_s), began_s, "create the backup", began_s, "backup b is creating", ended_s,
               "create the backup: status 503" if failed_s else "", failed_s, "create the backup", slowest_s)


GOOD = [job(10, 40, 20), job(90, 120), job(140, 160), job(510, 530)]


def checked(*more: Job, rules: JobRules = RULES) -> dict[str, Verdict]:
    return {verdict.question: verdict for verdict in job_verdicts([*GOOD, *more], rules)}


def missed(*more: Job, rules: JobRules = RULES) -> dict[str, bool | None]:
    return {question: verdict.truth for question, verdict in checked(*more, rules=rules).items()
            if not verdict.truth}


@pytest.mark.parametrize(("another", "expected"), [
    (job(95, 390, 101), {}),                               # it failed, and was deleted in time
    (job(129, 135, 130), {}),                              # it began within the target
    (job(95, 401, 101), {SETTLE: False}),
    (job(95, 520), {SETTLE: False}),                       # the node's return finished it
    (job(95, None), {SETTLE: False}),
    (job(131, 140, 132), {LATER_SUCCEED: False}),
    (job(131, 520, slowest_s=380), {LATER_SUCCEED: False}),   # it waited for the dead node
    (job(131, 520, slowest_s=80), {}),                        # it was only slow
    (job(131, None), {LATER_SUCCEED: False}),
    (job(490, 510, 505), {ON_RETURN: False}),
    (job(890, None), {ON_RETURN: None})])
def test_each_job_is_held_to_one_check(another: Job, expected: dict[str, bool | None]) -> None:
    assert missed(another) == expected


def test_a_stuck_job_is_named_with_its_resource() -> None:
    assert checked(job(95, None))[SETTLE].because == (
        "1 of 2 did not; backup job 95 began at -5 s, waited 805 s to create the backup (backup b is "
        "creating), and never ended")


def test_a_second_fault_does_not_excuse_a_job_that_was_stuck_before() -> None:
    twice = replace(RULES, disturbances=[*RULES.disturbances, Disturbance(450.0, 480.0, 450.0)])
    assert missed(job(95, 460), rules=twice) == {SETTLE: False}
    assert missed(job(440, 700, 451), rules=twice) == {}


def test_without_a_fault_no_job_may_fail() -> None:
    planned = JobRules(RULES.timeline, 300.0)
    assert list(checked(rules=planned)) == [ALL_SUCCEED]
    assert missed(job(95, 110, 101), rules=planned) == {ALL_SUCCEED: False}


def test_wrong_contents_fail_even_in_an_interrupted_job() -> None:
    assert checked(replace(job(95, 110), contents=INTACT))[INTACT_DATA].truth is True
    assert missed(replace(job(95, 110, 105), contents=OTHER_BYTES)) == {INTACT_DATA: False}


def test_what_is_left_fails_and_what_cannot_be_listed_is_unknown() -> None:
    unlisted, stuck = "the images cannot be listed: ConnectError", "volume v is deleting"
    assert [nothing_left(left).truth for left in ((), (unlisted,), (unlisted, stuck))] == [True, None, False]


def test_the_table_counts_the_jobs_since_the_fault() -> None:
    assert job_rows([*GOOD, job(95, 150, 101), job(131, None)], RULES) == (
        JobRow("backup", 5, 2, 3, 1, 1, 50.0, 20.0),)
