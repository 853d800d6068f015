#!/usr/bin/python3
"""Report on this node's DRBD devices, and create them where no data can be lost.

    drbd_device.py facts         print a JSON object of the devices by name, see ``facts_of``
    drbd_device.py create NAME   write metadata to a blank disk, or behind a file system to adopt
    drbd_device.py attach NAME   attach a new disk to the running device
    drbd_device.py up NAME       attach and connect
    drbd_device.py adjust NAME   apply the configuration to the running device
    drbd_device.py equal NAME    declare two new, zeroed replicas in sync
    drbd_device.py first NAME    make this replica the source of the first synchronisation
    drbd_device.py format NAME   make the file system, if the whole device is blank
    drbd_device.py split NAME keep|discard   keep or replace this replica's data after a split-brain

Every refusal says what was found. Installed as /usr/lib/fournines/drbd_device.py. Standard library only.
"""

from __future__ import annotations

import json
import re
import socket
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

from fournines.on_node.lib import polling
from fournines.on_node.lib.commands import run
from fournines.on_node.lib.disk_content import (
    BLOCK,
    Disk,
    file_system,
    holds,
    in_use,
    make_file_system,
    signatures,
    xfs_bytes,
)
from fournines.on_node.lib.errors import Refused

SETTINGS = "/etc/fournines/storage.json"
STATE = "/proc/drbd"
JUST_CREATED = "0000000000000004"   # UUID_JUST_CREATED of DRBD: metadata that has never been in use
ZEROED = Path("/var/lib/fournines/zeroed")   # by name, the id of metadata created on an all-zero disk
READ_S = 30.0         # a disk that cannot be read in this time is synchronised instead
ID_AT, CURRENT_AT, ID_SIZE = 40, 8, 8   # device_uuid and uuid[UI_CURRENT] in struct md_on_disk_84
SECTOR = 512
# Transient states before a connection: DRBD 8.4 User's Guide, connection states.
_CONNECTING = ("Unconnected", "Timeout", "BrokenPipe", "NetworkFailure", "ProtocolError", "TearDown",
               "WFConnection", "WFReportParams")
_SETTING = re.compile(r'^[ \t]*([a-z0-9-]+)[ \t]+"?([^;"{\n]*)"?;', re.MULTILINE)
_OUT_OF_SYNC = re.compile(r" oos:(\d+)")
_LINE = re.compile(r"^ *(\d+): cs:(\S+)(?: ro:([^/ ]+)/(\S+) ds:([^/ ]+)/(\S+))?")


# Kernel state


def states(text: str) -> dict[int, dict[str, str]]:
    """Parse /proc/drbd of 8.4. By minor: connection, role, peer_role, disk, peer_disk, and out_of_sync in
    KiB."""
    found: dict[int, dict[str, str]] = {}
    state: dict[str, str] = {}
    for line in text.splitlines():
        match = _LINE.match(line)
        if match:
            names = ("connection", "role", "peer_role", "disk", "peer_disk")
            state = dict(zip(names, (part or "" for part in match.groups()[1:]), strict=True))
            found[int(match[1])] = state
        elif out_of_sync := _OUT_OF_SYNC.search(line):
            state["out_of_sync"] = out_of_sync[1]
    return found


def generations(text: str) -> list[str]:
    """The four generation identifiers: current, bitmap, and two of the history; from ``drbdadm get-gi``.
    The last bit of each only says whether the node is primary, and is cleared."""
    first = next((line for line in text.splitlines() if line.count(":") >= 4), "")
    return [f"{int(word, 16) & ~1:016X}" for word in first.split(":")[:4] if word]


def settings(text: str) -> dict[str, str]:
    """Keyword -> value, of net and disk sections alike; from ``drbdsetup show --show-defaults``."""
    return dict(_SETTING.findall(text))


def kernel_state() -> dict[int, dict[str, str]]:
    """The state of every device. Empty while the module is not loaded."""
    try:
        return states(Path(STATE).read_text())
    except FileNotFoundError:
        return {}


# Commands


