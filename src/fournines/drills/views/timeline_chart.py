"""Draws a run's timeline: a small SVG for each client path and each node, on one time axis.

An SVG has only shapes and stretches to any width. Its labels are HTML, positioned in percent. So it is
legible on a phone, a wide screen and paper, without JavaScript. Shapes have classes, and the style sheet
colours them.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from markupsafe import Markup

from fournines.drills.checkers.gaps import good
from fournines.drills.model.operation import Operation, Outcome
from fournines.drills.model.settings import in_time_s
from fournines.drills.observe.pacemaker_log import TakeoverStep
from fournines.drills.store.reader import Recorded
from fournines.drills.views.role_history import Singleton
from fournines.drills.views.run_view import RunView

WIDTH, HEIGHT = 1000, 100     # SVG units; the page sets the displayed size
FLOOR_S = 0.001               # the bottom of the logarithmic scale of latencies
TOP = 28                      # above it are the lanes
LANES = {"failed": 0, "unknown": 9, "slow": 18}
LANE_HEIGHT = 7
MOST_TICKS = 7
NEAR_PERCENT = 2.0            # closer labels would overlap
_STEPS_S = (1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200, 14400)


@dataclass(frozen=True, slots=True)
class Mark:
    """A label at a position, in percent of the chart's width or height."""

    at: float
    text: str


@dataclass(frozen=True, slots=True)
class Panel:
    """One chart."""

    name: str
    svg: Markup
    words: str
    """Its text alternative."""
    scale: tuple[Mark, ...] = ()
    """The labels of its vertical axis."""


@dataclass(frozen=True, slots=True)
class Chart:
    """All charts of a run."""

    ticks: tuple[Mark, ...]
    events: tuple[Mark, ...]
    """Numbered from 1, on the axis and in the list beside it."""
    paths: tuple[Panel, ...]
    holders: Mapping[str, tuple[Panel, ...]]
    """For each singleton role, a panel per node."""
    steps: tuple[Panel, ...]
    step_ticks: tuple[Mark, ...]
    """The axis of ``steps``, from the fault to the end of the last step."""


class Axis:
    """Maps seconds from the fault to x coordinates."""

    def __init__(self, start_s: float, end_s: float) -> None:
        self.start_s, self.end_s = start_s, max(end_s, start_s + 1.0)

    def x(self, moment_s: float) -> float:
        inside_s = min(max(moment_s, self.start_s), self.end_s)
        return round(WIDTH * (inside_s - self.start_s) / (self.end_s - self.start_s), 1)

    def percent(self, moment_s: float) -> float:
        return round(100 * self.x(moment_s) / WIDTH, 2)

    def ticks(self) -> tuple[Mark, ...]:
        """A few ticks at round times."""
        length_s = self.end_s - self.start_s
        step_s = next((step for step in _STEPS_S if length_s / step <= MOST_TICKS), _STEPS_S[-1])
        first, last = math.ceil(self.start_s / step_s), math.floor(self.end_s / step_s)
        return tuple(Mark(self.percent(number * step_s), f"{number * step_s:+d} s" if number else "0 s")
                     for number in range(first, last + 1))


def chart(run: Recorded, view: RunView) -> Chart:
    """All panels of a run."""
    moments = view.moments
    axis = Axis(moments.began_s, moments.ended_s)
    steps_axis = Axis(0.0, max((step.ended_s for step in view.steps), default=0.0))
    top_s = _top_s(run.history.operations)
    windows = _windows(axis, view)
    sampled = [node.name for node in run.spec.cluster.voters]
    return Chart(axis.ticks(), _events(axis, view),
                 tuple(_path_panel(run, view, number, axis, top_s, windows)
                       for number in range(len(view.paths))),
                 {singleton.name: _holder_panels(singleton, sampled, axis, windows)
                  for singleton in view.singletons},
                 tuple(_step_panel(step, steps_axis) for step in view.steps), steps_axis.ticks())


