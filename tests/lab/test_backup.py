"""Back up, reinstall every controller and restore."""

from __future__ import annotations

import json
import random
import shutil
from pathlib import Path

import pytest

from fournines.lab.paths import Paths
from lab.conftest import on
from lab.controlplane import ControlPlane, kill_once

pytestmark = pytest.mark.on_lab("backup")

CONTROLLERS = ("ctl1", "ctl2", "ctl3")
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

    succeed(plane, "lab", "reinstall", *CONTROLLERS)
    kill_once(plane.start("restore", archive, "--yes", "--json"),
              lambda event: str(event.get("title")).startswith("load the image files"))
    assert "has not finished loading" in plane.run("apply").err
    succeed(plane, "restore", archive, "--yes")

    assert state(plane) == before
    plane.assert_no_plan()


def test_scheduled_backups_are_pruned_and_watched(plane: ControlPlane) -> None:
    for _ in range(3):
        on(plane.lab, "ctl1", "systemctl", "start", "fournines-backup.service")
    assert len(on(plane.lab, "ctl1", "ls", "-A", "/var/backups/fournines").split()) == 2
    assert not_holding(plane) == []
    for node in CONTROLLERS:
        on(plane.lab, node, "sh", "-c", "date -d '2 days ago' +%s >/var/lib/fournines/last-backup")
    assert not_holding(plane) == ["the last backup is at most 36 hours old"]
    on(plane.lab, "ctl1", "systemctl", "start", "fournines-backup.service")


def test_a_scheduled_backup_also_brings_the_operators_files_back(plane: ControlPlane) -> None:
    before, text = state(plane), plane.file.read_text()
    on(plane.lab, "ctl1", "systemctl", "start", "fournines-backup.service")
    shutil.copy(Paths().lab("backups").node("ctl1").srv / "copied", plane.file.parent / "copied")
    succeed(plane, "lab", "reinstall", *CONTROLLERS)
    shutil.rmtree(plane.file.parent / ".fournines")
    plane.file.unlink()

    succeed(plane, "restore", "copied", plane.file, "--yes")

    assert plane.file.read_text() == text
    assert state(plane) == before


def not_holding(plane: ControlPlane) -> list[str]:
    said = plane.run("verify", "--json")
    assert said.code == 0, said.out
    return [each["invariant"] for each in json.loads(said.out) if "backup" in each["invariant"]
            and not each["holds"]]
