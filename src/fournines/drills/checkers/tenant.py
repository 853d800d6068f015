"""Checks of the tenant's client paths that are not about gaps."""

from __future__ import annotations

from collections.abc import Sequence

from fournines.drills.model.operation import OTHER_BYTES, Operation, Outcome
from fournines.drills.model.verdict import Verdict


def completed(path: str, task: Operation, injected_s: float) -> Verdict:
    """Whether a task succeeded before the run ended. Its duration does not count."""
    question = f"{path} completes"
    offset_s = task.intended_s - injected_s
    began = f"began {abs(offset_s):.0f} s {'before' if offset_s < 0 else 'after'} the fault"
    if task.outcome is not Outcome.OK:
        return Verdict(question, False, f"it {began}: {task.error}")
    if task.result == OTHER_BYTES:
        return Verdict(question, False, "the downloaded bytes differ from the uploaded ones")
    return Verdict(question, True, f"it {began} and took {task.latency_s:.0f} s; {task.result}")


def stayed_open(path: str, operations: Sequence[Operation], injected_s: float) -> Verdict:
    """Whether one connection carried every reply. Each ``result`` is the number of its connection."""
    question = f"{path} stays open"
    answered = [item for item in operations if item.outcome is Outcome.OK]
    connections = {item.result for item in answered}
    if len(connections) > 1:
        return Verdict(question, False, f"it took {len(connections)} connections")
    if not any(item.intended_s >= injected_s for item in answered):
        return Verdict(question, None, "there was no reply after the fault")
    return Verdict(question, True, f"one connection carried all {len(answered)} replies")
