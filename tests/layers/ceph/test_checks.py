"""Ceph's health checks and capacity, in verify, status and the metrics."""

from __future__ import annotations

import json
from dataclasses import replace
from io import StringIO
from pathlib import Path

import pytest
from rich.console import Console

from fournines.api import load
from fournines.blueprint.snapshot import Snapshot
from fournines.engine.status import status
from fournines.layers.ceph import checks, room
from fournines.report.cluster.metrics import Metrics
from fournines.report.cluster.poll import Poll
from fournines.report.cluster.tables import show_status

CLOUD = (Path(__file__).parents[3] / "examples" / "cloud.yaml").read_text()
OURS = ("nearly full", "Ceph reports", "Ceph has room")


@pytest.fixture(scope="module")
def evaluate(tmp_path_factory):
    """The cloud example with a second storage node in rack r1."""
    file = tmp_path_factory.mktemp("checks") / "cluster.yaml"
    file.write_text(CLOUD.replace("cmp1, roles: [compute]", "cmp1, roles: [compute, storage]"))
    opened = load(file)
    whole = opened.blueprint_with_placeholders()
    blueprint = replace(whole, singletons=(), members=(), invariants=tuple(
        each for each in whole.invariants if any(words in each.name for words in OURS)))

    def evaluated(raised, used_gib=3):
        sizes = {"ctl1": 5 << 20, "cmp1": 5 << 20, "ctl2": 10 << 20, "ctl3": 10 << 20}
        values = {checks.CHECKS: checks.parse_checks({"stdout": json.dumps({"checks": raised})}),
                  room.USAGE: room.Usage(used_gib << 20, sizes, used_gib / 30)}
        return status(opened.cluster, blueprint, Snapshot({"ctl2": values}, {}))

    return evaluated


def check(severity="HEALTH_WARN", *, muted=False):
    return {"severity": severity, "summary": {"message": "in words", "count": 1}, "muted": muted}


@pytest.mark.parametrize(("code", "raised", "unmet", "warnings"), [
    ("OSD_NEARFULL", check(), 1, 0), ("PG_BACKFILL_FULL", check(), 1, 0), ("OBJECT_UNFOUND", check(), 1, 0),
    ("PG_DAMAGED", check("HEALTH_ERR"), 1, 0), ("MGR_MODULE_ERROR", check("HEALTH_ERR"), 0, 1),
    ("OSD_NEARFULL", check(muted=True), 0, 0),
    *((code, check(), 0, 1) for code in ("MON_CLOCK_SKEW", "SLOW_OPS", "RECENT_CRASH", "MON_DISK_LOW",
                                         "OSD_FLAGS", "MGR_MODULE_DEPENDENCY")),
])
def test_only_what_needs_a_person_fails(evaluate, code, raised, unmet, warnings):
    state = evaluate({code: raised})
    assert (len(state.unmet), len(state.warnings)) == (unmet, warnings)


def test_capacity_and_checks_are_shown_and_exported(evaluate):
    assert evaluate({}).storage[0].absorbs_node_loss is True
    state = evaluate({"SLOW_OPS": check()}, used_gib=15)
    assert "without ctl1" in state.warnings[-1].reason
    assert json.loads(json.dumps(state.as_data()))["storage"][0]["checks"][0]["code"] == "SLOW_OPS"
    show_status(Console(file=(screen := StringIO()), width=120), state)
    for words in ("ceph: 15.0 of 30.0 GiB used", "at 50%", "lack room", "warning: SLOW_OPS: in words"):
        assert words in screen.getvalue()
    metrics = Metrics("cloud")
    metrics.record(Poll(1.0, 1.0, state))
    assert {'fournines_storage_absorbs_node_loss{cluster="cloud",storage="ceph"} 0.0',
            'fournines_storage_health_check{check="SLOW_OPS",cluster="cloud",severity="warning",storage="ceph"}'
            " 1.0"} <= set(metrics.as_text().splitlines())
