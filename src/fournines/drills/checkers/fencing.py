"""Checks that a volume was taken from a node only after that node was fenced.

Ownership comes from the nodes' samples, and the time of fencing from the survivors' journals. A node that
releases a volume needs no fencing.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise

from fournines.drills.checkers.owners import SILENCE_S, Sample
from fournines.drills.model.verdict import Verdict

QUESTION = "fencing precedes the takeover of a volume"


@dataclass(frozen=True, slots=True)
class Takeover:
    """A volume that changed owner without being released."""

    what: str
    """A mount or a Primary role."""
    loser: str
    """The previous owner."""
    successor: str
    """The new owner."""
    at_s: float
    """The latest time at which it took over."""


def takeovers(what: str, samples: Mapping[str, Sequence[Sample]]) -> Iterator[Takeover]:
    """The takeovers from nodes whose last sample still showed the volume."""
    for successor, said in samples.items():
        for at_s in (later.hi_s for earlier, later in pairwise(said) if later.holds and not earlier.holds):
            for loser, of_loser in samples.items():
                if loser != successor and _kept_until(of_loser, at_s):
                    yield Takeover(what, loser, successor, at_s)


def _kept_until(said: Sequence[Sample], at_s: float) -> bool:
    """False for a normal handover that the new owner merely reported first."""
    before = [sample for sample in said if sample.lo_s <= at_s]
    after = next((sample for sample in said if sample.lo_s > at_s), None)
    handed_over = after is not None and not after.holds and after.lo_s - at_s <= SILENCE_S
    return bool(before) and before[-1].holds and not handed_over


def fenced_first(volumes: Mapping[str, Mapping[str, Sequence[Sample]]],
                 off_s: Mapping[str, float]) -> Verdict | None:
    """None if there was no takeover.

    ``volumes`` has each node's samples, in order, for each mount and Primary role. ``off_s`` is when each
    node's fencing was confirmed.
    """
    found = [each for what, samples in volumes.items() for each in takeovers(what, samples)]
    if not found:
        return None
    unfenced = [each for each in found if each.loser not in off_s]
    margins_s = {each: each.at_s - off_s[each.loser] for each in found if each.loser in off_s}
    first = min(margins_s, key=lambda each: margins_s[each], default=None)
    if first is not None and margins_s[first] < 0:
        return Verdict(QUESTION, False,
                       f"{first.successor} took {first.what} {-margins_s[first]:.2f} s before "
                                        f"{first.loser} was fenced")
    if first is None or unfenced:
        each = unfenced[0]
        return Verdict(QUESTION, None,
                       f"{each.successor} took {each.what} from {each.loser}, and no readable "
                                       "journal shows that it was fenced")
    return Verdict(QUESTION, True, f"{first.successor} took {first.what} {margins_s[first]:.2f} s after "
                                   f"{first.loser} was fenced")
