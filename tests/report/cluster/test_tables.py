from __future__ import annotations

from io import StringIO

import pytest
from rich.console import Console

from fournines.console import count, seconds
from fournines.drills.catalog import DRILLS
from fournines.drills.views.result_view import show_drills
from fournines.engine.status import Loss, MembersStatus, SingletonStatus, Status
from fournines.report.cluster.tables import show_status


def shown(show: object, value: object) -> list[str]:
    out = StringIO()
    show(Console(file=out, markup=False, highlight=False, width=140, color_system=None), value)  # type: ignore[operator]
    return [" ".join(line.split()) for line in out.getvalue().splitlines()]


HEALTHY = Status(
    "demo", ("ctl1", "ctl2", "ctl3"), {}, (SingletonStatus("vip internal", ("ctl1",), ()),),
    (MembersStatus("database", ("ctl1", "ctl2", "ctl3"), {}, 2),), (Loss("node ctl1", ("ctl1",), ()),))


def test_a_healthy_cluster_fits_on_a_screen() -> None:
    assert shown(show_status, HEALTHY) == [
        "demo is available", "", "role held by", "vip internal ctl1", "",
        "layer healthy unhealthy may still lose",
        "database ctl1, ctl2, ctl3 1 more", "", "any one of these may fail: node ctl1"]


def test_what_is_wrong_is_named_with_its_reason() -> None:
    lines = shown(show_status, Status(
        "demo", ("ctl1", "ctl2", "ctl3"), {"ctl3": "no route to host"},
        (SingletonStatus("vip internal", ("ctl1", "ctl2"), ("ctl3",)), SingletonStatus("writer", (), ())),
        (MembersStatus("database", ("ctl1",), {"ctl2": "state is Joiner", "ctl3": "gone"}, 2),),
        (Loss("node ctl1", ("ctl1",), ("database",)),)))
    assert lines[0] == "demo is not fully available"
    assert "ctl3 is unreachable: no route to host" in lines
    assert "vip internal ctl1, ctl2 at once (unknown: ctl3)" in lines
    assert "writer no node" in lines
    assert "database ctl1 ctl2: state is Joiner needs 1 more" in lines
    assert "ctl3: gone" in lines
    assert lines[-1] == "losing node ctl1 would stop: database"


def test_the_drill_list_shows_the_needs_of_all_faults() -> None:
    lines = shown(show_drills, [DRILLS["power-off-then-kill-haproxy"]])
    assert lines[-1] == "target other; needs power, processes"


@pytest.mark.parametrize(("duration_s", "text"), [
    (0.354, "0.35 s"), (12.4, "12 s"), (125.0, "2 min 5 s"), (179.7, "3 min 0 s")])
def test_durations_are_written_as_exactly_as_they_matter(duration_s: float, text: str) -> None:
    assert seconds(duration_s) == text


def test_one_is_not_many() -> None:
    assert [count(1, "node"), count(2, "node")] == ["1 node", "2 nodes"]
