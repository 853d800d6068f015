"""The holders of each VIP and the database writer in the report."""

from __future__ import annotations

from dataclasses import replace

import pytest
from markupsafe import escape

from fournines.drills.store.reader import Recorded
from fournines.drills.views.page import run_page
from fournines.drills.views.role_history import WRITER, singletons
from fournines.drills.views.run_view import run_view
from fournines.drills.views.timeline_chart import chart
from report.recorded_runs import kept_run


def written_by(before: str, after: str) -> Recorded:
    """The recorded run, whose inserts did not name their server yet."""
    run = kept_run()
    zero_s = run.timeline.injected_s
    operations = tuple(replace(item, result=before if (item.done_s or 0.0) < zero_s + 1 else after)
                       if item.op == "insert" else item for item in run.history.operations)
    return replace(run, history=replace(run.history, operations=operations))


def test_the_writer_follows_acknowledged_inserts() -> None:
    *_, writer = singletons(written_by("ctl1", "ctl3"))
    assert writer.name == WRITER
    first, second, third = writer.held
    assert [span.node for span in writer.held] == ["ctl1", "ctl3", "ctl3"]
    assert first.start_s < -5 < -0.5 < first.end_s < 0.5
    assert (second.start_s, third.start_s) == pytest.approx((2.55, 27.21), abs=0.01)


def test_a_host_of_another_name_has_a_lane_of_its_own() -> None:
    run = written_by("ctl1", "db.example.org")
    lanes = chart(run, run_view(run)).holders[WRITER]
    assert {lane.name: 'class="held"' in lane.svg for lane in lanes} == {
        "ctl1": True, "ctl2": False, "ctl3": False, "db.example.org": True}


def test_the_page_has_each_vip_and_the_writer() -> None:
    run = written_by("ctl1", "ctl3")
    run = replace(run, elsewhere={"192.168.42.102": run.samples})
    assert [singleton.name for singleton in singletons(run)] == ["192.168.42.101", "192.168.42.102", WRITER]
    page = run_page(run, run_view(run))
    assert all(f"<h3>Holder of {escape(singleton.name)}</h3>" in page for singleton in singletons(run))
