"""How many compute-only nodes are changed at once, and when a rolling change stops. No I/O."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

MAX_BATCH = 32
"""The most actions that run on compute-only nodes at one time, over all steps."""


def batch_limit(computes: int) -> int:
    """The largest batch of a rolling step: a quarter of its compute-only nodes, rounded up."""
    return min(MAX_BATCH, -(-computes // 4))


@dataclass(slots=True)
class Rollout:
    """The batches of one rolling step. The first has one node, and each success doubles the size."""

    limit: int
    """The largest batch."""
    size: int = 1
    """The size of the next batch."""
    tried: int = 0
    """How many nodes the step has reached."""
    broken: list[str] = field(default_factory=list)
    """Nodes whose service was healthy before the change and is not healthy after it."""

    def record(self, tried: int, broken: Sequence[str]) -> None:
        """Count a finished batch. After one that broke a node, the next has one node again."""
        self.tried += tried
        self.broken += broken
        self.size = 1 if broken else min(self.limit, 2 * self.size)

    @property
    def must_stop(self) -> bool:
        """Whether the change itself is the likely cause: it broke two nodes or more, and over a tenth."""
        return len(self.broken) >= 2 and 10 * len(self.broken) > self.tried
