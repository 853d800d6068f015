"""Turns a failure into unknown where a saturated lab host can explain it.

Lab nodes and clients share the host's CPUs. While none is idle, responses are late and health checks time out
whatever the cluster does. Only checks of timing are treated this way. A lost write, two owners of a VIP and a
path that never answers again stay failures.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from fournines.drills.analysis.evidence import Evidence
from fournines.drills.checkers.gaps import PathMeasure
from fournines.drills.model.operation import Operation, Outcome
from fournines.drills.model.schedule import Window
from fournines.drills.model.verdict import Verdict
from fournines.drills.observe.host_cpu import OVERLOADED, is_saturated, saturated_s


def of_recovery(verdict: Verdict, measured: PathMeasure, operations: Sequence[Operation], evidence: Evidence,
                limit_s: float) -> Verdict:
    """A path's recovery verdict, with the host's load considered.

    It becomes unknown if every gap is within ``limit_s`` once its saturated seconds are subtracted.
    """
    timeline, readings = evidence.timeline, evidence.cpu_load
    if verdict.truth is None and not measured.steady_before:
        return with_reason(verdict, evidence, Window(timeline.began_s, timeline.injected_s))
    if verdict.truth is not False:
        return verdict
    most_s = 0.0
    for gap in measured.gaps:
        if math.isinf(gap.served_again_s):
            # Late responses show that the path works. Without any, it has not recovered.
            since_s = max(gap.start_s, timeline.healed_s)
            answered = any(item.outcome is Outcome.OK and item.intended_s >= since_s for item in operations)
            if not answered:
                return verdict
        for part in gap.certain:
            window = Window(max(part.start_s, timeline.healed_s), part.end_s) if evidence.blocks else part
            busy_s = saturated_s(readings, window)
            if window.end_s - window.start_s - busy_s > limit_s:
                return verdict
            if window.end_s - window.start_s > limit_s or math.isinf(gap.upper_s):
                most_s = max(most_s, busy_s)
    if not most_s:
        return verdict
    because = f"{verdict.because}, but {OVERLOADED} for {most_s:.1f} s of it"
    return replace(verdict, truth=None, because=because)


def of_timeouts(verdict: Verdict, evidence: Evidence) -> Verdict:
    """For a check that timeouts alone can fail: unknown if the host was saturated after the fault."""
    if verdict.truth is not False:
        return verdict
    return with_reason(verdict, evidence, Window(evidence.timeline.injected_s, evidence.timeline.ended_s))


def with_reason(verdict: Verdict, evidence: Evidence, window: Window) -> Verdict:
    """Unknown, with the reason, if the host was saturated in ``window``. Otherwise unchanged."""
    if not is_saturated(evidence.cpu_load, window):
        return verdict
    return replace(verdict, truth=None, because=f"{verdict.because}, but {OVERLOADED}")
