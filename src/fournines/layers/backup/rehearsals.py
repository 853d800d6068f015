"""When a rehearsal last passed and last failed, as ``fournines rehearse`` tells the controllers."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution, Invariant, SelfTest
from fournines.blueprint.predicate import Evaluation, Fact
from fournines.blueprint.reasons import overall
from fournines.blueprint.requests import Request, Run, WriteFile
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.findings import Severity

PROBE, MOST_DAYS = "backup.rehearsals", 35
NAME = f"the last rehearsal of a restore, if there was one, passed within {MOST_DAYS} days"
_PASSED, _FAILED = "/var/lib/fournines/rehearsal-passed", "/var/lib/fournines/rehearsal-failed"
_PRINT = 'date +%s; for each; do cat "$each" 2>/dev/null || echo 0; done'


@dataclass(frozen=True, slots=True)
class Rehearsals:
    """In seconds since the epoch. None for never."""

    now_s: int
    passed_s: int | None
    failed_s: int | None


def recording(*, passed: bool, at_s: float) -> tuple[Request, ...]:
    """For each controller."""
    return (WriteFile(_PASSED if passed else _FAILED, f"{int(at_s)}\n".encode()),)


@replies.text
def parse(printed: str) -> Rehearsals:
    """The output of the probe."""
    with replies.or_unreadable(f"{_PASSED} or {_FAILED} does not hold a time"):
        now_s, passed_s, failed_s = map(int, printed.split())
    return Rehearsals(now_s, passed_s or None, failed_s or None)


def _day(at_s: int) -> str:
    return f"{datetime.fromtimestamp(at_s, UTC):%Y-%m-%d}"


@dataclass(frozen=True, slots=True)
class LastPassed:
    """The latest times on any controller count, because one may have been away."""

    nodes: tuple[str, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        values = {name: snapshot.value(name, PROBE) for name in self.nodes}
        consulted = tuple((name, PROBE, "read") for name in values)
        known = [each for each in values.values() if isinstance(each, Rehearsals)]
        if not known:
            return Evaluation(None, overall("no controller has answered"), consulted)
        passed_s = max(each.passed_s or 0 for each in known)
        failed_s = max(each.failed_s or 0 for each in known)
        said = f"one last passed on {_day(passed_s)}" if passed_s else "none has passed"
        if failed_s > passed_s:
            return Evaluation(False, overall(f"the one of {_day(failed_s)} failed, and {said}"), consulted)
        is_recent = not passed_s or known[0].now_s - passed_s <= MOST_DAYS * 86400
        return Evaluation(is_recent, overall(said), consulted)

    def __str__(self) -> str:
        return NAME


def contribution(nodes: tuple[str, ...]) -> Contribution:
    """``status`` shows that there has been none. That is no warning, because a rehearsal needs a lab host."""
    times = Run(("sh", "-c", _PRINT, "sh", _PASSED, _FAILED))
    return Contribution(
        probes=(Probe(PROBE, dict.fromkeys(nodes, times), parse),),
        invariants=(Invariant(NAME, LastPassed(nodes), "run fournines rehearse", Severity.WARNING),),
        self_tests=(SelfTest("restore", (Fact(PROBE, "passed_s"),), nodes),))
