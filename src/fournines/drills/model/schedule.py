"""The schedule of a drill's probes, and its time windows.

The schedule is open-loop: a probe is due at its time even if earlier ones are pending, and its latency counts
from that time. A closed loop would wait out the stall that it should measure (coordinated omission).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Grid:
    """Probe ``n`` is due at ``start_s + n * period_s``."""

    start_s: float
    period_s: float

    def due_s(self, number: int) -> float:
        return self.start_s + number * self.period_s


def spread(start_s: float, periods_s: Sequence[float]) -> tuple[Grid, ...]:
    """One grid per path, offset so that the paths do not all send at the same instant."""
    count = len(periods_s)
    return tuple(Grid(start_s + period_s * index / count, period_s)
                 for index, period_s in enumerate(periods_s))


@dataclass(frozen=True, slots=True)
class Window:
    """From ``start_s`` up to, but not including, ``end_s``."""

    start_s: float
    end_s: float

    def __contains__(self, moment_s: float) -> bool:
        return self.start_s <= moment_s < self.end_s


@dataclass(frozen=True, slots=True)
class Timeline:
    """The phases of a run, on the clock of the operations."""

    began_s: float
    injected_s: float
    """Just before the fault."""
    healed_s: float
    """When the last undo began."""
    ended_s: float

    @property
    def healing(self) -> Window:
        """From the undo to the end of the run."""
        return Window(self.healed_s, self.ended_s)


@dataclass(frozen=True, slots=True)
class Injection:
    """The record of one injection, on the clock of the timeline."""

    what: str
    """The injection in words, such as ``power off``."""
    undo: str
    """The undo in words."""
    target: str
    injected_s: float
    """Just before the injection."""
    undone_s: float
    """When the undo began."""
