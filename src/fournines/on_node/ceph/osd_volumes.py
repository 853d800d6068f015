"""Find a node's OSDs by the LVM tags that ceph-volume sets, whatever their devices are called today.

Standard library only.
"""

from __future__ import annotations

import json
import os
from pathlib import Path
from typing import NamedTuple

from fournines.on_node.lib.commands import run

AT_BOOT = Path("/etc/systemd/system/multi-user.target.wants")


class Osd(NamedTuple):
    """Ceph gives the number of a purged OSD to the next new one, so only the UUID identifies it."""

    number: str
    uuid: str

    @property
    def unit(self) -> str:
        """The unit that activates it at boot."""
        return f"ceph-volume@lvm-{self.number}-{self.uuid}.service"

    def __str__(self) -> str:
        return f"osd.{self.number}"


class Volume(NamedTuple):
    """The logical volume with an OSD's data."""

    osd: Osd
    cluster: str
    path: str
    device: str
    db: str = ""
    """The logical volume with its DB, if that is on another device."""


def volumes() -> list[Volume]:
    """Those of every cluster, active or not. LVM leaves out a disk that it cannot read."""
    report = json.loads(run("pvs", "--reportformat", "json", "--options", "pv_name,lv_path,lv_tags"))
    found = []
    for row in report["report"][0]["pv"]:
        tags = dict(tag.split("=", 1) for tag in row["lv_tags"].split(",") if "=" in tag)
        if tags.get("ceph.type") == "block" and "ceph.osd_fsid" in tags and row["pv_name"].startswith("/"):
            found.append(Volume(Osd(tags["ceph.osd_id"], tags["ceph.osd_fsid"]), tags["ceph.cluster_fsid"],
                                row["lv_path"], os.path.realpath(row["pv_name"]),
                                tags.get("ceph.db_device", "")))
    return list(dict.fromkeys(found))


def has_lost_db(volume: Volume) -> bool:
    """Without its DB, an OSD can be neither started nor read."""
    return bool(volume.db) and not run("lvs", volume.db, check=False)


def enabled() -> list[Osd]:
    """The OSDs that ceph-volume has activated on this node. The list outlasts their disks."""
    return [Osd(*path.stem.split("-", 3)[2:]) for path in sorted(AT_BOOT.glob("ceph-volume@lvm-*.service"))]
