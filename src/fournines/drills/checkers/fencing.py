"""Was a volume taken from a node only after that node had been fenced? Pure.

Who holds a volume is told by the nodes' samples, when one was fenced by the journals of the others. A node
that gives a volume up and says so needs no fencing.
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
    """``heir`` had taken ``what`` by ``at_s``, and ``loser`` had not said that it gave it up."""

    what: str
    loser: str
    heir: str
    at_s: float


def takeovers(what: str, samples: Mapping[str, Sequence[Sample]]) -> Iterator[Takeover]:
    """Those from a node whose last word was that it holds it."""
    for heir, said in samples.items():
        for at_s in (later.hi_s for earlier, later in pairwise(said) if later.holds and not earlier.holds):
            for loser, of_loser in samples.items():
                if loser != heir and _kept_until(of_loser, at_s):
                    yield Takeover(what, loser, heir, at_s)


def _kept_until(said: Sequence[Sample], at_s: float) -> bool:
    """Not where the heir was only quicker to tell of a handover than the node that made it."""
    before = [sample for sample in said if sample.lo_s <= at_s]
    after = next((sample for sample in said if sample.lo_s > at_s), None)
    handed_over = after is not None and not after.holds and after.lo_s - at_s <= SILENCE_S
    return bool(before) and before[-1].holds and not handed_over


def fenced_first(volumes: Mapping[str, Mapping[str, Sequence[Sample]]],
                 off_s: Mapping[str, float]) -> Verdict | None:
    """``volumes``: a mount or a Primary role -> what each node said of it, in order. ``off_s``: when others
    knew of a node that it was fenced. None where nothing was taken from anybody."""
    found = [each for what, samples in volumes.items() for each in takeovers(what, samples)]
    if not found:
        return None
    unfenced = [each for each in found if each.loser not in off_s]
    margins_s = {each: each.at_s - off_s[each.loser] for each in found if each.loser in off_s}
    first = min(margins_s, key=lambda each: margins_s[each], default=None)
    if first is not None and margins_s[first] < 0:
        return Verdict(QUESTION, False, f"{first.heir} took {first.what} {-margins_s[first]:.2f} s before "
                                        f"{first.loser} was fenced")
    if first is None or unfenced:
        each = unfenced[0]
        return Verdict(QUESTION, None, f"{each.heir} took {each.what} from {each.loser}, of whose fencing no "
                                       "journal that could be read tells")
    return Verdict(QUESTION, True, f"{first.heir} took {first.what} {margins_s[first]:.2f} s after "
                                   f"{first.loser} was fenced")
