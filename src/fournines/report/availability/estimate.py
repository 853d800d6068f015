"""Each service's expected downtime a year: outages from its cut sets, plus its failover gaps."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from statistics import fmean

from fournines.audit.spof.cuts import Cut, cuts
from fournines.audit.spof.model import MOST_FAILURES, model_of
from fournines.audit.spof.state import Impact
from fournines.cluster.topology import Cluster
from fournines.drills.analysis.confidence import at_least
from fournines.drills.model.verdict import word
from fournines.drills.views.budget import ALLOWED_S, AVAILABILITY, YEAR_S
from fournines.report.availability.arithmetic import failover_cost_s, probability_of_any, times_a_year
from fournines.report.availability.failovers import Failover, failovers_a_year, label
from fournines.report.availability.measurements import PATHS, LeftOut, Measurement
from fournines.report.availability.rates import DEFAULT_HOURS, PROCESS, Rates, setting_of

SINGLE, DOUBLE, FAILOVER = "single point of failure", "double failure", "failover"
ASSUMPTIONS = (
    "Components fail independently, and no repair waits for another.",
    f"Outages come from the cut sets of audit --spof, which have up to {MOST_FAILURES} components.",
    "Every failure of a kind costs the mean gap of its worst drill, as if it always hit the active node.",
    "A failover that fails in a drill, a split-brain and a data loss each cost one manual recovery.",
    "Losing one of two power feeds or switches causes no gap.",
    "Maintenance, operator error, overload and the instances themselves are not counted.")


@dataclass(frozen=True, slots=True)
class Contribution:
    """One cause of a service's downtime."""

    kind: str
    cause: str
    times_a_year: float
    downtime_s: float | None
    """A year's expected downtime. None if no run measured the gap."""
    drill: str = ""
    """The drill that gave the gap."""
    runs: int = 0
    failed_runs: int = 0
    """The runs of that drill in which the failover failed."""


@dataclass(frozen=True, slots=True)
class ServiceEstimate:
    """The estimate for one service."""

    name: str
    contributions: tuple[Contribution, ...]
    """The largest first, and the unknown ones last."""
    runs: int
    """The runs that measured one of its failovers."""
    failed_runs: int
    manual_recovery_s: float

    @property
    def known_s(self) -> float:
        """A year's downtime from all causes with a known gap."""
        return min(YEAR_S, math.fsum(each.downtime_s or 0.0 for each in self.contributions))

    @property
    def unknown(self) -> tuple[Contribution, ...]:
        return tuple(each for each in self.contributions if each.downtime_s is None)

    @property
    def largest(self) -> Contribution | None:
        """The largest known contribution."""
        return next((each for each in self.contributions if each.downtime_s), None)

    @property
    def meets_target(self) -> bool | None:
        """Unknown gaps can only add downtime, so they leave a miss certain."""
        return False if self.known_s > ALLOWED_S else None if self.unknown else True

    @property
    def coverage_bound(self) -> float:
        """The lowest share of working failovers that the runs allow, with 95% confidence."""
        return at_least(self.runs - self.failed_runs, self.runs)

    @property
    def known_at_bound_s(self) -> float | None:
        """``known_s`` if only ``coverage_bound`` of the measured failovers work. None without runs."""
        if not self.runs:
            return None
        failovers = sum(each.times_a_year for each in self.contributions if each.runs)
        more_failures = 1 - self.failed_runs / self.runs - self.coverage_bound
        return min(YEAR_S, self.known_s + failovers * more_failures * self.manual_recovery_s)

    def as_data(self) -> dict[str, object]:
        """Plain data. The totals are null while a gap is unknown."""
        return {"name": label(self.name), "downtime_s": None if self.unknown else self.known_s,
                "availability": None if self.unknown else 1 - self.known_s / YEAR_S,
                "known_downtime_s": self.known_s, "meets_target": word(self.meets_target),
                "largest": self.largest and self.largest.cause, "runs": self.runs,
                "failed_runs": self.failed_runs, "coverage_bound": self.coverage_bound,
                "known_downtime_at_bound_s": self.known_at_bound_s,
                "contributions": [asdict(each) for each in self.contributions]}


