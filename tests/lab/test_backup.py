"""Back up, reinstall every controller and restore, also from a signed copy on another node."""

from __future__ import annotations

import json
import random
import shutil
from pathlib import Path

import pytest

from fournines.layers.backup import copies, schedule
from lab.conftest import on
from lab.controlplane import ControlPlane, kill_once

pytestmark = pytest.mark.on_lab("backup")

CONTROLLERS, HOLDERS = ("ctl1", "ctl2", "ctl3"), ("far1", "far2")
IMAGE = random.Random(1).randbytes(20 << 20)  # noqa: S311 - more than one piece of the archive
AS_ADA = ("--os-username", "ada", "--os-password", "pässwörd 1", "--os-project-name", "analytics")


def openstack(plane: ControlPlane, *words: str | Path) -> str:
    said = plane.run("lab", "run", "--cluster", plane.file, "--", "openstack", *words)
    assert said.code == 0, said.out + said.err
    return said.out


def succeed(plane: ControlPlane, *argv: str | Path) -> None:
    said = plane.run(*argv)
    assert said.code == 0, said.out + said.err


def populate(plane: ControlPlane) -> None:
    (plane.file.parent / "disk").write_bytes(IMAGE)
    openstack(plane, "project", "create", "--description", "données d'Ada", "analytics")
    openstack(plane, "user", "create", "--password", AS_ADA[3], "ada")
    openstack(plane, "role", "add", "--user", "ada", "--project", "analytics", "member")
    openstack(plane, *AS_ADA, "image", "create", "--file", plane.file.parent / "disk", "disk")
    openstack(plane, *AS_ADA, "ec2", "credentials", "create")
    on(plane.lab, "ctl1", "sh", "-ec", "rabbitmqctl add_vhost billing; rabbitmqctl add_user billing made-up; "
                                       "rabbitmqctl set_permissions -p billing billing '.*' '.*' '.*'")


def state(plane: ControlPlane) -> dict[str, object]:
    """What the user sees with her own password. Her EC2 secret needs Keystone's credential keys."""
    saved = plane.file.parent / "saved"
    openstack(plane, *AS_ADA, "image", "save", "--file", saved, "disk")
    assert saved.read_bytes() == IMAGE
    on(plane.lab, "ctl2", "rabbitmqctl", "authenticate_user", "billing", "made-up")
    return {"users": sorted(openstack(plane, "user", "list", "-fvalue").splitlines()),
            "project": openstack(plane, "project", "show", "analytics", "-fvalue", "-cid", "-cdescription"),
            "image": openstack(plane, *AS_ADA, "image", "show", "disk", "-fvalue", "-cid", "-cchecksum"),
            "ec2": openstack(plane, *AS_ADA, "ec2", "credentials", "list", "-fvalue")}


@pytest.fixture(scope="module", autouse=True)
def _populated(plane: ControlPlane) -> None:
    if "analytics" not in openstack(plane, "project", "list"):
        populate(plane)


def test_a_restore_killed_halfway_brings_users_and_images_back(plane: ControlPlane, tmp_path: Path) -> None:
    before, archive = state(plane), tmp_path / "taken.tar.age"
    plane.under_load(f"fournines backup --output {archive}")
    refused = plane.run("restore", archive, "--yes")
    assert (refused.code, "these hold data" in refused.err) == (1, True)

    succeed(plane, "lab", "reinstall", *CONTROLLERS, *HOLDERS)
    assert plane.run("restore", archive, "--dry-run").code == 2
    kill_once(plane.start("restore", archive, "--yes", "--json"),
              lambda event: str(event.get("title")).startswith("load the image files"))
    assert "has not finished loading" in plane.run("apply").err
    succeed(plane, "restore", archive, "--yes")

    assert state(plane) == before
    plane.assert_no_plan()


def back_up(plane: ControlPlane, controller: str) -> str:
    """Take a scheduled backup, and return its name."""
    on(plane.lab, controller, "systemctl", "start", schedule.UNIT)
    return on(plane.lab, controller, "cat", schedule.LAST_SUCCESS).split()[1]


def test_scheduled_backups_are_copied_pruned_and_watched(plane: ControlPlane) -> None:
    names = [back_up(plane, "ctl1") for _ in range(3)]
    assert on(plane.lab, "ctl1", "ls", "-A", "/var/backups/fournines").split() == names[1:]
    for holder in HOLDERS:
        held = on(plane.lab, holder, "ls", "-A", copies.DIRECTORY).split()
        assert [name for name in held if "ctl1" in name] == names[1:]
    assert not_holding(plane) == []
    for node in CONTROLLERS:
        on(plane.lab, node, "sh", "-c", f"date -d '2 days ago' '+%s old' >{schedule.LAST_SUCCESS}")
    on(plane.lab, "far1", "sh", "-c", f"touch -d '2 days ago' {copies.DIRECTORY}/*")
    assert not_holding(plane) == ["the last backup is at most 36 hours old",
                                  "each node that stores backups got one within 36 hours"]
    back_up(plane, "ctl1")


def test_the_identity_and_the_surviving_nodes_are_enough_for_a_restore(plane: ControlPlane) -> None:
    before, text = state(plane), plane.file.read_text()
    on(plane.lab, "far1", "systemctl", "stop", copies.UNIT)
    newest = back_up(plane, "ctl2")   # only far2 gets it
    on(plane.lab, "far1", "systemctl", "start", copies.UNIT)
    ssh_config = plane.lab.ssh_config
    succeed(plane, "lab", "reinstall", *CONTROLLERS)
    shutil.rmtree(plane.file.parent / ".fournines")
    plane.file.unlink()

    fetched = plane.run("fetch-backup", "--from", "far1", "--from", "far2", "--ssh-config", ssh_config)
    assert fetched.out.strip() == newest, fetched.err
    assert json.loads(plane.run("restore", newest, "--check", "--json").out)["signed"] is True
    refused = plane.run("restore", newest, plane.file, "--yes")
    assert (refused.code, "needs blank arbitrators" in refused.err) == (1, True), refused.err
    succeed(plane, "lab", "reinstall", *HOLDERS)   # they are arbitrators, with the lost cluster's state
    succeed(plane, "restore", newest, plane.file, "--yes")

    assert plane.file.read_text() == text
    assert state(plane) == before
    assert not_holding(plane) == []
    plane.assert_no_plan()


def not_holding(plane: ControlPlane) -> list[str]:
    said = plane.run("verify", "--json")
    assert said.code == 0, said.out
    return [each["invariant"] for each in json.loads(said.out) if "backup" in each["invariant"]
            and not each["holds"]]
