"""The settings of the instances layer in the cluster file."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated

from fournines.cluster.changes.impact import REMOVED, Harmless, disruptive
from fournines.cluster.notation import Wrong, parse_duration

_SHORTEST_S, _LONGEST_S = 5, 300
_OFF = disruptive("the instances of a failed compute stay down", case=REMOVED)


@dataclass(frozen=True, slots=True)
class InstancesSpec:
    """What becomes of the instances of a failed compute.

    recover: fence the compute, and have Masakari restart its instances on the others. It needs the service
    masakari, and the layer membership with a fencing device for every compute. fence_after: how long a
    compute may leave Pacemaker without an answer, from 5s to 5min. recover_within: how soon an instance must
    answer again in a drill, its boot included. fence_at_most: if more computes are lost at once, that is
    taken for a network fault, and none is fenced. 0 is a quarter of the computes and at least one, or those
    of one rack if that has at most half of them."""

    CHANGES = _OFF

    recover: Annotated[bool, _OFF] = False
    fence_after: Harmless[str] = "15s"
    recover_within: Harmless[str] = "90s"
    fence_at_most: Harmless[int] = 0

    def __post_init__(self) -> None:
        if not _SHORTEST_S <= self.fence_after_s <= _LONGEST_S:
            raise Wrong(f"has fence_after {self.fence_after}", "write 5s to 5min")
        if self.recover_within_s <= self.fence_after_s:
            raise Wrong(f"has recover_within {self.recover_within}, which passes before a compute is fenced",
                        f"write more than fence_after, {self.fence_after}")
        if not self.recover and (self.fence_after, self.recover_within) != ("15s", "90s"):
            raise Wrong("has times, but recovers no instance", "add recover: true, or remove them")
        if self.fence_at_most < 0:
            raise Wrong(f"has fence_at_most {self.fence_at_most}", "write 1 or more, or leave it out")
        if self.fence_at_most and not self.recover:
            raise Wrong("has fence_at_most, but recovers no instance", "add recover: true, or remove it")

    def most_lost(self, computes: int) -> int:
        """``fence_at_most`` in a cloud with this many computes."""
        return self.fence_at_most or max(1, computes // 4)

    @property
    def fence_after_s(self) -> float:
        """``fence_after`` in seconds."""
        return _seconds("fence_after", self.fence_after)

    @property
    def recover_within_s(self) -> float:
        """``recover_within`` in seconds."""
        return _seconds("recover_within", self.recover_within)


def _seconds(name: str, text: str) -> float:
    try:
        return parse_duration(text)
    except Wrong as wrong:
        raise Wrong(f"has {name}, which {wrong.what}", wrong.instead) from None
