"""The three-controller example moves from 2025.1 to 2026.1. One lab serves the tests, in this order.

On a kept lab, select the tests that have not passed yet: each leaves what the next one needs.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from lab.conftest import on
from lab.controlplane import EXAMPLE, ControlPlane, kill_once, on_release, up_and_applied
from lab.test_backup import CONTROLLERS, openstack, populate, state, succeed

OLD, NEW = "2025.1", "2026.1"


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    changes = {"cluster: demo": "cluster: releases", "recover_within: 5s": "recover_within: 30s",
               **on_release(OLD)}
    with up_and_applied(tmp_path_factory.mktemp("plane"), EXAMPLE, changes, reapply=False) as made:
        if "analytics" not in openstack(made, "project", "list"):
            populate(made)
        yield made


def write(plane: ControlPlane, release: str) -> None:
    plane.file.write_text(plane.file.read_text().replace(OLD, release).replace(NEW, release))


def releases(plane: ControlPlane) -> list[str]:
    """What status says of each controller. The code that Keystone's process has loaded must agree."""
    said = plane.run("status", "--json").data["releases"]
    maps = "cat /proc/$(systemctl show -P MainPID keystone)/maps"
    assert said == {node: [NEW if f"/openstack/{NEW}" in on(plane.lab, node, "sh", "-c", maps) else OLD]
                    for node in CONTROLLERS}
    return [said[node][0] for node in CONTROLLERS]


def test_an_upgrade_that_stops_after_the_first_controller_rolls_back(plane: ControlPlane) -> None:
    before = state(plane)
    write(plane, NEW)
    refused = plane.run("apply")
    assert (refused.code, "fournines upgrade" in " ".join((refused.out + refused.err).split())) == (1, True)

    succeed(plane, "upgrade", "--yes", "--stop-after-first")
    assert (releases(plane), state(plane)) == ([NEW, OLD, OLD], before)
    succeed(plane, "upgrade", "--yes", "--rollback")

    write(plane, OLD)
    plane.wait_healthy()
    plane.assert_no_plan()
    assert (releases(plane), state(plane)) == ([OLD] * 3, before)


def test_an_upgrade_that_is_killed_halfway_finishes_when_run_again(plane: ControlPlane) -> None:
    before = state(plane)
    write(plane, NEW)
    halfway = ["ActionDone", "api: restart keystone.service", "ctl2"]
    kill_once(plane.start("upgrade", "--yes", "--json"),
              lambda event: [event.get(key) for key in ("event", "step", "node")] == halfway)
    assert "cannot be rolled back" in plane.run("status").out
    assert "point of no return" in plane.run("upgrade", "--yes", "--rollback").err

    succeed(plane, "upgrade", "--yes")

    plane.assert_no_plan()
    assert (releases(plane), state(plane)) == ([NEW] * 3, before)


def test_the_backup_that_the_upgrade_took_restores_into_the_new_release(plane: ControlPlane) -> None:
    before, first = state(plane), min(plane.file.parent.glob("releases-*.tar.age"))
    assert f"release {OLD}" in plane.run("restore", first, "--check").out
    succeed(plane, "lab", "reinstall", *CONTROLLERS)

    succeed(plane, "restore", first, "--yes")

    plane.assert_no_plan()
    assert (releases(plane), state(plane)) == ([NEW] * 3, before)
