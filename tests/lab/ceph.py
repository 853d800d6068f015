"""Queries of a lab's Ceph cluster."""

from __future__ import annotations

import json

from lab.conftest import on
from lab.controlplane import ControlPlane


def ceph(plane: ControlPlane, command: str):
    return json.loads(on(plane.lab, "ctl1", "ceph", "--format=json", *command.split()))


def osd_starts(plane: ControlPlane) -> dict[int, int]:
    """For each OSD that is up, the epoch since which it is."""
    return {osd["osd"]: osd["up_from"] for osd in ceph(plane, "osd dump")["osds"] if osd["up"]}
