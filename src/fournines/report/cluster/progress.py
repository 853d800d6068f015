"""The progress of an apply. On a terminal, running actions are shown below the finished lines."""

from __future__ import annotations

import sys
import time
from collections import Counter
from typing import Self

from rich.console import Console
from rich.live import Live
from rich.table import Table
from rich.text import Text

from fournines.blueprint.node_names import name_list
from fournines.blueprint.reasons import listed, of_nodes
from fournines.blueprint.steps import layer_of
from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, count, line, plain_screen, screen, seconds
from fournines.engine.events import (
    ActionBegan,
    ActionDone,
    ActionFailed,
    ActionSkipped,
    ActionWaiting,
    ApplyBegan,
    ApplyEnded,
    CheckBegan,
    CheckWaiting,
    Event,
    NodeSkipped,
    StepBegan,
    StepEnded,
    StepSkipped,
)
from fournines.engine.plan import Plan

_REFRESHES_PER_S = 4
_MAX_RUNNING_ROWS = 8
_MAX_FAILURES = 20
_WAIT_NOTICE_S = 15.0
_CHECK = ("final check", "")
OUTCOMES = {"done": ("done", GOOD), "not whole": ("applied, but unhealthy,", BAD),
            "partial": ("partly applied", DOUBTFUL), "interrupted": ("interrupted", DOUBTFUL),
            "failed": ("failed", BAD)}


