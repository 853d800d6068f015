"""The logical volumes on DB devices: one volume group for each device, and one volume for each OSD.

A tag marks the groups of a cluster, so they are found whatever their devices are called today. Installed by
``shipped_library.py``. Standard library only.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from fournines.on_node.lib.commands import run
from fournines.on_node.lib.errors import Refused

_PREFIX = "osd-db-"
_METADATA_BYTES = 1 << 20


class Layout(NamedTuple):
    """Where the DBs of new OSDs go."""

    devices: Sequence[str] = ()
    slots: int = 1
    """How many OSDs share a device."""
    size_bytes: int = 0
    """Of each DB, or 0 for an even share."""


def _report(kind: str, fsid: str, fields: str) -> list[dict[str, str]]:
    printed = run(f"{kind}s", "--reportformat=json", "--units=b", "--nosuffix",
                   f"--options=vg_name,vg_tags,{fields}")
    return [row for row in json.loads(printed)["report"][0][kind] if _tag(fsid) in row["vg_tags"].split(",")]


def _tag(fsid: str) -> str:
    return f"fournines.db={fsid}"


def groups(fsid: str) -> list[dict[str, str]]:
    """The cluster's volume groups, with LVM's fields."""
    return _report("vg", fsid, "vg_extent_size,vg_extent_count,vg_free_count,lv_count")


def devices(fsid: str) -> set[str]:
    """The devices of the cluster's volume groups, by today's names."""
    return {os.path.realpath(row["pv_name"]) for row in _report("pv", fsid, "pv_name")}


def add_device(fsid: str, device: str) -> None:
    """The caller has checked that it is blank."""
    run("vgcreate", "--addtag", _tag(fsid), f"ceph-db-{os.urandom(8).hex()}", device)


def _unused(fsid: str, members: set[str]) -> Iterator[dict[str, str]]:
    for row in _report("lv", fsid, "lv_name,lv_tags,lv_size"):
        tags = dict(tag.split("=", 1) for tag in row["lv_tags"].split(",") if "=" in tag)
        if row["lv_name"].startswith(_PREFIX) and tags.get("ceph.osd_fsid") not in members:
            yield row


def reclaim(fsid: str, members: set[str]) -> None:
    """Remove the volumes of purged OSDs and interrupted attempts. ``members`` are the UUIDs of all OSDs that
    the monitors know. LVM refuses a volume that is open."""
    for row in _unused(fsid, members):
        run("lvremove", "--yes", f"{row['vg_name']}/{row['lv_name']}")


def check_room(fsid: str, layout: Layout, members: set[str], new_devices: Sequence[str]) -> None:
    """Raises Refused if ``allocate`` would, after ``add_device`` and ``reclaim``. Changes nothing."""
    sizes = [int(run("blockdev", "--getsize64", device)) - _METADATA_BYTES for device in new_devices]
    if all(size < layout.size_bytes for size in sizes):
        _place(fsid, layout, list(_unused(fsid, members)))


def allocate(fsid: str, layout: Layout) -> str:
    """Create a volume on the device with the fewest that has room. Returns GROUP/NAME."""
    group, extents = _place(fsid, layout)
    name = _PREFIX + os.urandom(8).hex()
    run("lvcreate", "--yes", "--extents", str(extents), "--name", name, group)
    return f"{group}/{name}"


def _place(fsid: str, layout: Layout, freed: Sequence[dict[str, str]] = ()) -> tuple[str, int]:
    """The group and the extents of the next volume."""
    for group in sorted(groups(fsid), key=lambda group: int(group["lv_count"])):
        extent_bytes = int(group["vg_extent_size"])
        extents = layout.size_bytes // extent_bytes or int(group["vg_extent_count"]) // layout.slots
        freed_bytes = sum(int(row["lv_size"]) for row in freed if row["vg_name"] == group["vg_name"])
        if extents <= int(group["vg_free_count"]) + freed_bytes // extent_bytes:
            return group["vg_name"], extents
    raise Refused(f"no room for another DB on {', '.join(layout.devices)}: add a DB device, write a smaller "
                  "db_size, or run ceph osd purge for OSDs whose disks are gone")
