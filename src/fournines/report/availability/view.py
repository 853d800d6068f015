"""Prints an availability estimate: the figures, their causes, and the assumptions."""

from __future__ import annotations

import math

from rich.console import Console
from rich.padding import Padding
from rich.table import Table
from rich.text import Text

from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, count, line, plain_table
from fournines.drills.views.budget import ALLOWED_S, AVAILABILITY, YEAR_S
from fournines.report.availability.estimate import FAILOVER, Contribution, Estimate, ServiceEstimate
from fournines.report.availability.failovers import label
from fournines.report.availability.rates import HOUR_S, MANUAL_RECOVERY, PROCESS, Rates

_TARGET = {True: ("met", GOOD), False: ("missed", BAD), None: ("unknown", DOUBTFUL)}


def show_estimate(console: Console, found: Estimate) -> None:
    """Each service's causes, the assumptions, and last the summary."""
    for service in found.services:
        console.print(_causes(service))
        console.print(line((_confidence(service), QUIET)), end="\n\n")
    console.print(_rates(found))
    manual = _assumed(found.rates, MANUAL_RECOVERY, found.rates.manual_recovery_s)
    remarks = [f"A manual recovery takes {manual}.", *found.assumptions]
    if found.not_estimated:
        remarks.append("Without a client path, and counted only in the services that need them: "
                       f"{', '.join(found.not_estimated)}.")
    console.print(line(("\nassumptions", STRONG)))
    for remark in remarks:
        console.print(Padding(Text(remark), (0, 0, 0, 2), expand=False))
    for each in found.left_out:
        console.print(line(("left out: ", DOUBTFUL), f"{each.run}: {each.reason}"))
    console.print(line("\n", (found.cluster, STRONG), f": estimated from {count(len(found.runs), 'run')}. "
                       f"{100 * AVAILABILITY:g} % allows {duration(ALLOWED_S)} of downtime a year."))
    console.print(_summary(found))
    if any(service.unknown for service in found.services):
        console.print(line(("To measure the unknown gaps, add runs of their drills: fournines drill list",
                            DOUBTFUL)))


def duration(duration_s: float) -> str:
    """``4.2 s``, ``52.6 min``, ``3.1 h``."""
    if duration_s < 60:
        return f"{duration_s:.1f} s"
    return f"{duration_s / 60:.1f} min" if duration_s < 2 * HOUR_S else f"{duration_s / HOUR_S:.1f} h"


def _summary(found: Estimate) -> Table:
    table = plain_table("service", "downtime a year", "availability", "target", "largest contributor")
    for service in found.services:
        percent = f"{math.floor(1e6 * (1 - service.known_s / YEAR_S)) / 1e4:.4f} %"   # never up to the target
        unknown = f" + {len(service.unknown)} unknown" if service.unknown else ""
        largest = service.largest
        table.add_row(label(service.name), duration(service.known_s) + unknown,
                      f"at most {percent}" if unknown else percent, Text(*_TARGET[service.meets_target]),
                      f"{largest.cause} ({duration(largest.downtime_s or 0.0)})" if largest else "none known")
    return table


def _causes(service: ServiceEstimate) -> Table:
    table = plain_table(Text(label(service.name), STRONG), "a year", "each", "downtime", "from")
    for each in service.contributions:
        costs = (Text("unknown", DOUBTFUL),) * 2 if each.downtime_s is None else \
            (duration(each.downtime_s / each.times_a_year), duration(each.downtime_s))
        table.add_row(f"  {each.cause}", f"{each.times_a_year:.3g}", *costs, _source(each))
    return table


def _source(each: Contribution) -> str:
    if each.kind != FAILOVER:
        return each.kind
    if not each.runs:
        return "no run"
    failed = f", {each.failed_runs} without failover" if each.failed_runs else ""
    return f"{each.drill}, {count(each.runs, 'run')}{failed}"


def _confidence(service: ServiceEstimate) -> str:
    if service.known_at_bound_s is None:
        return "  No run measured a failover of this service."
    return (f"  {service.runs - service.failed_runs} of {count(service.runs, 'failover')} worked: a success "
            f"rate of at least {100 * service.coverage_bound:.1f} % (95 % confidence). "
            f"Downtime at that rate: {duration(service.known_at_bound_s)}.")


def _rates(found: Estimate) -> Table:
    table = plain_table(Text("assumed rates", STRONG), "MTTF", "MTTR")
    for kind in found.kinds:
        rate = found.rates.of(kind)
        table.add_row(f"  {kind}", _assumed(found.rates, f"{kind}.mttf", rate.mttf_s),
                      "-" if kind == PROCESS else _assumed(found.rates, f"{kind}.mttr", rate.mttr_s))
    return table


def _assumed(rates: Rates, setting: str, value_s: float) -> str:
    shown = f"{value_s / HOUR_S:.7g} h" if value_s >= HOUR_S else duration(value_s)
    return f"{shown} ({'cluster file' if setting in rates.overrides else 'default'})"
