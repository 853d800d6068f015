"""Drain, resume and a rolling reboot, while the drill's clients work."""

from __future__ import annotations

import pytest

from lab.conftest import on
from lab.controlplane import ControlPlane, kill_once
from selection import ONE_PER_DEBIAN, RELEASES

pytestmark = pytest.mark.on_lab("controllers", area="controllers-operations")

NODES = ("ctl1", "ctl2", "ctl3")


def roles(plane: ControlPlane) -> dict[str, str]:
    return {singleton["name"]: singleton["holders"][0]
            for singleton in plane.run("status", "--json").data["singletons"]}


def boot_ids(plane: ControlPlane) -> set[str]:
    return {on(plane.lab, name, "cat", "/proc/sys/kernel/random/boot_id") for name in NODES}


def failed_api_requests(failed: dict[str, int]) -> dict[str, int]:
    assert "Keystone token" in failed
    return {path: number for path, number in failed.items()
            if number and path.startswith(("Keystone", "Glance"))}


def test_no_api_request_fails_while_each_node_is_drained_and_resumed(plane: ControlPlane) -> None:
    commands = (f"fournines node {verb} {name}" for name in NODES for verb in ("drain", "resume"))
    assert failed_api_requests(plane.under_load(*commands)) == {}


@pytest.mark.only_on(RELEASES[0])
def test_a_node_stays_drained_through_a_reboot_and_an_apply(plane: ControlPlane) -> None:
    node = roles(plane)["vip internal"]
    for command in (("node", "drain", node), ("reboot", "--node", node, "--yes"), ("apply",)):
        done = plane.run(*command)
        assert done.code == 0, done.out + done.err
    assert plane.run("status", "--json").data["drained"] == {node: "drained"}
    assert node not in roles(plane).values()
    assert plane.run("node", "drain", node, "--dry-run").code == 0
    assert plane.run("node", "drain", next(name for name in NODES if name != node)).code == 1
    assert plane.run("node", "resume", node).code == 0
    plane.assert_no_plan()


@pytest.mark.only_on(*ONE_PER_DEBIAN)
def test_no_api_request_fails_during_a_rolling_reboot(plane: ControlPlane) -> None:
    before = boot_ids(plane)
    assert failed_api_requests(plane.under_load("fournines reboot --yes")) == {}
    assert not before & boot_ids(plane)


@pytest.mark.only_on(RELEASES[0])
def test_a_killed_reboot_continues(plane: ControlPlane) -> None:
    command = ("reboot", "--node", "ctl1", "--node", "ctl2", "--yes", "--json")
    kill_once(plane.start(*command), lambda event: event.get("title") == "wait until ctl2 is back")
    first = on(plane.lab, "ctl1", "cat", "/proc/sys/kernel/random/boot_id")
    done = plane.run(*command)
    assert done.code == 0, done.out + done.err
    assert done.events[-1]["result"] == {"nodes": ["ctl2"]}
    assert first in boot_ids(plane)
    assert plane.run("status", "--json").data["drained"] == {}