@dataclass(frozen=True, slots=True)
class Estimate:
    """The estimate for a cluster, with all its inputs."""

    cluster: str
    services: tuple[ServiceEstimate, ...]
    not_estimated: tuple[str, ...]
    """Services without a client path. They count in the services that depend on them."""
    rates: Rates
    kinds: tuple[str, ...]
    """The kinds of components that the cluster has."""
    assumptions: tuple[str, ...]
    runs: tuple[str, ...]
    left_out: tuple[LeftOut, ...]

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``."""
        return {"cluster": self.cluster, "target": AVAILABILITY, "allowed_downtime_s": ALLOWED_S,
                "services": [service.as_data() for service in self.services],
                "not_estimated": list(self.not_estimated),
                "rates": {kind: asdict(self.rates.of(kind)) for kind in self.kinds},
                "manual_recovery_s": self.rates.manual_recovery_s, "overridden": list(self.rates.overrides),
                "assumptions": list(self.assumptions), "runs": list(self.runs),
                "left_out": [asdict(each) for each in self.left_out]}


def estimate(cluster: Cluster, measured: Sequence[Measurement], left_out: Sequence[LeftOut] = (),
             assumptions: Sequence[str] = ()) -> Estimate:
    """``assumptions`` are the caller's, about the runs."""
    model, rates = model_of(cluster), Rates(cluster.availability)
    all_cuts, services = cuts(model), []
    for service in model.services:
        if service.name not in PATHS:
            continue
        own_cuts = [cut for cut in all_cuts if service.name in cut.services]
        fatal = [cut.components[0] for cut in own_cuts if len(cut.components) == 1]
        failovers = failovers_a_year(cluster, model, service, fatal, rates)
        own = [each for each in measured if each.service == service.name
               and any(failover.is_measured_by(each) for failover in failovers)]
        found = [*_outages(own_cuts, rates),
                 *(_failover(failover, times, own, rates) for failover, times in failovers.items())]
        found.sort(key=lambda each: (each.downtime_s is None, -(each.downtime_s or 0.0)))
        services.append(ServiceEstimate(service.name, tuple(found), len(own),
                                        sum(each.gap_s is None for each in own), rates.manual_recovery_s))
    present = {PROCESS, *(setting_of(component.kind) for component in model.components)}
    undeclared = [f"No node has {kind}: NAME in the cluster file, so failures of that domain are not counted."
                  for kind in ("rack", "power") if kind not in present]
    return Estimate(cluster.name, tuple(services),
                    tuple(service.name for service in model.services if service.name not in PATHS), rates,
                    tuple(kind for kind in DEFAULT_HOURS if kind in present),
                    (*assumptions, *ASSUMPTIONS, *undeclared),
                    tuple(dict.fromkeys(each.run for each in measured)), tuple(left_out))


def _outages(found: Sequence[Cut], rates: Rates) -> Iterator[Contribution]:
    """Each single point of failure, and all pairs together.

    The cuts share the exact total in proportion to their own probabilities.
    """
    if not found:
        return
    failed = {part: rates.of(part.kind).unavailability for cut in found for part in cut.components}
    fatal = {cut.components[0] for cut in found if len(cut.components) == 1}
    # A pair that only makes a single failure's impact worse adds a manual recovery, but no time to repair.
    weights = {cut: math.prod(failed[part] for part in cut.components) for cut in found
               if len(cut.components) == 1 or fatal.isdisjoint(cut.components)}
    scale_s = YEAR_S * probability_of_any((cut.key for cut in found), failed) / math.fsum(weights.values())
    times = {cut: times_a_year([rates.of(part.kind) for part in cut.components]) for cut in found}
    downtime_s = {cut: scale_s * weights.get(cut, 0.0)
                  + (0.0 if cut.outcome is Impact.DOWN else times[cut] * rates.manual_recovery_s)
                  for cut in found}
    pairs = [cut for cut in found if len(cut.components) > 1]
    for cut in found:
        if len(cut.components) == 1:
            yield Contribution(SINGLE, f"{cut.components[0]} fails", times[cut], downtime_s[cut])
    if pairs:
        worst = " and ".join(map(str, max(pairs, key=downtime_s.__getitem__).components))
        yield Contribution(DOUBLE, f"two failures at once, such as {worst}",
                           sum(times[cut] for cut in pairs), sum(downtime_s[cut] for cut in pairs))


def _failover(failover: Failover, times: float, measured: Sequence[Measurement],
              rates: Rates) -> Contribution:
    """By the drill with the highest mean cost."""
    by_drill: dict[str, list[float | None]] = {}
    for each in filter(failover.is_measured_by, measured):
        by_drill.setdefault(each.drill, []).append(each.gap_s)
    found = []
    for drill, gaps_s in by_drill.items():
        worked_s = [gap_s for gap_s in gaps_s if gap_s is not None]
        coverage = len(worked_s) / len(gaps_s)
        cost_s = failover_cost_s(fmean(worked_s or [0.0]), coverage, rates.manual_recovery_s)
        found.append(Contribution(FAILOVER, str(failover), times, times * cost_s, drill, len(gaps_s),
                                  len(gaps_s) - len(worked_s)))
    return max(found, key=lambda each: each.downtime_s or 0.0,
               default=Contribution(FAILOVER, str(failover), times, None))
