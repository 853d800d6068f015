"""An ordinary path failover must not fence a node."""

from __future__ import annotations

from pathlib import Path

from fournines.operations.context import load

EXAMPLE = Path(__file__).parents[3] / "examples" / "three-node-shared-disk.yaml"


def test_a_write_may_outlast_a_path_failover_whatever_the_recovery_target():
    timers = load(EXAMPLE).timers

    assert timers.seconds("pacemaker.write_within") == 45
    assert ["does not cover a hung SAN disk" in each.summary for each in timers.warnings] == [True]


def test_an_array_that_fails_over_within_the_target_gives_no_such_warning(tmp_path):
    (tmp_path / "c.yaml").write_text(EXAMPLE.read_text() + "overrides: {pacemaker.write_within: 10s}")

    assert not any("hung SAN disk" in each.summary for each in load(tmp_path / "c.yaml").timers.warnings)


def test_a_monitor_timeout_below_that_is_a_warning(tmp_path):
    (tmp_path / "c.yaml").write_text(EXAMPLE.read_text() + "overrides: {pacemaker.operation_timeout: 40s}")

    assert any("pacemaker.write_within" in each.summary for each in load(tmp_path / "c.yaml").timers.warnings)
