"""A rack with a controller and a compute loses its power, and its switch."""

from __future__ import annotations

import json

import pytest

from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="racks")


@pytest.mark.parametrize("drill", ["power-off-rack", "cut-switch-of-rack"])
def test_the_loss_of_a_rack_breaks_no_check(plane: ControlPlane, drill: str) -> None:
    """A gap on a host without idle CPU is unknown, and does not fail this test."""
    done = plane.run("drill", "run", drill, plane.file, "--json", timeout_s=2400)
    assert done.out, done.err
    result = json.loads(done.out)
    print(json.dumps([verdict for verdict in result["verdicts"] if verdict["truth"] != "true"], indent=1))
    effect = result["verdicts"][0]
    assert effect["truth"] == "true"
    assert effect["question"].startswith(("ctl1, cmp1 were hit", "ctl2, cmp2 were hit"))
    assert [verdict for verdict in result["verdicts"] if verdict["truth"] == "false"] == []
    assert [row for row in result["rows"] if row["acknowledged"] is not None and row["lost"] != 0] == []
