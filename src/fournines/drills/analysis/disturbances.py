"""The periods of a run in which jobs may be interrupted."""

from __future__ import annotations

from collections.abc import Sequence

from fournines.drills.analysis.evidence import Evidence
from fournines.drills.checkers.jobs import Disturbance
from fournines.drills.model.redundancy import Redundancy
from fournines.drills.model.schedule import Injection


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
