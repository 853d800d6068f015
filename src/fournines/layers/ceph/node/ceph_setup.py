#!/usr/bin/python3
"""Creates this node's Ceph monitor and OSDs with Ceph's own tools, and reports on the OSDs as JSON.

Installed as /usr/lib/fournines/ceph_setup.py. Uses only the standard library.
"""

from __future__ import annotations

import argparse
import json
import os
import socket
import sys
from pathlib import Path

sys.path.append("/usr/lib/fournines/python")   # see shipped_library.py
from fournines.layers.node.disk_content import Refused, holds, in_use, tool

DATA = Path("/var/lib/ceph")
SOCKETS = Path("/run/ceph")
ENABLED = Path("/etc/systemd/system/ceph-osd.target.wants")
MONITOR_KEYRING = Path("/etc/fournines/ceph.mon.keyring")
FORMAT_TIMEOUT_S = 900.0

# The states of a device or file. Any other text says why it cannot be used.
BLANK, INACTIVE, PREPARED = "blank", "inactive", "prepared"


def create_monitor(fsid: str, name: str, addresses: str) -> None:
    """Create the store of a new cluster's first monitor at ``addresses``, or without them of a monitor that
    joins the running quorum. The store appears complete or not at all."""
    final, work = DATA / "mon" / f"ceph-{name}", DATA / "tmp" / "fournines-monitor"
    if final.exists() and any(final.iterdir()):
        raise Refused(f"{final} is not empty: no monitor was created")
    tool("rm", "-rf", str(work))
    work.mkdir(0o700, parents=True)
    monmap, store = str(work / "monmap"), work / "store"
    if addresses:
        tool("monmaptool", "--create", "--fsid", fsid, "--addv", name, addresses, monmap)
    else:
        tool("ceph", "mon", "getmap", "-o", monmap)
    tool("ceph-mon", "--mkfs", "--id", name, "--mon-data", str(store), "--monmap", monmap,
         "--keyring", str(MONITOR_KEYRING), "--log-file", "")
    (store / "ceph_fsid").write_text(f"{fsid}\n")
    tool("chown", "-R", "ceph:ceph", str(store))
    tool("sync", "--file-system", str(store))
    store.rename(final)
    tool("rm", "-rf", str(work))


def active_osds() -> int:
    """The number of local OSDs whose admin socket reports the state active."""
    count = 0
    for path in SOCKETS.glob("ceph-osd.*.asok"):
        try:
            with socket.socket(socket.AF_UNIX) as link:
                link.settimeout(2.0)
                link.connect(str(path))
                link.sendall(b'{"prefix": "status"}\0')
                with link.makefile("rb") as reply:
                    count += json.loads(reply.read(int.from_bytes(reply.read(4), "big")))["state"] == "active"
        except (OSError, ValueError, KeyError):   # stopped, hung or still starting
            continue
    return count


def _text(path: Path) -> str:
    return path.read_text().strip() if path.exists() else ""


def device_state(device: str, fsid: str) -> str:
    """Recognises an OSD by the LVM tags that ceph-volume sets."""
    if not os.path.exists(device):
        return f"{device} does not exist"
    listed = tool("pvs", "--noheadings", "--options", "lv_tags", device, check=False)
    tags = dict(tag.split("=", 1) for tag in listed.replace(",", " ").split() if "=" in tag)
    if tags.get("ceph.cluster_fsid") == fsid:
        directory = DATA / "osd" / f"ceph-{tags.get('ceph.osd_id')}"
        return PREPARED if _text(directory / "fsid") == tags.get("ceph.osd_fsid") else INACTIVE
    if "ceph.cluster_fsid" in tags:
        return f"{device} holds an OSD of Ceph cluster {tags['ceph.cluster_fsid']}"
    found = holds(device)
    if found != BLANK:
        return found if found.startswith(device) else f"{device} holds {found}"
    return f"{device} is in use" if in_use(device) else BLANK


def osd_on(file: Path) -> Path | None:
    """The data directory of the formatted OSD on a file."""
    return next((each for each in (DATA / "osd").glob("ceph-*")
                 if (each / "ready").exists() and (each / "block").resolve() == file.resolve()), None)


def _pending(file: Path) -> Path:
    """Holds the identity of an OSD until it is formatted, so that an interrupted attempt can continue."""
    return file.with_name(f"{file.name}.pending")


def file_state(file: Path, size: int) -> str:
    """A file that exists is never formatted, unless an interrupted attempt left it."""
    directory = osd_on(file)
    if directory is None:
        return BLANK if not file.exists() or _pending(file).exists() else f"{file} exists and has no OSD here"
    if not file.exists():
        return f"{file}, the data of {directory}, is missing"
    if file.stat().st_size != size:
        return f"{file} has {file.stat().st_size >> 30}GiB, and file_size cannot be changed"
    return PREPARED if (ENABLED / _unit(directory)).is_symlink() else INACTIVE


