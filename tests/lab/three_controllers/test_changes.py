"""Changes that users notice."""

from __future__ import annotations

import pytest

from lab.cloud import openstack
from lab.conftest import on
from lab.controlplane import ControlPlane
from selection import RELEASES

pytestmark = [pytest.mark.on_lab("controllers"), pytest.mark.only_on(RELEASES[0])]

NODES = ("ctl1", "ctl2", "ctl3")
OLD, NEW = "192.168.42.101", "192.168.42.111"


def applied(plane: ControlPlane) -> str:
    """Apply, which ends by checking every invariant. Returns its warnings."""
    said = plane.run("apply", plane.file, "--yes")
    assert said.code == 0, said.out + said.err
    plane.assert_no_plan()
    return said.err


def test_the_internal_vip_changes(plane: ControlPlane) -> None:
    plane.change(OLD, NEW)
    assert f"vips.internal.address changes from {OLD} to {NEW}" in applied(plane)
    assert (plane.owners(OLD, NODES), len(plane.owners(NEW, NODES))) == ([], 1)
    urls = openstack(plane, "endpoint", "list", "-fvalue", "-cURL").split()
    assert urls
    assert all(f"//{NEW}:" in url for url in urls), urls
    openstack(plane, "image", "list")


def test_glance_leaves_and_returns_with_its_images(plane: ControlPlane) -> None:
    before = plane.file.read_text()
    image = openstack(plane, "image", "create", "--file", str(plane.file), "kept", "-fvalue", "-cid").strip()
    plane.change("keystone, glance", "keystone")
    assert "layers.api.services loses glance" in applied(plane)
    assert "image" not in openstack(plane, "catalog", "list", "-fvalue", "-cType").split()
    for node in NODES:
        assert on(plane.lab, node, "ss", "-Htln", "sport = :9292") == ""
        assert on(plane.lab, node, "systemctl", "show", "-P", "UnitFileState", "glance-api") == "disabled"

    plane.file.write_text(before)
    applied(plane)
    saved = plane.file.with_name("kept.image")
    openstack(plane, "image", "save", "--file", str(saved), image)
    assert saved.read_text() == before
    openstack(plane, "image", "delete", image)
