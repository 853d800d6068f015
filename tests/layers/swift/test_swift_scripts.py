"""What the swift layer's node scripts do without Swift. tests/lab/test_swift.py covers the ring builder."""

from __future__ import annotations

import json
import zipfile

import pytest

from fournines.layers.swift.health import Devices, Rings
from fournines.on_node.lib.disk_content import Refused
from fournines.on_node.swift import swift_devices, swift_rings
from fournines.on_node.swift.swift_devices import Device

MANIFEST = {"generation": 3, "layout": "abc", "devices": ["a/sdb", "b/sdb"], "zones": {}, "balanced": False,
            "rebalance_after": 0}
FILES = {"object.ring.gz": b"ring", "object.builder": b"builder"}


@pytest.fixture
def node(tmp_path, monkeypatch):
    for module, name, path in ((swift_rings, "SWIFT", tmp_path), (swift_rings, "LOCK", tmp_path / "lock"),
                               (swift_rings, "ARCHIVE", tmp_path / "rings.zip"),
                               (swift_devices, "ROOT", tmp_path), (swift_devices, "BY_UUID", tmp_path)):
        monkeypatch.setattr(module, name, path)
    (tmp_path / "swift.conf").write_text("[swift-hash]\nswift_hash_path_prefix=a\nswift_hash_path_suffix=b\n")
    return tmp_path


def test_an_installed_generation_is_reported(node):
    assert Rings(**swift_rings.status()) == Rings()
    swift_rings.pack(node / "new.zip", MANIFEST, FILES).install()
    rings = Rings(**swift_rings.status())
    assert (rings.generation, rings.layout, rings.installed, rings.may_rebalance) == (3, "abc", True, True)
    assert not rings.losing_devices
    (node / swift_rings.LAYOUT).write_text(json.dumps({"devices": {"a/sdb": {}, "c/sdb": {}}}))
    assert swift_rings.status()["losing_devices"]


def test_fetch_restores_a_changed_ring(node):
    swift_rings.pack(node / "new.zip", MANIFEST, FILES).install()
    (node / "object.ring.gz").write_text("edited")
    assert not swift_rings.status()["installed"]
    swift_rings.fetch("127.0.0.1", [])
    assert (node / "object.ring.gz").read_bytes() == b"ring"


def test_a_restore_can_be_repeated_but_replaces_no_other_rings(node):
    backup = swift_rings.pack(node / "backup.zip", MANIFEST, FILES).path.read_bytes()
    swift_rings.load(backup)
    swift_rings.load(backup)
    assert swift_rings.status()["installed"]
    swift_rings.pack(node / "new.zip", {**MANIFEST, "generation": 4}, FILES).install()
    with pytest.raises(swift_rings.Refused, match="already has other rings"):
        swift_rings.load(backup)


def test_rings_of_another_cluster_are_not_read(node):
    swift_rings.pack(node / "new.zip", MANIFEST, FILES)
    (node / "swift.conf").write_text("[swift-hash]\nswift_hash_path_prefix=a\nswift_hash_path_suffix=c\n")
    with pytest.raises(swift_rings.Refused, match=r"another swift\.conf"):
        swift_rings.read(node / "new.zip")


def test_nothing_of_a_damaged_generation_is_installed(node):
    swift_rings.pack(node / "good.zip", MANIFEST, FILES)
    with zipfile.ZipFile(node / "good.zip") as good, zipfile.ZipFile(node / "bad.zip", "w") as bad:
        for name in good.namelist():
            bad.writestr(name, b"other" if name == "object.builder" else good.read(name))
    with pytest.raises(swift_rings.Refused, match="is damaged"):
        swift_rings.read(node / "bad.zip").install()
    assert not (node / "object.ring.gz").exists()
    assert not swift_rings.ARCHIVE.exists()


def test_a_zone_keeps_its_number_and_no_number_is_reused():
    layout = {"devices": {"a/sdb": {"zone": "r0"}, "b/sdb": {"zone": "r2"}}}
    assert swift_rings.zone_numbers({"r1": 1, "r2": 2}, layout) == {"r1": 1, "r2": 2, "r0": 3}


def test_what_is_not_a_blank_block_device_is_not_formatted(node):
    (node / "file").write_text("data")
    (node / "hidden" / "objects").mkdir(parents=True)
    devices = [Device("a", str(node / "file"), "1"), Device("b", str(node / "missing"), "2"),
               Device("hidden", str(node / "file"), "3")]
    with pytest.raises(Refused, match=r"is no block device; .*missing: No such file.*a mount would hide: no"):
        swift_devices.format_blank(devices)
    assert (node / "file").read_text() == "data"


def test_a_device_that_the_kernel_has_renamed_is_found_by_its_uuid(node):
    (node / "its-uuid").touch()
    assert Device("sdb", str(node / "missing"), "its-uuid").state() == swift_devices.FORMATTED


def test_a_plain_directory_reports_its_data(node):
    (node / "d0" / "objects").mkdir(parents=True)
    assert Devices(**swift_devices.status([Device("d0")])) == Devices(True, True, True, "")
    (node / "d0" / "objects" / "17").mkdir()
    assert not swift_devices.status([Device("d0")])["empty"]
