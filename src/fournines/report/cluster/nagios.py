"""The result of ``verify`` as the output of a Nagios or Icinga plugin."""

from __future__ import annotations

from collections.abc import Sequence
from enum import IntEnum

from fournines.engine.status import Status
from fournines.engine.verify import Checked, exit_code
from fournines.findings import Severity
from fournines.report.cluster.poll import health_line

MAX_SUMMARY = 600
"""Characters. NRPE 2 cuts output at 1,024 bytes, which must leave room for the performance data."""


class State(IntEnum):
    """A plugin's exit code."""

    OK = 0
    WARNING = 1
    CRITICAL = 2
    UNKNOWN = 3


def result(status: Status, checked: Sequence[Checked], duration_s: float) -> tuple[State, str]:
    """The state, and a summary line with performance data.

    A required invariant that is unknown is CRITICAL: plugins keep UNKNOWN for their own errors.
    """
    warns = any(item.finding is not None and item.finding.severity is Severity.WARNING for item in checked)
    state = State.CRITICAL if exit_code(checked) else State.WARNING if warns else State.OK
    truths = [item.evaluation.truth for item in checked]
    data = [f"{label}={truths.count(truth)};;;0;{len(checked)}"
            for label, truth in (("holding", True), ("failing", False), ("unknown", None))]
    data.append(f"unreachable={len(status.gone)};;;0;{len(status.nodes)}")
    if status.members:
        data.append(f"tolerance={min(item.margin for item in status.members)}")
    data.append(f"time={duration_s:.3f}s;;;0")
    return state, f"{summary(state, health_line(status, checked))} | {' '.join(data)}"


def summary(state: State, text: str) -> str:
    """One line. A ``|`` in the text is replaced, as it would start the performance data."""
    text = " ".join(text.replace("|", "/").split())
    if len(text) > MAX_SUMMARY:
        text = f"{text[:MAX_SUMMARY - 3]}..."
    return f"FOURNINES {state.name} - {text}"
