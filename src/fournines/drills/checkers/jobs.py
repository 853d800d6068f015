"""Checks of the jobs: those that a fault interrupts settle, all others succeed, and no data are wrong."""

from __future__ import annotations

import statistics
from collections.abc import Sequence
from dataclasses import dataclass, replace

from fournines.cluster.timers.timer import shown
from fournines.drills.model.jobs import NOT_LISTED, Job, JobKind
from fournines.drills.model.operation import OTHER_BYTES
from fournines.drills.model.schedule import Timeline
from fournines.drills.model.verdict import NOTHING_LEFT, Verdict

LATER_SUCCEED = "jobs that start after the recovery target succeed"
ALL_SUCCEED = "jobs succeed"
INTACT_DATA = "jobs read back what they wrote"
MOST_NAMED = 50   # jobs in a verdict's evidence


@dataclass(frozen=True, slots=True)
class Disturbance:
    """A period in which a fault may break jobs."""

    start_s: float
    end_s: float
    """When the recovery target has passed."""
    settles_from_s: float
    """The fault or, if the cluster could not serve during it, its end."""

    def interrupts(self, job: Job) -> bool:
        return job.began_s < self.end_s and (job.ended_s is None or job.ended_s >= self.start_s)


@dataclass(frozen=True, slots=True)
class JobRules:
    """What the jobs of one run are held to."""

    timeline: Timeline
    settle_s: float
    disturbances: Sequence[Disturbance] = ()
    """Empty without a fault. No job may fail then."""
    has_return: bool = False
    """Whether the run has a result for the undo."""

    def counted(self, jobs: Sequence[Job]) -> list[Job]:
        """Those that had not ended before the fault."""
        return [job for job in jobs if job.ended_s is None or job.ended_s >= self.timeline.injected_s]

    def settles_from_s(self, job: Job) -> float | None:
        """When an interrupted job's time to settle began. None if it was not interrupted.

        A later fault gives no more time to a job that had used up its time before.
        """
        from_s = None
        for disturbance in self.disturbances:
            if disturbance.interrupts(job) and (from_s is None
                                                or disturbance.start_s < from_s + self.settle_s):
                from_s = disturbance.settles_from_s
        return from_s

    def settled_after_s(self, job: Job) -> float:
        """How long an interrupted job took to end, or has taken so far."""
        ended_s = self.timeline.ended_s if job.ended_s is None else job.ended_s
        return max(0.0, ended_s - (self.settles_from_s(job) or job.began_s))

    def is_stuck(self, job: Job) -> bool:
        """Whether it took too long: to settle if it was interrupted, and otherwise for one step."""
        if self.settles_from_s(job) is not None:
            return self.settled_after_s(job) > self.settle_s
        return self.slowest(job)[0] > self.settle_s

    def slowest(self, job: Job) -> tuple[float, str]:
        """The duration and the description of its longest step, which may not have ended."""
        current_s = self.timeline.ended_s - job.step_began_s if job.ended_s is None else 0.0
        return max((job.slowest_s, job.slowest), (current_s, job.doing))


@dataclass(frozen=True, slots=True)
class JobRow:
    """One kind of job in the result table. A job that ended counts as succeeded, failed or stuck."""

    kind: str
    jobs: int
    interrupted: int
    succeeded: int
    failed: int
    """They ended with an error, and their owner could delete everything."""
    stuck: int
    settled_after_s: float | None
    """The longest time that an interrupted job took to end. None if there was none, or one never ended."""
    median_s: float | None
    """The duration of those that succeeded."""


def job_rows(jobs: Sequence[Job], rules: JobRules) -> tuple[JobRow, ...]:
    """A row for each kind."""
    counted = rules.counted(jobs)
    kinds = [kind for kind in JobKind if any(job.kind == kind for job in counted)]
    return tuple(_row(kind.value, [job for job in counted if job.kind == kind], rules) for kind in kinds)


def _row(kind: str, jobs: Sequence[Job], rules: JobRules) -> JobRow:
    interrupted = [job for job in jobs if rules.settles_from_s(job) is not None]
    in_time = [job for job in jobs if not rules.is_stuck(job)]
    durations_s = [job.ended_s - job.began_s for job in in_time if job.ended_s is not None and not job.error]
    settled_after_s = None
    if interrupted and all(job.ended_s is not None for job in interrupted):
        settled_after_s = max(map(rules.settled_after_s, interrupted))
    failed = sum(bool(job.error) for job in in_time)
    return JobRow(kind, len(jobs), len(interrupted), len(durations_s), failed, len(jobs) - len(in_time),
                  settled_after_s, statistics.median(durations_s) if durations_s else None)


