"""The periods of a run in which jobs may be interrupted."""

from __future__ import annotations

from collections.abc import Sequence

from fournines.drills.analysis.evidence import Evidence
from fournines.drills.checkers.gaps import gaps
from fournines.drills.checkers.jobs import Disturbance
from fournines.drills.model.outside import Mark
from fournines.drills.model.schedule import Injection
from fournines.drills.model.settings import in_time_s
from fournines.drills.model.verdict import Redundancy


def of_faults(evidence: Evidence, injections: Sequence[Injection], recover_within_s: float,
              redundancy: Redundancy | None) -> list[Disturbance]:
    """From each injection until the recovery target has passed. None without a fault.

    If the cluster must not serve during the fault, the target counts from the undo. Several failures have no
    target, and disturb until the cluster is healthy again.
    """
    timeline = evidence.timeline
    if not evidence.injected:
        return []
    if evidence.beyond:
        healthy_s = timeline.ended_s
        if redundancy is not None:
            healthy_s = min(healthy_s, timeline.injected_s + redundancy.upper_s)
        return [Disturbance(timeline.injected_s, healthy_s, healthy_s)]
    if evidence.blocks:
        return [Disturbance(timeline.injected_s, timeline.healed_s + recover_within_s, timeline.healed_s)]
    target_s = max(recover_within_s, evidence.instance_within_s)
    return [Disturbance(injection.injected_s, injection.injected_s + target_s, injection.injected_s)
            for injection in injections]


def seen_from_outside(evidence: Evidence, marks: Sequence[Mark], recover_within_s: float,
                      slow_s: float) -> list[Disturbance]:
    """A tenant does not know when a fault began. Each gap and each of the operator's marks counts as one.

    A gap's fault may be as old as the good request before it. A mark may be set before or after its fault.
    """
    disturbances = [Disturbance(mark.at_s - recover_within_s, mark.at_s + recover_within_s, mark.at_s)
                    for mark in marks]
    for path in evidence.history.paths:
        for gap in gaps(evidence.history.of(path), in_time_s(path, slow_s)):
            if gap.until_s < evidence.timeline.injected_s:
                continue
            served_s = min(gap.served_again_s, evidence.timeline.ended_s)
            start_s = max(served_s - gap.upper_s, gap.start_s - recover_within_s)
            end_s = max(served_s, gap.start_s + recover_within_s)
            disturbances.append(Disturbance(start_s, end_s, end_s - recover_within_s))
    return sorted(disturbances, key=lambda disturbance: disturbance.start_s)
