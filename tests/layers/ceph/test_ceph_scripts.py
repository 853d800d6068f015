"""The decisions of the ceph layer's node scripts that need no Ceph."""

from __future__ import annotations

import os

import pytest

from fournines.on_node.ceph import ceph_query, ceph_setup
from fournines.on_node.lib.disk_content import Refused

SIZE = 2 << 30


@pytest.fixture
def block(tmp_path, monkeypatch):
    monkeypatch.setattr(ceph_setup, "DATA", tmp_path)
    monkeypatch.setattr(ceph_setup, "ENABLED", tmp_path)
    return tmp_path / "block"


def test_an_existing_file_is_not_formatted(block):
    assert ceph_setup.file_state(block, SIZE) == ceph_setup.BLANK
    block.write_text("data")
    with pytest.raises(Refused, match="exists and has no OSD here"):
        ceph_setup.create_osds("fsid", [str(block)], SIZE)
    assert block.read_text() == "data"


def test_a_formatted_file_is_kept_even_after_an_interruption(block, tmp_path):
    block.touch()
    os.truncate(block, SIZE)
    (tmp_path / "block.pending").touch()
    assert ceph_setup.file_state(block, SIZE) == ceph_setup.BLANK
    directory = tmp_path / "osd/ceph-4"
    directory.mkdir(parents=True)
    (directory / "block").symlink_to(block)
    (directory / "ready").touch()
    assert ceph_setup.file_state(block, SIZE) == ceph_setup.INACTIVE
    (tmp_path / "ceph-osd@4.service").symlink_to("unit")
    assert ceph_setup.file_state(block, SIZE) == ceph_setup.PREPARED
    assert "cannot be changed" in ceph_setup.file_state(block, 2 * SIZE)


def test_a_missing_device_and_two_names_of_one_device_are_refused(tmp_path, monkeypatch):
    monkeypatch.setattr(ceph_setup, "volumes", list)
    monkeypatch.setattr(ceph_setup, "enabled", list)
    (tmp_path / "alias").symlink_to(tmp_path / "sdb")
    paths = [str(tmp_path / name) for name in ("sdb", "alias", "sdc")]
    for named, problem in ((paths, "alias is named twice"), (paths[2:], "sdc does not exist")):
        assert problem in ceph_setup.summary(ceph_setup.states("fsid", named, 0))["problem"]


def test_a_namespace_that_shares_its_drive_is_found_by_any_name(tmp_path):
    for name in ("nvme0n1", "nvme0n2", "nvme1n1", "nvme10n1", "sdb"):
        (tmp_path / name).touch()
    (tmp_path / "alias").symlink_to("nvme0n2")
    shared = {each.name for each in tmp_path.iterdir() if ceph_setup.shares_nvme_drive(str(each))}
    assert shared == {"nvme0n1", "nvme0n2", "alias"}


def test_a_monitor_store_is_not_replaced(block, tmp_path):
    (tmp_path / "mon/ceph-ctl1/store.db").mkdir(parents=True)
    with pytest.raises(Refused, match="is not empty"):
        ceph_setup.create_monitor("fsid", "ctl1", "")


@pytest.mark.parametrize(("state", "clean"), [
    ("active+clean", True), ("active+clean+scrubbing+deep", True), ("active+remapped+backfilling", True),
    ("stale+active+clean", False), ("active+undersized+degraded", False), ("unknown", False),
    ("active+clean+inconsistent", False), ("remapped+peering", False),
    ("active+remapped+backfill_toofull", False),
])
def test_only_placement_groups_with_all_replicas_count_as_clean(state, clean):
    assert ceph_query._is_clean(set(state.split("+"))) is clean