def facts_of(name: str, minor: int, disk: str, kernel: dict[int, dict[str, str]]) -> dict[str, object]:
    """The facts of one device. ``Device`` in the storage layer's health.py describes the fields."""
    state = kernel.get(minor, {})
    facts: dict[str, object] = {
        "holds": "", "used": False, "zeroed": "", "generations": [], "filesystem": "", "settings": {},
        "data": "",
        **dict.fromkeys(("connection", "role", "peer_role", "disk", "peer_disk"), ""), "out_of_sync": "0",
        **state}
    if state.get("connection") == "Unconfigured":
        facts["connection"] = ""
    if facts["connection"]:
        facts["settings"] = settings(run("drbdsetup", "show", "--show-defaults", name, check=False))
    try:
        facts["holds"] = "DRBD metadata" if facts["disk"] not in ("", "Diskless") else holds(disk)
        if facts["holds"] == "DRBD metadata":
            facts["generations"] = found = generations(run("drbdadm", "get-gi", name, check=False))
            # get-gi fails on a running device that is diskless.
            facts["used"] = (found[0] if found else current_generation(disk)) != JUST_CREATED
        facts["filesystem"] = file_system(disk)
        if not facts["used"]:
            facts |= contents(disk, has_metadata=facts["holds"] == "DRBD metadata")
            if facts["holds"] == "DRBD metadata":
                facts["zeroed"] = "yes" if was_zeroed(name, disk) and not facts["data"] else "no"
    except (OSError, Refused) as error:
        facts["holds"] = facts["holds"] or f"unknown: {error}"
        facts["data"] = f"unknown contents ({error})"
    return facts


