"""The recorded runs that these tests read, and one with what no recorded one has."""

from __future__ import annotations

import json
import shutil
from dataclasses import asdict, replace
from pathlib import Path

from fournines.cluster.timers import derive
from fournines.drills.analysis.observed import Observed
from fournines.drills.faults.effects import Observation
from fournines.drills.model.operation import Outcome
from fournines.drills.model.schedule import Injection, Window
from fournines.drills.model.settings import AMQP, SQL_NEW, SQL_STANDING
from fournines.drills.model.verdict import Redundancy
from fournines.drills.observe.host_cpu import Reading
from fournines.drills.observe.leftovers import Traces
from fournines.drills.observe.pacemaker_log import TakeoverStep
from fournines.drills.store.reader import Recorded, read_run
from fournines.drills.store.writer import OBSERVED, TIMELINE, RunFolder

OUTPUTS = Path(__file__).parent / "outputs"
KEPT = OUTPUTS / "20261126T232230Z-power-off-vip-holder"
BROKEN = OUTPUTS / "20261126T231159Z-power-off-vip-holder"
WITH_BOTH_KEYS = OUTPUTS / "20270105T043618Z-power-off-vip-holder"


def with_timers_of_today(run: Recorded) -> Recorded:
    """As if the recorded cluster had run with what this version derives for it."""
    timers = {timer.name: timer.shown for timer in derive(run.spec.cluster).values()}
    return replace(run, spec=replace(run.spec, timers=timers))


def kept_run() -> Recorded:
    """The run that met its target, with today's timers so that they can be derived."""
    return with_timers_of_today(read_run(KEPT))


def run_of_all() -> Recorded:
    """A run in which all machines lost their power, on kernels of their own, and a process when they were
    back."""
    run = kept_run()
    zero_s, healed_s = run.timeline.injected_s, run.timeline.healed_s
    off = (Injection("power off", "power on", name, zero_s + after_s, healed_s)
           for name, after_s in (("ctl2", 0.0), ("ctl3", 0.2), ("ctl1", 0.4)))
    killed = Injection("kill haproxy.service", "start haproxy.service", "ctl2", zero_s + 30.0, zero_s + 35.0)
    return replace(run, injections=(*off, killed),
                   spec=replace(run.spec, machines=dict.fromkeys(("ctl1", "ctl2", "ctl3"), "uml")))


def fenced_run() -> Recorded:
    """A run on a cluster with Pacemaker, whose journals told what it did."""
    run = kept_run()
    steps = (TakeoverStep("detection", "node1", 0.0, 10.1), TakeoverStep("fencing", "node1", 10.1, 13.4),
             TakeoverStep("promote mysql", "node2", 13.9, 24.2),
             TakeoverStep("mount mysql", "node2", 24.3, 27.0))
    return replace(run, result=replace(run.result, steps=steps))


NODES = ("ctl1", "ctl2", "ctl3")


def deliveries_put_back(folder: Path) -> Path:
    """A copy of that run below ``folder``, with the deliveries that were thinned out."""
    copy = Path(shutil.copytree(KEPT, folder / KEPT.name))
    with (copy / "history.jsonl").open("a") as history:
        for item in read_run(KEPT).history.of(AMQP):
            if item.outcome is Outcome.OK:
                history.write(json.dumps({"event": "received", "path": AMQP, "value": item.value,
                                          "t_done": item.done_s}) + "\n")
    return copy


def recorded_today(folder: Path) -> tuple[Path, Observed]:
    """The same as this version would have recorded it, and what is in its ``observed.json``."""
    copy, run = deliveries_put_back(folder), read_run(KEPT)
    events = [json.loads(line) for line in (copy / "history.jsonl").read_text().splitlines()]
    taken = [{**event, "t_sent": event["t_intended"], "result": "ctl2"}
             if event["event"] == "ok" and event["op"] == "insert" else event for event in events]
    pooled = {"event": "pooled", "path": SQL_STANDING, "works": 3, "broken": 1, "silent": 0}
    (copy / "history.jsonl").write_text("".join(f"{json.dumps(event)}\n" for event in (*taken, pooled)))
    RunFolder(copy).write(TIMELINE, {**asdict(run.timeline), "injections": run.injections,
                                     "clocks": {node: [{"lo_s": 0.0, "hi_s": 0.0}] for node in NODES}})
    rows = [item.value for path in (SQL_STANDING, SQL_NEW) for item in run.history.of(path)
            if item.outcome is Outcome.OK]
    there = dict.fromkeys(NODES, Traces({"/etc/hosts": "a" * 64, "/etc/gone": None}))
    observed = Observed(("ctl1",), Observation(True, "the lab reports that it is off"), True,
                        "whole again", True,
                        Redundancy(20.0, 23.0, 3.0, "a member"), dict.fromkeys(NODES, rows), {}, there, there)
    RunFolder(copy).write(OBSERVED, observed.as_data(), indent=None)
    return copy, observed


def host_busy_in(busy: Window) -> tuple[Reading, ...]:
    """A lab host that is half idle, except in ``busy`` (seconds from that run's fault)."""
    zero_s, readings = read_run(KEPT).timeline.injected_s, [Reading(0.0, 0, 0, 0)]
    for second in range(-10, 60):
        last = readings[-1]
        readings.append(Reading(zero_s + second, last.idle_ticks + (2 if second in busy else 100), 0,
                                last.all_ticks + 200))
    return tuple(readings)


def disturbed(folder: Path, path: str, down: Window, busy: Window) -> Path:
    """``recorded_today``, but ``path`` fails during ``down``, and the host is saturated during ``busy``."""
    copy, observed = recorded_today(folder)
    history, zero_s = RunFolder(copy).history, read_run(KEPT).timeline.injected_s
    events = [json.loads(line) for line in history.read_text().splitlines()]
    for event in events:
        if event["event"] == "ok" and event["path"] == path and event["t_intended"] - zero_s in down:
            event["event"] = "fail"
    history.write_text("".join(f"{json.dumps(event)}\n" for event in events))
    RunFolder(copy).write(OBSERVED, replace(observed, cpu_load=host_busy_in(busy)).as_data())
    return copy
