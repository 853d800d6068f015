"""A shared volume is identified by the UUID of its file system."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fournines.blueprint.volumes import SharedVolume
from fournines.cluster.notation import Wrong
from fournines.layers.san.health import Seen
from fournines.layers.san.identity import expected_uuids, objection
from fournines.layers.san.spec import SanSpec
from fournines.on_node.san import shared_disk

VOLUME = SharedVolume("mysql", "/dev/san/mysql", "/var/lib/mysql")
XFS = Seen("data: xfs", filesystem="xfs", uuid="a", mounted=False)


@pytest.mark.parametrize(("declared", "here", "other", "managed", "expected"), [
    ("", XFS, replace(XFS, made_here=True), False, ""),
    ("", XFS, replace(XFS, recorded="a"), False, ""),
    ("A", XFS, XFS, False, ""),
    ("a", replace(XFS, recorded="old"), XFS, False, ""),
    ("", XFS, replace(XFS, mounted=True), True, ""),
    ("", XFS, replace(XFS, mounted=True), False, "set uuid: a on volume mysql"),
    ("", XFS, XFS, False, "did not make"),
    ("", XFS, replace(XFS, uuid="b", recorded="b"), False, "has the UUID a, expected b"),
    ("b", XFS, XFS, False, "has the UUID a, expected b"),
    ("a", replace(XFS, same_as=("queue",)), XFS, False, "same disk as volume queue"),
    ("a", Seen("blank", "", "", mounted=False), XFS, False, "has no xfs file system (blank)"),
])
def test_only_the_expected_file_system_is_accepted(declared, here, other, managed, expected):
    volume = replace(VOLUME, uuid=declared)
    found = objection(volume, "node1", here,
                      expected_uuids(volume, {"node1": here, "node2": other}, managed=managed))
    assert expected in found
    assert bool(found) == bool(expected)


def test_two_paths_to_one_file_system_are_found(tmp_path):
    volumes = {}
    for name, uuid in (("one", 1), ("two", 1), ("three", 3)):
        (tmp_path / name).write_bytes(b"XFSB" + bytes(28) + bytes([uuid] * 16) + bytes(8144))
        volumes[name] = {"disk": str(tmp_path / name)}
    found = shared_disk.all_facts(volumes, "")
    assert {name: facts["same_as"] for name, facts in found.items()} == {
        "one": ["two"], "two": ["one"], "three": []}


def test_a_malformed_uuid_is_refused():
    with pytest.raises(Wrong, match="blkid"):
        SanSpec((replace(VOLUME, uuid="1234"),))
