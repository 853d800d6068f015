"""The user's own checks for a run, written as sentences.

    within 10s exactly one node holds the address
    within 10s exactly one node answers vip:internal
    within 3s SQL, new connection is served again
    within 1m the cluster is healthy
    at most 5 requests of AMQP publish fail
    no acknowledged write is lost

Each becomes a verdict whose question is the sentence. Times count from the fault.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace

from fournines.cluster.notation import Wrong, parse_duration
from fournines.drills.analysis.result import Row
from fournines.drills.checkers.owners import SILENCE_S, Sample, clashes, holdings
from fournines.drills.model.schedule import Timeline
from fournines.drills.model.verdict import Redundancy, Verdict
from fournines.errors import DrillError

STEP_S = 0.1
FORMS = ("within TIME exactly one node holds the address", "within TIME exactly one node answers vip:NAME",
         "within TIME every path is served again", "within TIME PATH is served again",
         "within TIME the cluster is healthy", "at most N requests of PATH fail",
         "no acknowledged write is lost")


@dataclass(frozen=True, slots=True)
class Seen:
    """The results that expectations are checked against."""

    rows: Sequence[Row]
    redundancy: Redundancy
    samples: Mapping[str, Sequence[Sample]]
    """Each node's samples of the service VIP."""
    timeline: Timeline
    silenced: Collection[str] = ()
    """The nodes that the fault turned off or froze."""
    kept: Sequence[Verdict] = ()
    """The verdicts on acknowledged writes that have no row."""
    vips: Mapping[str, Mapping[str, Sequence[Sample]]] = field(default_factory=dict)
    """The samples of each VIP, by its name."""


Evaluator = Callable[[Seen], tuple[bool | None, str]]


@dataclass(frozen=True, slots=True)
class Expectation:
    """A parsed sentence."""

    text: str
    evaluate: Evaluator
    counts_from_fault: bool = False

    def verdict(self, seen: Seen) -> Verdict:
        """Whether it holds for the run."""
        truth, because = self.evaluate(seen)
        return Verdict(self.text, truth, because)


def parse(text: str) -> Expectation:
    """Parse a sentence. Raises ``DrillError`` with a list of the valid forms."""
    words = " ".join(text.split())
    if words == "no acknowledged write is lost":
        return Expectation(words, _nothing_lost)
    if found := re.fullmatch(r"at most (\d+) requests of (.+) fail", words):
        most, path = int(found[1]), found[2]
        return Expectation(words, lambda seen: _few_fail(seen, most, path))
    if found := re.fullmatch(r"within (\S+) (.+)", words):
        return Expectation(words, _within(found[2], _seconds(found[1], words), words), counts_from_fault=True)
    raise _not_understood(words)


def parse_from_outside(text: str) -> Expectation:
    """The same for a run that cannot see the nodes, and does not know when a fault began."""
    expectation = parse(text)
    if expectation.counts_from_fault:
        raise DrillError(f"a tenant cannot check: {expectation.text}",
                         hint=f"--within limits every gap. Otherwise write: {'; or: '.join(FORMS[-2:])}")
    return expectation


def _not_understood(words: str) -> DrillError:
    return DrillError(f"cannot parse the expectation: {words}",
                      hint=f"write one of: {'; '.join(FORMS)}")


def _seconds(text: str, words: str) -> float:
    try:
        return parse_duration(text)
    except Wrong as wrong:
        raise DrillError(f"{words}: {text} {wrong.what}", hint=wrong.instead) from None


def _within(what: str, limit_s: float, words: str) -> Evaluator:
    if what == "exactly one node holds the address":
        return lambda seen: _one_holds(seen, limit_s)
    if named := re.fullmatch(r"exactly one node answers vip:(\S+)", what):
        return lambda seen: _one_answers(seen, named[1], limit_s)
    if what in ("the cluster is healthy", "the cluster is whole"):
        return lambda seen: _healthy(seen.redundancy, limit_s)
    if what == "every path is served again":
        return lambda seen: _served(seen.rows, limit_s)
    if found := re.fullmatch(r"(.+) is served again", what):
        path = found[1]
        return lambda seen: _served(_of(seen, path), limit_s)
    raise _not_understood(words)


