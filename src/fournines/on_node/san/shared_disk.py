#!/usr/bin/python3
"""The shared disks as this node sees them.

    shared_disk.py facts            a JSON object: each disk by its volume's name, see ``all_facts``
    shared_disk.py format NAME      makes the file system, if the disk is blank
    shared_disk.py record NAME      records the file system's UUID as the volume's

Shipped as /usr/lib/fournines/shared_disk.py; standard library only.
"""

from __future__ import annotations

import json
import os
import sys
import uuid
from collections.abc import Mapping, Sequence
from pathlib import Path

from fournines.on_node.lib import files
from fournines.on_node.lib.disk_content import Disk, file_system, holds, in_use, make_file_system
from fournines.on_node.lib.errors import Refused

SETTINGS = Path("/etc/fournines/san.json")
RECORDS = Path("/var/lib/fournines/san")   # NAME.uuid: the accepted UUID; NAME.made: one chosen for mkfs here
MOUNTS = Path("/proc/self/mountinfo")
XFS_UUID = slice(32, 48)   # xfs_format.h, struct xfs_dsb


def facts_of(disk: str, mounts: str) -> dict[str, object]:
    """``holds``, ``filesystem`` with its ``uuid``, and whether it is ``mounted`` here. Bypasses the page
    cache, which may be older than what another node has written."""
    facts: dict[str, object] = {"holds": "", "filesystem": "", "uuid": "", "mounted": False}
    try:
        facts["mounted"] = is_mounted(os.stat(disk).st_rdev, mounts)
        if file_system(disk) == "xfs":
            with Disk(disk) as opened:
                found = uuid.UUID(bytes=opened.block(0)[XFS_UUID])
            facts |= {"holds": "data: xfs", "filesystem": "xfs", "uuid": str(found)}
        else:
            facts["holds"] = holds(disk)
    except (OSError, Refused) as error:
        facts["holds"] = f"unknown: {error}"
    return facts


def all_facts(volumes: Mapping[str, Mapping[str, str]], mounts: str) -> dict[str, dict[str, object]]:
    """``facts_of`` each volume, with this node's records and the other volumes that are the same disk."""
    found = {name: facts_of(each["disk"], mounts) for name, each in volumes.items()}
    marks = {name: {device_id(each["disk"]), found[name]["uuid"]} - {""} for name, each in volumes.items()}
    for name, facts in found.items():
        facts["recorded"] = recorded = read_record(f"{name}.uuid")
        facts["expected"] = volumes[name].get("uuid") or recorded
        facts["made_here"] = bool(facts["uuid"]) and facts["uuid"] == read_record(f"{name}.made")
        facts["same_as"] = [other for other in volumes if other != name and marks[other] & marks[name]]
    return found


def device_id(disk: str) -> str:
    """The same for all links to one device; empty where there is none."""
    try:
        status = os.stat(disk)
    except OSError:
        return ""
    return f"device {status.st_rdev}" if status.st_rdev else f"file {status.st_dev}:{status.st_ino}"


def is_mounted(device: int, mounts: str) -> bool:
    """Whether a file system on the device is mounted: the third word of a line of mountinfo is its number."""
    number = f"{os.major(device)}:{os.minor(device)}"
    return any(line.split(maxsplit=3)[2:3] == [number] for line in mounts.splitlines())


def read_record(name: str) -> str:
    """A file in ``RECORDS``; empty where there is none."""
    try:
        return (RECORDS / name).read_text(encoding="ascii").strip()
    except FileNotFoundError:
        return ""


def write_record(name: str, value: str) -> None:
    """Atomically and durably."""
    RECORDS.mkdir(parents=True, exist_ok=True)
    files.write(RECORDS / name, f"{value}\n")


def make(disk: str, kind: str, new_uuid: str = "") -> None:
    """Make a file system, after checking again that the disk is blank and unused."""
    user = in_use(disk)
    if user:
        raise Refused(f"{disk} is in use: {user}")
    make_file_system(disk, kind, *(("-m", f"uuid={new_uuid}") if new_uuid else ()))


def main(arguments: Sequence[str]) -> None:
    """One of the verbs above."""
    volumes = json.loads(SETTINGS.read_text(encoding="utf-8"))
    mounts = MOUNTS.read_text(encoding="utf-8")
    match arguments:
        case ["facts"]:
            print(json.dumps(all_facts(volumes, mounts)))
        case ["format", name] if name in volumes:
            # Noted before mkfs, so that an interrupted apply still recognises the file system.
            chosen = str(uuid.uuid4())
            if facts_of(volumes[name]["disk"], mounts)["holds"] == "blank":
                write_record(f"{name}.made", chosen)
            try:
                make(volumes[name]["disk"], volumes[name]["filesystem"], chosen)
            except Refused as refusal:
                raise SystemExit(str(refusal)) from None
        case ["record", name] if name in volumes:
            facts = facts_of(volumes[name]["disk"], mounts)
            if not facts["uuid"]:
                raise SystemExit(f"{volumes[name]['disk']} has no file system: {facts['holds']}")
            write_record(f"{name}.uuid", str(facts["uuid"]))
        case _:
            raise SystemExit(f"usage: facts | format NAME | record NAME; volumes: {', '.join(volumes)}")


if __name__ == "__main__":
    main(sys.argv[1:])
