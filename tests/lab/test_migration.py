"""A backup of Zed on Debian 12 is restored into 2025.1 on Debian 13."""

from __future__ import annotations

from pathlib import Path

from lab.controlplane import EXAMPLE, up_and_applied
from lab.test_backup import populate, state, succeed


def test_keystone_and_glance_move_from_zed_to_2025_1(can_host: None, tmp_path: Path) -> None:
    with up_and_applied(tmp_path, EXAMPLE.with_name("three-controllers-zed.yaml"),
                        {"cluster: demo": "cluster: migration"}) as plane:
        populate(plane)
        before = state(plane)
        succeed(plane, "backup", "--output", "zed.tar.age")
        succeed(plane, "lab", "down", plane.file)
        plane.change("release: zed", "release: 2025.1")
        succeed(plane, "lab", "up", "--machines-only", plane.file)

        succeed(plane, "restore", "zed.tar.age", "--yes")

        assert state(plane) == before
        plane.assert_no_plan()
