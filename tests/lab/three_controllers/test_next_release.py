"""Keystone, Glance and Placement move from 2026.1 to 2026.2, where Glance runs under uWSGI."""

from __future__ import annotations

import pytest

from lab.controlplane import ControlPlane
from lab.slow_upload import uploaded_slowly
from lab.three_controllers import NODES

pytestmark = [pytest.mark.on_lab("controllers", area="controllers-to-2026.2"), pytest.mark.only_on("2026.1"),
              pytest.mark.destroys_lab]


def test_the_upgrade_ends_healthy_and_glance_takes_an_upload(plane: ControlPlane) -> None:
    plane.change("release: 2026.1", "release: 2026.2")

    upgraded = plane.run("upgrade", "--yes", timeout_s=2400)

    assert upgraded.code == 0, upgraded.out + upgraded.err
    assert plane.run("status", "--json").data["releases"] == {node: ["2026.2"] for node in NODES}
    assert uploaded_slowly(plane, "192.168.42.101", lambda image: None) == "active"
    plane.assert_no_plan()
