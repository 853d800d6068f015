"""The cloud moves to its standby after a loss of power, and back in a planned switch."""

from __future__ import annotations

import json

import pytest

from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("two-sites")


def drill(plane: ControlPlane, *flags: str) -> dict:
    done = plane.run("site", "drill", plane.file, "--json", *flags, timeout_s=7200)
    print(done.out)
    assert done.code == 0, done.out + done.err[-6000:]
    return json.loads(done.out)


def test_the_standby_takes_over_and_hands_back_without_a_loss(plane: ControlPlane) -> None:
    refused = plane.run("site", "promote", "second", plane.file, "--yes", "--primary-is-off")
    assert (refused.code, "is still up" in refused.err) == (1, True)
    before = plane.file.read_text()
    assert max(drill(plane)["lost_s"].values()) <= 60
    disks = plane.succeed("lab", "exec", "--cluster", f"{plane.file}:second", "dr1", "--",
                          "rbd", "ls", "--long", "--format=json", "vms")
    assert {"parent" in each for each in json.loads(disks.out)} == {False}, "rbd-mirror corrupts clones"
    assert plane.file.read_text() == before.replace("primary: first", "primary: second")
    assert "is the primary already" in plane.succeed("site", "promote", "second", plane.file, "--yes").err
    plane.assert_no_plan()
    (stale := plane.file.with_name("stale.yaml")).write_text(before)
    assert "controllers have recorded second" in plane.run("plan", stale).out
    assert drill(plane, "--planned")["lost_s"] == {"root_disk": 0, "volume": 0}
    assert plane.file.read_text() == before
    plane.assert_no_plan()