def job_verdicts(jobs: Sequence[Job], rules: JobRules) -> list[Verdict]:
    """Without an injected fault, a check that has no jobs to examine is left out."""
    counted = rules.counted(jobs)
    interrupted = [job for job in counted if rules.settles_from_s(job) is not None]
    others = [job for job in counted if rules.settles_from_s(job) is None]
    verdicts = _of_others(others, rules) if others or rules.has_return or not interrupted else []
    if interrupted or rules.has_return:
        verdicts.append(_settle(interrupted, rules))
    if compared := [job for job in jobs if job.contents]:
        verdicts.append(_intact(compared, rules))
    return verdicts


def nothing_left(left: Sequence[str]) -> Verdict:
    """``left`` has a sentence on each resource that its owner could not delete at the end."""
    if seen := [sentence for sentence in left if NOT_LISTED not in sentence]:
        return Verdict(NOTHING_LEFT, False, f"{len(seen)} left, such as: {seen[0]}", tuple(left[:MOST_NAMED]))
    return Verdict(NOTHING_LEFT, None, left[0]) if left else Verdict(NOTHING_LEFT, True, "nothing is left")


def _of_others(jobs: Sequence[Job], rules: JobRules) -> list[Verdict]:
    """A job counts for the return if it began or failed after the undo."""
    if not rules.has_return:
        return [_succeed(LATER_SUCCEED if rules.disturbances else ALL_SUCCEED, jobs, rules)]
    during, after = [], []
    for job in jobs:
        if (job.failed_s or job.began_s) < rules.timeline.healed_s:
            during.append(job)
        else:
            after.append(job)
    on_return = replace(_succeed(f"{LATER_SUCCEED} on return", after, rules), on_return=True)
    return [_succeed(LATER_SUCCEED, during, rules), on_return] if during else [on_return]


def _succeed(question: str, jobs: Sequence[Job], rules: JobRules) -> Verdict:
    if bad := [job for job in jobs if job.error or rules.is_stuck(job)]:
        return _naming(question, False, f"{len(bad)} of {len(jobs)} did not", bad, rules)
    if running := [job for job in jobs if job.ended_s is None]:
        return _naming(question, None, f"{len(running)} of {len(jobs)} had not ended", running, rules)
    if not jobs:
        return Verdict(question, None, "no such job ran")
    return Verdict(question, True, f"all {len(jobs)} did")


def _settle(jobs: Sequence[Job], rules: JobRules) -> Verdict:
    question = f"jobs that the fault interrupted settle within {shown(rules.settle_s)}"
    if stuck := [job for job in jobs if rules.is_stuck(job)]:
        return _naming(question, False, f"{len(stuck)} of {len(jobs)} did not", stuck, rules)
    if running := [job for job in jobs if job.ended_s is None]:
        return _naming(question, None, f"{len(running)} of {len(jobs)} had not ended", running, rules)
    if not jobs:
        return Verdict(question, None, "no job ran then")
    failed = [job for job in jobs if job.error]
    return Verdict(question, True, f"{len(jobs) - len(failed)} succeeded and {len(failed)} failed and were "
                                   f"deleted, the last after {max(map(rules.settled_after_s, jobs)):.0f} s",
                   tuple(_story(job, rules) for job in failed[:MOST_NAMED]))


def _intact(jobs: Sequence[Job], rules: JobRules) -> Verdict:
    if wrong := [job for job in jobs if job.contents == OTHER_BYTES]:
        return _naming(INTACT_DATA, False, f"{len(wrong)} of {len(jobs)} did not", wrong, rules)
    kinds = ", ".join(dict.fromkeys(job.kind for job in jobs))
    return Verdict(INTACT_DATA, True, f"{len(jobs)} compared their data: {kinds}")


def _naming(question: str, truth: bool | None, count: str, jobs: Sequence[Job], rules: JobRules) -> Verdict:
    stories = tuple(_story(job, rules) for job in jobs[:MOST_NAMED])
    return Verdict(question, truth, f"{count}; {stories[0]}", stories if len(jobs) > 1 else ())


def _story(job: Job, rules: JobRules) -> str:
    """Such as ``backup job 3 began at +41 s, waited 310 s to create the backup (...), and never ended``."""
    zero_s = rules.timeline.injected_s
    parts = [f"{job.name} began at {job.began_s - zero_s:+.0f} s"]
    if job.failed_s is not None:
        parts.append(f"failed at {job.failed_s - zero_s:+.0f} s to {job.error}")
    if rules.is_stuck(job) or job.ended_s is None:
        took_s, step = rules.slowest(job)
        parts.append(f"waited {took_s:.0f} s to {step}")
    parts.append("and never ended" if job.ended_s is None else f"and ended at {job.ended_s - zero_s:+.0f} s")
    return ", ".join(parts)
