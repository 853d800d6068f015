"""What ``fence test`` tells the operator when a device switches off the wrong machines."""

from __future__ import annotations

import pytest

from fournines.operations.fence_test import _verdict


@pytest.mark.parametrize(("lost_power", "problem"), [
    (["node1", "node2"], "node1 lost power as well as node2"),
    (["node1", "node3"], "node1, node3 lost power instead of node2"),
    (["node2"], ""),
])
def test_every_other_machine_that_lost_power_is_named(lost_power: list[str], problem: str) -> None:
    assert _verdict("node2", lost_power, failed="")[0] == problem