def _unit(directory: Path) -> str:
    return f"ceph-osd@{directory.name.removeprefix('ceph-')}.service"


def create_file_osd(file: Path, size: int) -> None:
    """Ceph's manual procedure, because ceph-volume accepts only block devices."""
    pending = _pending(file)
    file.parent.mkdir(parents=True, exist_ok=True)
    if not pending.exists():
        draft = file.with_name(f"{file.name}.draft")
        draft.touch(0o600)
        draft.write_text(json.dumps({"cephx_secret": tool("ceph-authtool", "--gen-print-key").strip()}))
        tool("sync", str(draft))
        draft.rename(pending)
    identity = _uuid_of(pending)
    number = int(tool("ceph", "--name", "client.bootstrap-osd", "--keyring",
                      str(DATA / "bootstrap-osd" / "ceph.keyring"),
                      "osd", "new", identity, "-i", str(pending)))
    directory = DATA / "osd" / f"ceph-{number}"
    if (directory / "ready").exists():
        raise Refused(f"{directory} holds another OSD")
    tool("rm", "-rf", str(directory), str(file))
    directory.mkdir(0o750)
    file.touch(0o600)
    os.truncate(file, size)
    (directory / "block").symlink_to(file)
    (directory / "keyring").touch(0o600)
    (directory / "keyring").write_text(
        f"[osd.{number}]\n\tkey = {json.loads(pending.read_text())['cephx_secret']}\n")
    tool("chown", "-R", "ceph:ceph", str(directory), str(file))
    tool("ceph-osd", "--id", str(number), "--mkfs", "--osd-uuid", identity, "--no-mon-config",
         "--setuser", "ceph", "--setgroup", "ceph", timeout_s=FORMAT_TIMEOUT_S)


def _uuid_of(pending: Path) -> str:
    import uuid  # here, because it would slow down the probes

    return str(uuid.uuid5(uuid.NAMESPACE_OID, pending.read_text()))


def states(fsid: str, paths: list[str], file_size: int) -> dict[str, str]:
    """The state of each device or file."""
    real = [os.path.realpath(path) for path in paths]
    return {path: f"{path} is named twice, as {target}" if real.count(target) > 1
            else file_state(Path(path), file_size) if file_size else device_state(path, fsid)
            for path, target in zip(paths, real, strict=True)}


def summary(found: dict[str, str]) -> dict[str, object]:
    """The fields of ``health.Disks``."""
    problem = "; ".join(state for state in found.values() if state not in (BLANK, INACTIVE, PREPARED))
    return {"prepared": set(found.values()) == {PREPARED}, "blank": set(found.values()) == {BLANK},
            "usable": not problem, "problem": problem}


def create_osds(fsid: str, paths: list[str], file_size: int) -> None:
    """Format what is blank and start all OSDs. Changes nothing if any device holds other data."""
    found = states(fsid, paths, file_size)
    if problem := summary(found)["problem"]:
        raise Refused(f"{problem}: no OSD was created")
    for path, state in found.items():
        if file_size:
            if state == BLANK:
                create_file_osd(Path(path), file_size)
            _pending(Path(path)).unlink(missing_ok=True)
            if directory := osd_on(Path(path)):
                tool("systemctl", "enable", "--now", _unit(directory))
        elif state == BLANK:
            tool("ceph-volume", "lvm", "create", "--bluestore", "--data", os.path.realpath(path),
                 timeout_s=FORMAT_TIMEOUT_S)
    if not file_size and INACTIVE in found.values():
        tool("ceph-volume", "lvm", "activate", "--all", timeout_s=FORMAT_TIMEOUT_S)


def main(argv: list[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    monitor = commands.add_parser("monitor", help="create the monitor's store")
    monitor.add_argument("fsid")
    monitor.add_argument("name")
    monitor.add_argument("--new", metavar="ADDRESSES", default="", help="start a new cluster")
    commands.add_parser("osds", help="count the active OSDs").add_argument("expected", type=int)
    for name, purpose in (("disks", "report what the devices hold"), ("create-osds", "format blank devices")):
        command = commands.add_parser(name, help=purpose)
        command.add_argument("fsid")
        command.add_argument("--file-size", type=int, default=0, help="the paths are files of so many bytes")
        command.add_argument("paths", nargs="+")
    given = parser.parse_args(argv)
    try:
        if given.command == "monitor":
            create_monitor(given.fsid, given.name, given.new)
        elif given.command == "osds":
            active = active_osds()
            print(json.dumps({"active": active, "all_active": active >= given.expected}))
        elif given.command == "disks":
            print(json.dumps(summary(states(given.fsid, given.paths, given.file_size))))
        else:
            create_osds(given.fsid, given.paths, given.file_size)
    except (Refused, OSError) as problem:
        print(problem, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
