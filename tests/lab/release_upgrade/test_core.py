"""The three-controller example, with Horizon, moves from 2025.1 to 2026.1.

One lab serves the tests, in this order. On a kept lab, select the tests that have not passed yet: each leaves
what the next one needs.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from fournines.distros import platform_of
from fournines.layers.openstack import agent_check
from lab.conftest import eventually, on
from lab.controlplane import EXAMPLE, ControlPlane, kill_once, on_release, up_and_applied
from lab.optional_services import web
from lab.test_backup import AS_ADA, CONTROLLERS, openstack, populate, state, succeed

OLD, NEW = "2025.1", "2026.1"
VIP = "192.168.42.101"


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    changes = {"cluster: demo": "cluster: releases", "recover_within: 5s": "recover_within: 30s",
               "[keystone, glance]": "[keystone, glance, horizon], workers: 1", **on_release(OLD)}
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


def assert_dashboards_work(plane: ControlPlane, stage: str) -> None:
    """A member logs in at each controller. A process that keeps running would hide changed static files."""
    for node in CONTROLLERS:
        on(plane.lab, node, "systemctl", "restart", "horizon")
    plane.wait_healthy()
    (holder,) = plane.owners(VIP, CONTROLLERS)
    try:
        for node in CONTROLLERS:
            web.serve_only_from(plane, holder, [node])
            with web.window_on(plane, "localhost", VIP) as window:
                window.log_in("https://localhost/", AS_ADA[1], AS_ADA[3])
                window.save_screenshot(plane.file.parent / f"horizon-{stage}-{node}.png")
                assert window.evaluate(web.HAS_STYLES), node
                assert window.evaluate("typeof horizon.modals") == "object", node
    finally:
        web.serve_only_from(plane, holder, CONTROLLERS)


def test_an_upgrade_that_stops_after_the_first_controller_rolls_back(plane: ControlPlane) -> None:
    before = state(plane)
    write(plane, NEW)
    refused = plane.run("apply")
    assert (refused.code, "fournines upgrade" in " ".join((refused.out + refused.err).split())) == (1, True)

    succeed(plane, "upgrade", "--yes", "--stop-after-first")
    assert (releases(plane), state(plane)) == ([NEW, OLD, OLD], before)
    assert_dashboards_work(plane, "first")
    succeed(plane, "upgrade", "--yes", "--rollback")

    write(plane, OLD)
    plane.wait_healthy()
    plane.assert_no_plan()
    assert (releases(plane), state(plane)) == ([OLD] * 3, before)
    assert_dashboards_work(plane, "rolled-back")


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
    assert_dashboards_work(plane, "upgraded")


def test_verify_names_a_dashboard_without_its_stylesheets(plane: ControlPlane) -> None:
    styles = f"{platform_of(NEW).release.paths['horizon.static']}/dashboard/css"
    on(plane.lab, "ctl2", "mv", styles, f"{styles}.away")
    try:
        verified = plane.run("verify")
        eventually(lambda: ".css: 404" in on(plane.lab, "ctl2", "journalctl", "--unit", agent_check.UNIT),
                   "the synthetic check takes the dashboard out of HAProxy")
    finally:
        on(plane.lab, "ctl2", "mv", f"{styles}.away", styles)
    assert verified.code == 1
    assert ".css" in verified.out
    plane.wait_healthy()


def test_the_backup_that_the_upgrade_took_restores_into_the_new_release(plane: ControlPlane) -> None:
    before, first = state(plane), min(plane.file.parent.glob("releases-*.tar.age"))
    assert f"release {OLD}" in plane.run("restore", first, "--check").out
    succeed(plane, "lab", "reinstall", *CONTROLLERS)

    succeed(plane, "restore", first, "--yes")

    plane.assert_no_plan()
    assert (releases(plane), state(plane)) == ([NEW] * 3, before)