def _events(axis: Axis, view: RunView) -> tuple[Mark, ...]:
    """Events that would overlap share a number."""
    moments = view.moments
    end = ((moments.healthy_s, "the cluster is healthy again") if moments.healthy_s is not None
           else (moments.ended_s, "the drill stops waiting; the cluster did not become healthy"))
    if view.outside:
        end = (moments.ended_s, "the clients stop")
    found: list[Mark] = []
    happened = [*((mark.at_s, mark.label) for mark in view.marks),
                *((injection.injected_s, f"{injection.what}, {injection.target}")
                  for injection in view.injections),
                *((injection.undone_s, f"{injection.undo}, {injection.target}")
                  for injection in view.injections)]
    for moment_s, what in sorted((*happened, end)) if view.outside else (*sorted(happened), end):
        at, text = axis.percent(moment_s), f"{moment_s:.1f} s: {what}"
        if found and at - found[-1].at < NEAR_PERCENT:
            found[-1] = Mark(found[-1].at, f"{found[-1].text}; {text}")
        else:
            found.append(Mark(at, text))
    return tuple(found)


def _windows(axis: Axis, view: RunView) -> str:
    """Shades the periods of each fault and of the recovery."""
    shapes, healed_s = "", 0.0
    for injection in sorted(view.injections, key=lambda injection: injection.injected_s):
        if shapes and injection.injected_s > healed_s:
            shapes += _rect(axis, "healing", healed_s, injection.injected_s)
        if injection.undone_s > healed_s:
            shapes += _rect(axis, "fault", max(injection.injected_s, healed_s), injection.undone_s)
            healed_s = injection.undone_s
    return shapes + _rect(axis, "healing", healed_s, view.moments.healthy_s or view.moments.ended_s)


def _path_panel(run: Recorded, view: RunView, number: int, axis: Axis, top_s: float, windows: str) -> Panel:
    path = view.paths[number]
    zero_s, slow_s = run.timeline.injected_s, in_time_s(path.row.path, run.spec.slow_s)
    operations = [item for item in run.history.of(path.row.path)
                  if axis.start_s <= item.intended_s - zero_s <= axis.end_s]
    kinds: dict[str, list[tuple[float, int]]] = {}
    for item in operations:
        kinds.setdefault(_kind(item, slow_s), []).append(
            (axis.x(item.intended_s - zero_s), _height(item, top_s)))
    bars = "".join(_bars(kind, kinds[kind]) for kind in _SAID if kind in kinds)
    lines = "".join(_line("grid", _y(level_s, top_s)) for level_s in _decades(top_s) if level_s != slow_s)
    lines += _line("limit", _y(slow_s, top_s))
    gaps = "".join(_rect(axis, "gap", gap.start_s, gap.start_s + gap.lower_s) for gap in path.gaps)
    words = (f"{path.row.path}: {len(operations)} requests; "
             + ", ".join(f"{len(kinds.get(kind, ()))} {said}" for kind, said in _SAID.items()
                         if kind != "throttled" or kind in kinds))
    return Panel(path.row.path, _svg(HEIGHT, windows + gaps + lines + bars), words,
                 tuple(Mark(_y(level_s, top_s), _level(level_s)) for level_s in _decades(top_s)))


_SAID = {"good": "answered in time", "slow": "answered too late", "unknown": "with an unknown outcome",
         "failed": "refused", "throttled": "throttled"}


def _kind(item: Operation, slow_s: float) -> str:
    if good(item, slow_s):
        return "good"
    if item.is_throttled:
        return "throttled"
    return {Outcome.OK: "slow", Outcome.FAIL: "failed", Outcome.UNKNOWN: "unknown"}[item.outcome]


def _line(kind: str, y: int) -> str:
    return f'<path class="{kind}" d="M0 {y}H{WIDTH}"/>'


