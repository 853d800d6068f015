"""Finds the requests of a drill that a saturated lab host made late."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

from fournines.drills.analysis.observed import observed_from_data
from fournines.drills.clients.outcomes import HttpError
from fournines.drills.model.schedule import Window
from fournines.drills.observe.host_cpu import is_saturated
from fournines.drills.store.reader import read_run, read_values
from fournines.drills.store.writer import OBSERVED


def starved_requests(folder: Path) -> Counter[str]:
    """For each path, the requests after the baseline that timed out while the host had no idle CPU."""
    run = read_run(folder)
    cpu_load = read_values(folder / OBSERVED, observed_from_data).cpu_load
    starved: Counter[str] = Counter()
    for request in run.history.operations:
        if request.error != HttpError.NO_ANSWER or request.intended_s < run.timeline.injected_s:
            continue
        if is_saturated(cpu_load, Window(request.intended_s, request.done_s)):
            starved[request.path] += 1
    return starved