def capacity(size: int) -> int:
    """How many bytes of a disk remain beside internal metadata: 4 KiB of superblock, 32 KiB of activity log
    and a bit for every 4 KiB (DRBD 8.4 User's Guide, "Estimating meta data size")."""
    sectors = size // BLOCK * BLOCK // SECTOR
    return max(0, sectors - (-(-sectors // (1 << 18)) * 8 + 72)) * SECTOR


def contents(disk: str, *, has_metadata: bool) -> dict[str, object]:
    """``data``: what a disk that DRBD never used holds beside metadata, empty if blank. With its
    ``capacity_bytes`` and, for XFS, ``filesystem_bytes``."""
    found = [each for each in signatures(disk) if each != "drbd"]
    with Disk(disk) as device:
        room = capacity(device.size)
        where = None if found else device.first_data(room if has_metadata else None)
    data = ", ".join(found) if where is None else f"unknown data at byte {where}"
    return {"data": data, "capacity_bytes": room,
            "filesystem_bytes": xfs_bytes(disk) if file_system(disk) == "xfs" else 0}


def create(name: str, disk: str, *, adopt: bool = False) -> None:
    """Write metadata, after checking again that the disk is blank. With ``adopt`` it may instead hold an XFS
    file system that ends before the metadata."""
    user = in_use(disk)
    if user:
        raise Refused(f"{disk} is in use: {user}")
    found = holds(disk)
    if adopt and found == "data: xfs":
        with Disk(disk) as device:
            if xfs_bytes(disk) > capacity(device.size):
                raise Refused(f"the file system on {disk} leaves no room for metadata: nothing was written")
        run("drbdadm", "--", "--force", "create-md", name)
        return
    if found != "blank":
        raise Refused(f"{disk} holds {found}: nothing was written")
    with Disk(disk) as device:
        is_zero = device.is_zero(READ_S)
    print(f"{disk} is blank: writing DRBD's metadata of {name}")
    run("drbdadm", "create-md", name)
    if is_zero:
        ZEROED.mkdir(exist_ok=True)
        (ZEROED / name).write_text(metadata_id(disk))


def metadata_id(disk: str) -> str:
    """The random device-uuid of the internal metadata, in the last full block. ``drbdmeta dump-md`` would
    refuse while DRBD has the disk."""
    return _superblock(disk)[ID_AT:ID_AT + ID_SIZE].hex()


def current_generation(disk: str) -> str:
    """The current generation identifier on the disk, as ``generations`` gives it."""
    return f"{int.from_bytes(_superblock(disk)[CURRENT_AT:CURRENT_AT + ID_SIZE], 'big') & ~1:016X}"


def _superblock(disk: str) -> bytes:
    with Disk(disk) as device:
        return device.block(device.size // BLOCK * BLOCK - BLOCK)


def was_zeroed(name: str, disk: str) -> bool:
    """Whether the disk was all zeros when its current metadata were created."""
    note = ZEROED / name
    return note.exists() and note.read_text() == metadata_id(disk)


def up(name: str) -> None:
    """Attach and connect the device."""
    run("modprobe", "drbd")
    run("drbdadm", "adjust", name)


def adjust(name: str, facts: dict[str, object]) -> None:
    """Apply the configuration. Refused for a StandAlone device, which would reconnect after a split-brain,
    and for a diskless one, which would attach a disk that may have failed."""
    if facts["connection"] in ("", "StandAlone") or facts["disk"] == "Diskless":
        raise Refused(f"{name} is {facts['connection'] or 'not up'}, its disk {facts['disk'] or 'unknown'}: "
                      "nothing was changed")
    run("drbdadm", "adjust", name)


def attach(name: str, facts: dict[str, object]) -> None:
    """Attach a blank disk with new metadata. DRBD then fills it from the peer."""
    if facts["disk"] != "Diskless" or facts["used"] or facts["data"]:
        raise Refused(f"the disk of {name} is not a detached, blank one: nothing was changed")
    run("drbdadm", "attach", name)


def once_connected(poll: Callable[[], dict[str, object]], within_s: float = 30.0) -> dict[str, object]:
    """The facts once the replicas are connected, or at the timeout. Busy nodes disconnect briefly."""
    for _ in polling.attempts(within_s, 0.2):
        facts = poll()
        if facts["connection"] not in _CONNECTING:
            break
    return facts


def refuse_unless_new(name: str, facts: dict[str, object]) -> None:
    """Refuse unless neither replica was ever used. DRBD shows a peer with data as anything but Inconsistent.
    """
    desired = {"used": False, "connection": "Connected", "disk": "Inconsistent", "peer_disk": "Inconsistent"}
    wrong = [f"{key} is {facts[key]}" for key, value in desired.items() if facts[key] != value]
    if wrong:
        raise Refused(f"{name} is not new on both nodes: {', '.join(wrong)}")


def equal(name: str, facts: dict[str, object]) -> None:
    """Mark both replicas UpToDate without a resync. The caller has checked that the peer is zeroed too."""
    refuse_unless_new(name, facts)
    if facts["zeroed"] != "yes":
        raise Refused(f"{name} may hold data here that the peer lacks: nothing was changed")
    print(f"{name} is new on both nodes and holds only zeros")
    run("drbdadm", "new-current-uuid", "--clear-bitmap", f"{name}/0")


def first(name: str, facts: dict[str, object]) -> None:
    """Start the first synchronisation from this replica."""
    refuse_unless_new(name, facts)
    print(f"{name} is new on both nodes: synchronising from this one")
    run("drbdadm", "primary", "--force", name)
    run("drbdadm", "secondary", name)


def format_device(name: str, device: str, kind: str) -> None:
    """Make a file system, after checking again that the device is blank."""
    run("drbdadm", "primary", name)
    try:
        make_file_system(device, kind)
    finally:
        until_closed(name)


def until_closed(name: str, within_s: float = 10.0) -> None:
    """Demote, with retries, because udev briefly holds a device that was just written."""
    polling.retried(lambda: run("drbdadm", "secondary", name), within_s, 0.2)


def split(name: str, facts: dict[str, object], choice: str) -> None:
    """One side of a split-brain resolution. The discarded replica must be Secondary and disconnected, and
    then resyncs from its peer."""
    if choice == "keep" and facts["connection"] not in ("", "StandAlone"):
        return   # it has been waiting for the peer, and may already be connected
    if facts["connection"] not in ("StandAlone", *_CONNECTING):
        raise Refused(f"{name} is not split: it is {facts['connection'] or 'not up'}")
    if choice == "discard":
        if facts["role"] != "Secondary":
            raise Refused(f"{name} is {facts['role']} here: stop what uses it first")
        run("drbdadm", "disconnect", name, check=False)
        run("drbdadm", "connect", "--discard-my-data", name)
    else:
        run("drbdadm", "connect", name)


def main(arguments: Sequence[str]) -> None:
    """Run one command."""
    settings = json.loads(Path(SETTINGS).read_text(encoding="utf-8"))
    devices = {each["name"]: each for each in settings["devices"]}
    if list(arguments) == ["facts"]:
        kernel = kernel_state()
        print(json.dumps({name: facts_of(name, each["minor"], each["disk"], kernel)
                          for name, each in devices.items()}))
        return
    if len(arguments) < 2 or arguments[1] not in devices:
        raise SystemExit("usage: facts, or create, attach, up, adjust, equal, first, format or split with "
                         "one of "
                         + ", ".join(devices))
    name, device = arguments[1], devices[arguments[1]]

    def poll() -> dict[str, object]:
        return facts_of(name, device["minor"], device["disk"], kernel_state())

    facts = once_connected(poll) if arguments[0] in ("equal", "first") else poll()
    try:
        match arguments[0]:
            case "create":
                create(name, device["disk"], adopt=device.get("existing_data") == socket.gethostname())
            case "attach":
                attach(name, facts)
            case "up":
                up(name)
            case "adjust":
                adjust(name, facts)
            case "equal":
                equal(name, facts)
            case "first":
                first(name, facts)
            case "format":
                format_device(name, f"/dev/drbd{device['minor']}", device["filesystem"])
            case "split":
                split(name, facts, arguments[2])
            case other:
                raise SystemExit(f"unknown command {other}")
    except Refused as refusal:
        raise SystemExit(str(refusal)) from None


if __name__ == "__main__":
    main(sys.argv[1:])
