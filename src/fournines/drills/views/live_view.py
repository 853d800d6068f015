"""Shows the plan of ``drill observe``, and its client paths while it runs."""

from __future__ import annotations

import time
from collections.abc import Mapping

from rich.console import Console, Group
from rich.table import Table
from rich.text import Text

from fournines.cluster.timers.timer import shown
from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, line, seconds
from fournines.drills.model.jobs import TAG_PREFIX
from fournines.drills.model.operation import THROTTLED
from fournines.drills.observe.live import JobState, LiveState, PathState
from fournines.drills.outside.plan import ObservePlan


def show_plan(console: Console, plan: ObservePlan) -> None:
    """What the run will measure, how often, what it creates and what it leaves out."""
    cloud, jobs = plan.cloud, plan.settings.jobs
    console.print(line((cloud.name, STRONG), f": project {cloud.project} at {cloud.keystone.url}"))
    rows = [("target", f"no gap longer than {shown(plan.options.within_s)}")]
    by_period: dict[float, list[str]] = {}
    for path, period_s in plan.settings.periods_s.items():
        by_period.setdefault(period_s, []).append(path)
    rows += [(f"every {shown(period_s)}", ", ".join(paths)) for period_s, paths in sorted(by_period.items())]
    rate = f"{plan.requests_per_s:.1f} API requests a second"
    if jobs is not None:
        rows.append(("jobs", f"{', '.join(jobs.kinds)}; {jobs.clients} of each at a time"))
        rate += f", and up to about {len(jobs.kinds) * jobs.clients} more for the jobs"
    rows += [("rate", rate), ("creates", _creates(plan))]
    if plan.unchecked:
        rows.append(("quota", f"unknown for {', '.join(plan.unchecked)}"))
    if cloud.keystone.insecure:
        rows.append(("warning", "certificates are not verified"))
    rows += [("left out", f"{what}: {why}") for what, why in plan.left_out.items()]
    table = Table(box=None, show_header=False, padding=(0, 0, 0, 2))
    table.add_column(style=QUIET, no_wrap=True)
    table.add_column(overflow="fold")
    for label, text in rows:
        table.add_row(label, Text(text))
    console.print(table)


def _creates(plan: ObservePlan) -> str:
    if not plan.creates:
        return "nothing"
    amounts = ", ".join(f"{number} {_singular(name) if number == 1 else name}"
                        for name, number in plan.creates.items())
    return f"at a time: {amounts}. All are named {TAG_PREFIX}-TIME-* and deleted at the end"


def _singular(name: str) -> str:
    return name if " of " in name else name.removesuffix("s")


def live_view(live: LiveState, typed: str | None) -> Group:
    """``typed`` is the label of the next mark so far. None if no marks can be entered."""
    now_s = time.monotonic()
    parts: list[Table | Text] = [_paths(dict(live.paths), now_s)] if live.paths else []
    if live.jobs:
        parts.append(_jobs(dict(live.jobs)))
    if live.began_s is not None:
        status = f"watching for {int(now_s - live.began_s)} s"
        if typed is not None:
            status += ". Type a label and press Enter to mark a moment"
        parts.append(line((status, QUIET), f": {typed}" if typed else ""))
    return Group(*parts)


def _table(*columns: str) -> Table:
    table = Table(box=None, header_style=QUIET, padding=(0, 2, 0, 0), pad_edge=False)
    for column in columns:
        table.add_column(column, no_wrap=True)
    return table


def _paths(paths: Mapping[str, PathState], now_s: float) -> Table:
    table = _table("client path", "requests", "missed", "longest gap", "now")
    for path, state in paths.items():
        status, gap_s = Text(f"served in {seconds(state.latency_s)}", GOOD), state.longest_gap_s
        if state.error == THROTTLED:
            status = Text("throttled", DOUBTFUL)
        elif state.down_since_s is not None:
            gap_s = max(gap_s, now_s - state.down_since_s)
            status = Text(f"{state.error} for {now_s - state.down_since_s:.0f} s", BAD)
        table.add_row(path, str(state.requests), str(state.missed), f"{gap_s:.0f} s" if gap_s else "none",
                      status)
    return table


def _jobs(jobs: Mapping[str, JobState]) -> Table:
    table = _table("job", "succeeded", "failed", "now")
    for kind, state in jobs.items():
        doing = "pause" if state.newest.ended_s is not None else state.newest.step
        table.add_row(kind, str(state.succeeded), Text(str(state.failed), DOUBTFUL if state.failed else ""),
                      doing)
    return table
