"""What is required of a cluster when a fault affects several nodes at once.

The recovery target applies to single failures. After several, a gap may be of any length, but the cluster
must recover unattended and lose no acknowledged write.
"""

from __future__ import annotations

from dataclasses import dataclass

from fournines.cluster.topology import CONTROLLER
from fournines.drills.model.drill import SILENCING, Drill, Target


@dataclass(frozen=True, slots=True)
class Extent:
    """A drill and the number of nodes that it affects."""

    drill: Drill
    targets: int
    """The number of nodes that get its main fault."""
    controllers: int
    """The number of controllers in the cluster."""

    @property
    def _hit(self) -> int:
        """How many nodes fail in the same way."""
        beside = self.drill.beside
        return self.targets + (beside is not None and beside.inject is self.drill.fault.inject)

    @property
    def is_beyond(self) -> bool:
        """Whether this is more than a single failure. That of a rack is one."""
        return self._hit > 1 and self.drill.fault.target is not Target.RACK

    @property
    def blocks(self) -> bool:
        """Whether the cluster must not serve during the fault.

        That is so if the drill says so, or if the surviving controllers are no majority. One of two
        controllers may serve after a single failure, because it fences its peer or has an arbitrator's vote.
        """
        return self.drill.blocks or (self.is_beyond and self.drill.fault.effect in SILENCING
                                     and self.drill.fault.role in (CONTROLLER, "")
                                     and 2 * (self.controllers - self._hit) <= self.controllers)