def _bars(kind: str, places: Sequence[tuple[float, int]]) -> str:
    """A bar for each request's latency, and a tick in a lane above it if the request was not good."""
    highest: dict[float, int] = {}   # a long run has many requests at one position
    for x, y in places:
        highest[x] = min(y, highest.get(x, y))
    bars = "".join(f"M{x:g} {HEIGHT}V{y}" for x, y in highest.items())
    drawn = f'<path class="{kind}" d="{bars}"/>'
    if kind in LANES:
        ticks = "".join(f"M{x:g} {LANES[kind]}v{LANE_HEIGHT}" for x in highest)
        drawn += f'<path class="{kind} lane" d="{ticks}"/>'
    return drawn


def _height(item: Operation, top_s: float) -> int:
    return TOP if item.latency_s is None else _y(item.latency_s, top_s)


def _y(latency_s: float, top_s: float) -> int:
    """On a logarithmic scale from the floor to ``top_s``."""
    share = math.log(max(latency_s, FLOOR_S) / FLOOR_S) / math.log(top_s / FLOOR_S)
    return round(HEIGHT - min(share, 1.0) * (HEIGHT - TOP))


def _top_s(operations: Iterable[Operation]) -> float:
    """The smallest power of ten, from 10 s, that no latency exceeds."""
    worst_s = max((item.latency_s or 0.0 for item in operations), default=0.0)
    return float(10 ** max(1, math.ceil(math.log10(max(worst_s, 1.0)))))


def _decades(top_s: float) -> tuple[float, ...]:
    return tuple(FLOOR_S * 10 ** power for power in range(1, round(math.log10(top_s / FLOOR_S)) + 1))


def _level(level_s: float) -> str:
    return f"{level_s:g} s" if level_s >= 1 else f"{level_s * 1000:g} ms"


def _holder_panels(singleton: Singleton, nodes: Sequence[str], axis: Axis, windows: str) -> tuple[Panel, ...]:
    """A database's host name may differ from the node's name in the cluster file."""
    names = dict.fromkeys((*nodes, *(span.node for span in singleton.held)))
    return tuple(_holder_panel(singleton, node, axis, windows) for node in names)


def _holder_panel(singleton: Singleton, node: str, axis: Axis, windows: str) -> Panel:
    """When the node certainly held the role, and when it sent no samples."""
    held, unseen = ([(span.start_s, span.end_s) for span in spans if span.node == node]
                    for spans in (singleton.held, singleton.unseen))
    shapes = windows + "".join(_rect(axis, "unseen", *span) for span in unseen)
    shapes += "".join(_rect(axis, "held", *span) for span in held)
    said = _times("was seen to hold", singleton.name, held)
    blind = _times("sent no samples of", singleton.name, unseen)
    return Panel(node, _svg(10, shapes), f"{node} {said or f'was never seen to hold {singleton.name}'}"
                                         f"{blind and f'; it {blind}'}")


def _step_panel(step: TakeoverStep, axis: Axis) -> Panel:
    """The duration of one of Pacemaker's steps."""
    return Panel(step.what, _svg(10, _rect(axis, "step", step.began_s, step.ended_s)),
                 f"{step.what} on {step.node} from {step.began_s:.1f} to {step.ended_s:.1f} s")


def _times(what: str, singleton: str, spans_s: Sequence[tuple[float, float]]) -> str:
    """The spans in words, in seconds from the fault. Empty if there are none."""
    said = " and ".join(f"from {start_s:.1f} to {end_s:.1f} s" for start_s, end_s in spans_s)
    return said and f"{what} {singleton} {said}"


def _rect(axis: Axis, kind: str, start_s: float, end_s: float) -> str:
    """A full-height rectangle, at least wide enough to be visible."""
    x, width = axis.x(start_s), axis.x(end_s) - axis.x(start_s)
    return f'<rect class="{kind}" x="{x:g}" y="0" width="{max(width, 1.5):g}" height="100%"/>'


def _svg(height: int, shapes: str) -> Markup:
    """It contains only numbers and class names, so it needs no escaping."""
    return Markup(f'<svg viewBox="0 0 {WIDTH} {height}" preserveAspectRatio="none" aria-hidden="true" '  # noqa: S704
                  f'focusable="false">{shapes}</svg>')
