"""Queries of a lab's Ceph cluster."""

from __future__ import annotations

import json

from fournines.distros import ceph as release
from lab.conftest import on
from lab.controlplane import ControlPlane


def ceph(plane: ControlPlane, command: str):
    return json.loads(on(plane.lab, "ctl1", "ceph", "--format=json", *command.split()))


def osd_starts(plane: ControlPlane) -> dict[int, int]:
    """For each OSD that is up, the epoch since which it is."""
    return {osd["osd"]: osd["up_from"] for osd in ceph(plane, "osd dump")["osds"] if osd["up"]}


def assert_runs_the_locked_release(plane: ControlPlane) -> None:
    """With strong keys and tickets for the daemons, and a manager whose modules load without help."""
    assert {version.split()[2] for version in ceph(plane, "versions")["overall"]} == {release.lock().version}
    assert ceph(plane, "osd dump")["require_osd_release"] == release.NAME
    assert ceph(plane, "mon dump")["auth_service_cipher"]["name"] == "aes256k"
    raised = ceph(plane, "health")["checks"]
    assert not raised.keys() & {"AUTH_INSECURE_SERVICE_KEY_TYPE", "MGR_MODULE_DEPENDENCY", "MGR_MODULE_ERROR"}
    assert "ceph-mgr" not in on(plane.lab, "ctl1", "ls", "/usr/lib/fournines").split()
