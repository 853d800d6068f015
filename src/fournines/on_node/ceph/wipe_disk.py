#!/usr/bin/python3
"""Describes a used disk as JSON, or makes it blank. It needs neither Ceph nor an earlier apply.

    wipe_disk.py describe DEVICE
    wipe_disk.py wipe DEVICE CONTENT    only if the description's content is still that
"""

from __future__ import annotations

import json
import os
import re
import shutil
import sys
from collections.abc import Iterator
from typing import Any

from fournines.on_node.lib.commands import attempt, run
from fournines.on_node.lib.disk_content import BLOCK, offsets
from fournines.on_node.lib.errors import Refused, reported

LVM_METADATA = 1 << 20
LVM_RING_START = 4608   # where a version of the metadata continues when it reaches the end


def parts(device: str) -> list[dict[str, Any]]:
    """The device, then its partitions and everything that is built on them."""
    def walk(entry: dict[str, Any]) -> Iterator[dict[str, Any]]:
        yield entry
        for child in entry.get("children", ()):
            yield from walk(child)

    listed = run("lsblk", "--json", "--paths", "--output", "NAME,TYPE,SIZE,SERIAL,MOUNTPOINTS", device)
    return list(walk(json.loads(listed)["blockdevices"][0]))


def uses(found: list[dict[str, Any]]) -> Iterator[str]:
    """Why the disk must not be wiped."""
    fstab = attempt("findmnt", "--fstab", "--evaluate", "--noheadings", "--output", "SOURCE").stdout
    at_boot = set(map(os.path.realpath, fstab.split()))
    for part in found:
        name, is_child = part["name"], part is not found[0]
        if places := [place for place in part["mountpoints"] if place]:
            yield f"{name} is mounted on {places[0]}"
        elif os.path.realpath(name) in at_boot:
            yield f"{name} is in /etc/fstab"
        elif is_child and part["type"] not in ("part", "lvm"):
            yield f"{name} ({part['type']}) is built on it"
        elif part["type"] == "lvm" and int(run("dmsetup", "info", "-c", "--noheadings", "-oopen", name)):
            yield f"{name} is open, as by a running OSD"
        elif shutil.which("pvs"):
            group = attempt("pvs", "--noheadings", "--options", "vg_name,pv_count", name).stdout.split()
            if len(group) == 2 and int(group[1]) > 1:
                yield f"{name} is one of several disks of the volume group {group[0]}"


def osd_on(name: str, kinds: list[str]) -> tuple[str, str]:
    """The OSDs with data or a DB on a device, and their cluster's fsid. LVM keeps its tags as text."""
    if "LVM2_member" in kinds:
        with open(name, "rb") as disk:
            text = disk.read(LVM_METADATA).decode("latin-1")
        versions = re.findall(r"seqno = (\d+)([^\0]*)", text + text[LVM_RING_START:])
        if with_osds := [version for version in versions if "ceph.osd_id=" in version[1]]:
            text = max(with_osds, key=lambda version: int(version[0]))[1]   # earlier ones name replaced OSDs
        tags = re.findall(r'"ceph\.(\w+)=([\w-]+)"', text)
        if osds := sorted({f"osd.{value}" for key, value in tags if key == "osd_id"}):
            return ", ".join(osds), dict(tags).get("cluster_fsid", "unknown")
    return ("an OSD", "unknown") if "ceph_bluestore" in kinds else ("", "")


def describe(device: str) -> dict[str, object]:
    """The fields of ``disks.UsedDisk``."""
    found = parts(device)
    contents, clusters = [], []
    for name in (part["name"] for part in found if part is found[0] or part["type"] == "part"):
        kinds = run("wipefs", "--no-act", "--noheadings", "--output", "TYPE", name).split()
        osd, cluster = osd_on(name, kinds)
        contents += [f"{osd} of Ceph cluster {cluster}"] if osd else kinds
        clusters += [cluster] if osd else []
    return {"content": f"{found[0]['size']}, serial number {found[0]['serial'] or 'unknown'}, with "
                       f"{', '.join(dict.fromkeys(contents)) or 'no signature'}",
            "clusters": clusters, "in_use": "; ".join(uses(found))}


def wipe(device: str, content: str) -> None:
    """Erase the signatures, and the blocks by which Fournines tells a blank disk. The rest stays readable."""
    now, found = describe(device), parts(device)
    if now["in_use"] or now["content"] != content:
        raise Refused(f"{device} was not wiped: {now['in_use'] or 'it is now ' + str(now['content'])}")
    for part in reversed(found[1:]):
        if part["type"] == "lvm":
            run("dmsetup", "remove", "--retry", part["name"])
    # The kernel refuses this while anything that lsblk does not show, such as ZFS, has a part of the disk.
    with open(os.open(device, os.O_WRONLY | os.O_EXCL), "wb") as disk:
        for part in reversed(found):
            if part is found[0] or part["type"] == "part":
                run("wipefs", "--all", "--force", part["name"])
        for offset in offsets(disk.seek(0, os.SEEK_END)):
            os.pwrite(disk.fileno(), bytes(BLOCK), offset)
        os.fsync(disk.fileno())
    if any(part["type"] == "part" for part in found[1:]):
        run("partx", "--delete", device, check=False)   # udev may have been faster


if __name__ == "__main__":
    with reported():
        if sys.argv[1] == "wipe":
            wipe(*sys.argv[2:])
        else:
            print(json.dumps(describe(sys.argv[2])))
