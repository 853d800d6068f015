"""The checks of an instance whose compute fails."""

from __future__ import annotations

import pytest

from fournines.drills.checkers.instances import Sighting, moved_after_fencing, runs_once
from fournines.drills.model.settings import KEYSTONE, PING, VOLUME, allowed_s


def at(moment_s: float, node: str, runs: bool) -> Sighting:
    return Sighting(node, moment_s, moment_s + 0.1, runs)


MOVED = [at(0, "cmp1", True), at(0, "cmp2", False), at(18, "cmp1", True), at(40, "cmp2", True)]


@pytest.mark.parametrize(("seen", "off_s", "truth"), [
    (MOVED, {"cmp1": 20.0}, True), (MOVED, {"cmp1": 45.0}, False), (MOVED, {}, None),
    (MOVED[:3], {"cmp1": 20.0}, False)])
def test_it_must_restart_elsewhere_and_after_fencing(seen, off_s, truth) -> None:
    assert moved_after_fencing(seen, "cmp1", off_s).truth is truth


@pytest.mark.parametrize(("later", "truth"), [
    ([at(50, "cmp1", False), at(52, "cmp2", True)], True), ([at(41, "cmp1", True)], False),
    ([at(50, "cmp1", False), at(300, "cmp1", True)], False), ([at(45, "cmp3", True)], False), ([], None)])
def test_no_other_compute_may_run_it_afterwards(later, truth) -> None:
    assert runs_once([*MOVED, *later], "cmp1").truth is truth


def test_only_the_paths_into_the_instance_get_its_target() -> None:
    assert [allowed_s(path, 30, 90) for path in (PING, VOLUME, KEYSTONE)] == [90, 120, 30]
    assert allowed_s(PING, 30) == 30
