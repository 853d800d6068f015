"""Reports a cloud's throttling, which is neither an outage nor a failed job."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from fournines.drills.analysis.result import Row
from fournines.drills.checkers.jobs import JobRules
from fournines.drills.model.jobs import Job
from fournines.drills.model.verdict import Verdict
from fournines.findings import Finding, Severity

THROTTLING = "the cloud throttled requests with status 429"
REMEDY = "send fewer, with --interval and --job-pause, or ask the cloud's operator for a higher limit"
IN_TIME = "jobs that were throttled end in time"


def throttling_findings(rows: Sequence[Row], jobs: Sequence[Job]) -> list[Finding]:
    """A warning for each client path and each kind of job that was throttled."""
    details = {row.path: f"{row.throttled} of {row.requests} requests" for row in rows if row.throttled}
    waited_s: dict[str, list[float]] = {}
    for job in jobs:
        if job.throttled_s:
            waited_s.setdefault(job.kind, []).append(job.throttled_s)
    for kind, waits_s in waited_s.items():
        details[f"{kind} job"] = f"{len(waits_s)} waited, for {sum(waits_s):.0f} s in all"
    return [Finding(Severity.WARNING, THROTTLING, REMEDY, detail, where) for where, detail in details.items()]


def without_held_up(jobs: Sequence[Job], rules: JobRules) -> tuple[list[Job], list[Verdict]]:
    """The jobs that can be checked, and an unknown verdict if some were late only by their throttling."""
    checked, held_up = [], []
    for job in jobs:
        lenient = replace(rules, settle_s=rules.settle_s + job.throttled_s)
        if not job.error and rules.is_stuck(job) and not lenient.is_stuck(job):
            held_up.append(job)
        else:
            checked.append(job)
    if not held_up:
        return checked, []
    first = held_up[0]
    because = f"{len(held_up)} did not; {first.name} was throttled for {first.throttled_s:.0f} s"
    return checked, [Verdict(IN_TIME, None, because)]
