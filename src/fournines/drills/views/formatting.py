"""Formats numbers and verdicts for reports."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence

from fournines.console import count, seconds
from fournines.drills.analysis.confidence import runs_to_show
from fournines.drills.analysis.result import FAULT, RESULTS, Result, Row
from fournines.drills.checkers.jobs import JobRow
from fournines.drills.model.verdict import Redundancy, Verdict
from fournines.drills.views.budget import AVAILABILITY, Cost
from fournines.drills.views.comparison import Group

LATE_S = 1.0   # during an injection, a path may still be served for a moment

TARGET_VERDICT: Mapping[bool | None, str] = {True: "kept", False: "broken", None: "unknown"}
ANSWER: Mapping[bool | None, str] = {True: "yes", False: "no", None: "unknown"}
STYLE: Mapping[bool | None, str] = {True: "good", False: "bad", None: "doubtful"}
HEADLINE: Mapping[bool | None, str] = {
    True: "The recovery target was met.",
    False: "The recovery target was missed, or a check failed.",
    None: "It is unknown whether the recovery target was met."}

SERIES_HEADLINE: Mapping[bool | None, str] = {
    True: "The recovery target was met every time.",
    False: "The recovery target was missed, or a check failed.",
    None: "It is unknown whether the recovery target was met every time."}


def outcome(truth: bool | None, truths: Sequence[bool | None]) -> str:
    """``kept``, or ``fault kept, return unknown`` if the two results differ."""
    if len(set(truths)) < len(RESULTS):
        return TARGET_VERDICT[truth]
    return ", ".join(f"{name} {TARGET_VERDICT[each]}" for name, each in zip(RESULTS, truths, strict=True))


def tallies(runs: Sequence[Sequence[bool | None]]) -> list[str]:
    """``fault: kept 4, broken 0, unknown 1``, and the same for the return. ``runs`` has each run's truths."""
    return [f"{name}: " + ", ".join(f"{word} {truths.count(truth)}"
                                    for truth, word in TARGET_VERDICT.items())
            for name, truths in zip(RESULTS, zip(*filter(None, runs), strict=True), strict=False)]


def headline(verdict: Verdict, results: Mapping[str, Verdict]) -> str:
    """The title of a run's report. A return that was not kept does not hide a fault that was."""
    if not results or verdict.truth or not results[FAULT].truth:
        return HEADLINE[results.get(FAULT, verdict).truth]
    return ("The fault was survived. It is unknown whether the return was." if verdict.truth is None
            else "The fault was survived, but a check of the return failed.")


def bounds(lower_s: float, upper_s: float) -> str:
    """``1.40 to 2.58 s``."""
    if not upper_s:
        return "none seen"
    if math.isinf(upper_s):
        return f"at least {seconds(lower_s)}, no end seen"
    return f"{lower_s:.2f} to {upper_s:.2f} s"


def at_most(upper_s: float) -> str:
    """The upper bound of a gap."""
    if math.isinf(upper_s):
        return "no end seen"
    return seconds(upper_s) if upper_s else "none seen"


def moment(from_fault_s: float) -> str:
    """``0.6 s after the fault``."""
    return f"{abs(from_fault_s):.1f} s {'after' if from_fault_s >= 0 else 'before'} the fault"


def share(cost: Cost) -> str:
    """The share of a year's downtime budget, such as ``0.18 %``."""
    if math.isinf(cost.share):
        return "not known"
    return f"{100 * cost.share:.2f} %"


def times(cost: Cost) -> str:
    """How many such failures fit in a year's budget."""
    found = cost.times_a_year
    if found is not None:
        return f"{found} times"
    return "not known" if cost.upper_s else "no limit seen"


def lost(rows: Sequence[Row]) -> str:
    """A sentence about the acknowledged writes of all paths."""
    writing = [row for row in rows if row.acknowledged is not None]
    if not writing:
        return "Nothing was written."
    acknowledged = sum(row.acknowledged or 0 for row in writing)
    known = [row.lost for row in writing if row.lost is not None]
    of = f"Of {count(acknowledged, 'acknowledged write')}"
    if sum(known):
        more = "" if len(known) == len(writing) else "; not every path could be read back"
        return f"{of}, {sum(known)} {'was' if sum(known) == 1 else 'were'} lost{more}."
    if len(known) < len(writing):
        unread = ", ".join(dict.fromkeys(row.path for row in writing if row.lost is None))
        return f"{of}, none is known to be lost, but these could not be read back: {unread}."
    return f"{of}, none was lost."


def shows(group: Group) -> str:
    """The confidence bound and the flake rate of one drill's runs."""
    good = group.kept(True)
    bound = f"a success rate of at least {100 * group.coverage:.1f} % (95 % confidence)" \
        if good else "nothing"
    return (f"{good} of {count(group.count, 'run')} passed, which shows {bound}. "
            f"Showing {100 * AVAILABILITY:g} % takes {runs_to_show(AVAILABILITY)} passes in a row. "
            f"Flake rate {100 * group.flake_rate:.0f} %.")


def served_again(row: Row) -> str:
    """From the fault to the first good response after its longest gap."""
    if row.first_success_s is None:
        return "no gap"
    return "never" if math.isinf(row.first_success_s) else seconds(row.first_success_s)


def settled(row: JobRow) -> str:
    """When the last interrupted job of a kind had ended."""
    if row.settled_after_s is not None:
        return seconds(row.settled_after_s)
    return "never" if row.interrupted else "-"


def late_gaps(rows: Sequence[Row]) -> str:
    """Names the paths whose longest gap began well after the fault, which explains a late recovery.

    Empty if there are none.
    """
    began_s = {row.path: row.first_success_s - row.gap_upper_s for row in rows
               if row.first_success_s is not None and math.isfinite(row.first_success_s)}
    late = [f"{path} after {seconds(at_s)}" for path, at_s in began_s.items() if at_s > LATE_S]
    return f"longest gap began later than the fault: {'; '.join(late)}" if late else ""


def redundant(redundancy: Redundancy) -> str:
    """``28 s after the fault, 8.00 s after the undo``."""
    if math.isinf(redundancy.upper_s):
        return f"not seen; last missing: {redundancy.last}"
    return f"{seconds(redundancy.upper_s)} after the fault, {seconds(redundancy.after_undo_s)} after the undo"


def served_and_healthy(result: Result) -> str:
    """When the slowest path was served again, and when redundancy was restored."""
    waited_s = [row.first_success_s for row in result.rows if row.first_success_s is not None]
    slowest_s = max(waited_s, default=0.0)
    served = "not again on every path" if math.isinf(slowest_s) else \
        f"every path {seconds(slowest_s)} after the fault" if waited_s else "all the time"
    whole = "not known" if result.redundancy is None else redundant(result.redundancy)
    return f"served: {served}; full redundancy: {whole}"