def _of(seen: Seen, path: str) -> list[Row]:
    return [row for row in seen.rows if row.path.lower() == path.lower()]


def _served(rows: Sequence[Row], limit_s: float) -> tuple[bool | None, str]:
    if not rows:
        return None, "no client took that path"
    if throttled := next((row.path for row in rows if row.throttled), ""):
        return None, f"{throttled} was throttled, so it is not known when it was served"
    if ended := next((row.path for row in rows if math.isinf(row.return_upper_s)), ""):
        return False, f"{ended} was not served at the end"
    if doubt := next((row.path for row in rows if _in_doubt(row)), ""):
        return None, f"nothing is known of {doubt}"
    waited = {row.path: row.first_success_s for row in rows if row.first_success_s is not None}
    if not waited:
        return True, "there was no gap"
    slowest = max(waited, key=lambda path: waited[path])
    if math.isinf(waited[slowest]):
        return False, f"{slowest} was not served again"
    return waited[slowest] <= limit_s, f"{slowest} was served again after {waited[slowest]:.2f} s"


def _in_doubt(row: Row) -> bool:
    """Whether the path had no requests or no steady baseline. A gap near the target does not count."""
    return not row.requests or (row.truth is None and not row.gap_upper_s and not row.return_upper_s)


def _healthy(redundancy: Redundancy, limit_s: float) -> tuple[bool | None, str]:
    if redundancy.upper_s <= limit_s:
        return True, f"it was healthy after {redundancy.upper_s:.1f} s"
    if redundancy.lower_s > limit_s:
        return False, f"after {redundancy.lower_s:.1f} s it was still unhealthy: {redundancy.last}"
    return None, f"it recovered between {redundancy.lower_s:.1f} and {redundancy.upper_s:.1f} s, or never"


def _few_fail(seen: Seen, most: int, path: str) -> tuple[bool | None, str]:
    rows = _of(seen, path)
    if not rows or not all(row.requests for row in rows):
        return None, "no client took that path"
    failed = sum(row.failed + row.unknown for row in rows)
    return failed <= most, f"{failed} failed or got no answer"


def _nothing_lost(seen: Seen) -> tuple[bool | None, str]:
    writing = [row for row in seen.rows if row.acknowledged is not None]
    lost = sum(row.lost or 0 for row in writing)
    if lost:
        return False, f"{lost} were lost"
    for verdict in sorted(seen.kept, key=lambda each: each.truth is None):
        if verdict.truth is not True:
            return verdict.truth, f"{verdict.question}: {verdict.because}"
    if not writing or any(row.lost is None for row in writing):
        return None, "not all could be read back" if writing else "nothing was written"
    return True, f"of {sum(row.acknowledged or 0 for row in writing)}, none was lost"


def _one_answers(seen: Seen, name: str, limit_s: float) -> tuple[bool | None, str]:
    """A running node answers for the addresses that it holds."""
    if name not in seen.vips:
        return None, f"the cluster has no VIP {name}, but {', '.join(seen.vips)}"
    return _one_holds(replace(seen, samples=seen.vips[name]), limit_s)


def _one_holds(seen: Seen, limit_s: float) -> tuple[bool | None, str]:
    """Checked ten times a second, from the limit to the end of the run."""
    start_s = seen.timeline.injected_s + limit_s
    double = [clash for clash in clashes(seen.samples) if clash.end_s >= start_s]
    if double:
        return False, f"{' and '.join(double[0].nodes)} both held it"
    held = [item for node, samples in seen.samples.items() for item in holdings(node, samples)]
    count = int(max(0.0, seen.timeline.ended_s - start_s) / STEP_S)
    if not count:
        return None, "the run ended before that time"
    for number in range(count):
        moment_s = start_s + number * STEP_S
        if any(item.start_s - STEP_S <= moment_s <= item.end_s + STEP_S for item in held):
            continue
        after_s = moment_s - seen.timeline.injected_s
        if unseen := [node for node, samples in seen.samples.items() if node not in seen.silenced
                      and not any(abs(each.lo_s - moment_s) <= SILENCE_S for each in samples)]:
            return None, f"{after_s:.1f} s after the fault {', '.join(unseen)} sent no sample"
        return False, f"{after_s:.1f} s after the fault no node held it"
    return True, f"from {limit_s:g} s after the fault, exactly one node held it"