class ApplyView:
    """A context manager that prints events: every action if ``verbose``, otherwise one line per layer.

    The compact form needs ``expect``. It also prints failures and, in a pipe, long waits.
    """

    def __init__(self, console: Console | None = None, *, verbose: bool = True) -> None:
        self._console = console or (screen() if sys.stdout.isatty() else plain_screen())
        self._verbose = verbose
        self._running: dict[tuple[str, str], tuple[float, str]] = {}
        self._skipped_nodes: dict[str, str] = {}
        self._open_steps: Counter[str] = Counter()   # this and the next two are by layer
        self._planned: Counter[str] = Counter()
        self._settled: Counter[str] = Counter()
        self._began_steps: set[str] = set()
        self._failures = 0
        self._last_wait_notice = -_WAIT_NOTICE_S
        self._live = Live(get_renderable=self.under_way, console=self._console, transient=True,
                          refresh_per_second=_REFRESHES_PER_S) if self._console.is_terminal else None

    def __enter__(self) -> Self:
        if self._live is not None:
            self._live.start()
        return self

    def __exit__(self, *_: object) -> None:
        if self._live is not None:
            self._live.stop()

    def expect(self, plan: Plan) -> None:
        """Take the plan that the events will be about."""
        self._open_steps = Counter(layer_of(step.name) for step in plan.steps)
        self._planned = Counter(layer_of(action.step) for action in plan.actions)
        self._settled.clear()
        self._began_steps.clear()

    def tell(self, event: Event) -> None:
        """Show one event."""
        match event:
            case ApplyBegan():
                self._began(event)
            case StepBegan():
                self._began_steps.add(event.step)
                if self._verbose and self._live is None:
                    self._console.print(line((event.step, STRONG), (f": {event.why}", QUIET)))
            case ActionBegan():
                self._running[event.step, event.node] = (time.monotonic(), event.reason)
            case ActionWaiting():
                self._waiting(event.step, event.node, event)
            case ActionDone():
                self._settled[layer_of(event.step)] += 1
                self._finished(event, line(("done", GOOD), f" in {seconds(event.seconds)}"))
            case ActionSkipped():
                self._settled[layer_of(event.step)] += event.already_done
                self._finished(event, line(("skipped", QUIET), f": {event.because}"))
            case ActionFailed():
                self._failed(event)
            case NodeSkipped():
                self._skipped_nodes[event.node] = event.because
            case StepSkipped() if self._verbose or event.step in self._began_steps:
                self._console.print(line(f"  {event.step} ", ("skipped", QUIET), f": {event.because}"))
            case StepEnded():
                self._step_ended(event)
            case CheckBegan():
                self._running[_CHECK] = (time.monotonic(), count(event.invariants, "invariant"))
            case CheckWaiting():
                self._waiting(*_CHECK, event)
            case ApplyEnded():
                self._ended(event)

    def _began(self, event: ApplyBegan) -> None:
        if event.resumes:
            self._console.print(line((f"note: {event.resumes}; continuing", DOUBTFUL)))
        if event.actions:
            self._console.print(f"{event.cluster}: {count(event.actions, 'action')}")

    def _waiting(self, step: str, node: str, event: ActionWaiting | CheckWaiting) -> None:
        now = time.monotonic()
        began, _ = self._running.get((step, node), (now, ""))
        self._running[step, node] = (began, f"waiting: {event.last_seen}")
        notable = not node or event.elapsed_s >= _WAIT_NOTICE_S
        if self._live is None and (self._verbose
                                   or (notable and now - self._last_wait_notice >= _WAIT_NOTICE_S)):
            self._last_wait_notice = now
            self._console.print(line(f"  {node} {step} " if node else f"{step} ", ("waits", DOUBTFUL),
                                     f" (up to {seconds(event.timeout_s)}): {event.last_seen}"))

    def _finished(self, event: ActionDone | ActionSkipped, how: Text) -> None:
        self._running.pop((event.step, event.node), None)
        if self._verbose:
            self._console.print(line(f"  {event.node} {event.step} ").append_text(how))

    def _failed(self, event: ActionFailed) -> None:
        self._running.pop((event.step, event.node), None)
        self._failures += 1
        if self._verbose or self._failures <= _MAX_FAILURES:
            problem = event.problem.replace("\n", "\n      ")
            self._console.print(line(f"  {event.node} {event.step} ", ("failed", BAD), f": {problem}"))
            self._console.print(line(("      hint: ", DOUBTFUL), event.hint))
        elif self._failures == _MAX_FAILURES + 1:
            self._console.print("  further failures are only counted; --verbose shows them all")

    def _step_ended(self, event: StepEnded) -> None:
        # A step for one node may have run on another node than planned.
        self._running = {key: value for key, value in self._running.items() if key[0] != event.step}
        layer = layer_of(event.step)
        self._open_steps[layer] -= 1
        if not self._verbose and not self._open_steps[layer]:
            settled, planned = self._settled[layer], self._planned[layer]
            state = ("done", GOOD) if settled == planned else ("incomplete" if settled else "not done", BAD)
            share = "" if settled == planned else f"{settled} of "
            self._console.print(line((f"{seconds(event.elapsed_s):>12}  ", QUIET), (f"{layer:<13} ", STRONG),
                                     state, f", {share}{count(planned, 'action')}"))

    def _problems(self, event: ApplyEnded) -> None:
        self._running = {}
        self._planned = Counter()
        for problem in event.missing:
            self._console.print(line(("unhealthy: ", BAD), problem))
        if event.missing:
            self._console.print(line(("hint: ", DOUBTFUL), "'fournines verify' shows the remedies"))
        reasons = of_nodes(self._skipped_nodes)
        for reason in map(str, reasons) if self._verbose else listed(reasons):
            self._console.print(line(("skipped: ", DOUBTFUL), reason))

    def _ended(self, event: ApplyEnded) -> None:
        self._problems(event)
        if event.outcome == "done" and not event.done:
            self._console.print(line(("nothing to do", GOOD), ": everything is as the cluster file says"))
            return
        counts = [f"{number} {what}" for number, what in
                  ((event.done, "done"), (event.already, "already done"), (event.failed, "failed"),
                   (event.skipped, "not started")) if number]
        self._console.print(line(OUTCOMES[event.outcome],
                                 f" in {seconds(event.seconds)}: {', '.join(counts) or 'nothing to do'}"))
        if self._skipped_nodes:
            self._console.print(f"{count(len(self._skipped_nodes), 'compute node')} not up to date: "
                                f"{name_list(self._skipped_nodes)}")
            self._console.print(line(("hint: ", DOUBTFUL), "repair each, or remove it from the cluster file; "
                                                           "then apply again"))
        if event.outcome in ("failed", "interrupted"):
            self._console.print("completed steps are kept; run the same command to continue")

    def under_way(self) -> Table:
        """The live part of the screen: the running actions, oldest first, and the overall count."""
        table = Table(box=None, show_header=False, padding=(0, 1, 0, 0))
        now = time.monotonic()
        running = list(self._running.items())   # Rich calls this from another thread
        for (step, node), (began, state) in running[:_MAX_RUNNING_ROWS]:
            table.add_row(Text(f"{now - began:5.0f} s", style=QUIET), Text(node, style=STRONG), Text(step),
                          Text(state, style=QUIET, overflow="ellipsis", no_wrap=True))
        if planned := self._planned.total():
            table.caption_justify = "left"
            table.min_width = 50
            table.caption = f"{self._settled.total()} of {planned} actions done, {len(running)} running"
        return table
