"""Extent: on how many nodes a fault is made at once, and what may still be asked of the cluster then. Pure.

The promise is about single failures. Of more than one at once it says nothing: no gap is too long then, if it
ends by itself. No acknowledged write may be lost all the same, and nobody may be needed.
"""

from __future__ import annotations

from dataclasses import dataclass

from fournines.cluster.topology import CONTROLLER
from fournines.drills.model.drill import SILENCING, Drill


@dataclass(frozen=True, slots=True)
class Extent:
    """Of a drill whose own fault is made on so many ``targets``, of so many ``controllers``."""

    drill: Drill
    targets: int
    controllers: int

    @property
    def _hit(self) -> int:
        """How many nodes fail in the same way."""
        beside = self.drill.beside
        return self.targets + (beside is not None and beside.inject is self.drill.fault.inject)

    @property
    def is_beyond(self) -> bool:
        """Whether more is lost at once than the promise is about."""
        return self._hit > 1

    @property
    def blocks(self) -> bool:
        """Whether nothing may be served meanwhile: the drill says so, or those that can still speak are no
        majority, and do not know what the others do. One of two does: it fences, or has an arbitrator's vote.
        """
        return self.drill.blocks or (self.is_beyond and self.drill.fault.effect in SILENCING
                                     and self.drill.fault.role in (CONTROLLER, "")
                                     and 2 * (self.controllers - self._hit) <= self.controllers)
