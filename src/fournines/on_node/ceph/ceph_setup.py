#!/usr/bin/python3
"""Creates this node's Ceph monitor and OSDs with Ceph's own tools, and reports on the OSDs as JSON.

Installed as /usr/lib/fournines/ceph_setup.py. Uses only the standard library.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import socket
import sys
from pathlib import Path

from fournines.on_node.ceph import db_volumes, first_monitor
from fournines.on_node.ceph.osd_volumes import Osd, Volume, enabled, has_lost_db, volumes
from fournines.on_node.lib import files
from fournines.on_node.lib.commands import run
from fournines.on_node.lib.disk_content import holds, in_use
from fournines.on_node.lib.errors import Refused

DATA = Path("/var/lib/ceph")
SOCKETS = Path("/run/ceph")
ENABLED = Path("/etc/systemd/system/ceph-osd.target.wants")
ADMIN_KEYRING = Path("/etc/fournines/ceph.mon.keyring")
FORMAT_TIMEOUT_S = 900.0
CRASHES = 5   # restarts in a row after which an OSD counts as failed
LIST_OSDS = ("ceph", "--name=client.fournines", "--connect-timeout=20", "osd", "info", "--format=json")
NO_DB = db_volumes.Layout()

# The states of a device or file. Any other text says why it cannot be used.
BLANK, INACTIVE, PREPARED = "blank", "inactive", "prepared"
FAILED = "failed"     # of an OSD whose disk is gone
UNUSED = "unused"     # of a blank device whose name may have been that of an OSD before the last boot


def create_monitor(fsid: str, name: str, addresses: str) -> None:
    """Create the store of a new cluster's first monitor at ``addresses``, or without them of a monitor that
    joins the running quorum. The store appears complete or not at all."""
    final, work = DATA / "mon" / f"ceph-{name}", DATA / "tmp" / "fournines-monitor"
    if final.exists() and any(final.iterdir()):
        raise Refused(f"{final} is not empty: no monitor was created")
    run("rm", "-rf", str(work))
    work.mkdir(0o700, parents=True)
    monmap, keyring, store = str(work / "monmap"), work / "keyring", work / "store"
    if addresses:
        first_monitor.create_map(monmap, fsid, name, addresses)
    else:
        run("ceph", "mon", "getmap", "-o", monmap)
    own_key = first_monitor.new_key() if addresses else run("ceph", "auth", "get", "mon.")
    keyring.write_text(ADMIN_KEYRING.read_text() + own_key)
    run("ceph-mon", "--mkfs", "--id", name, "--mon-data", str(store), "--monmap", monmap,
         "--keyring", str(keyring), "--log-file", "")
    (store / "ceph_fsid").write_text(f"{fsid}\n")
    run("chown", "-R", "ceph:ceph", str(store))
    run("sync", "--file-system", str(store))
    store.rename(final)
    run("rm", "-rf", str(work))


def _active() -> set[str]:
    """The numbers of the local OSDs whose admin socket reports the state active."""
    found = set()
    for path in SOCKETS.glob("ceph-osd.*.asok"):
        try:
            with socket.socket(socket.AF_UNIX) as link:
                link.settimeout(5.0)
                link.connect(str(path))
                link.sendall(b'{"prefix": "status"}\0')
                with link.makefile("rb") as reply:
                    if json.loads(reply.read(int.from_bytes(reply.read(4), "big")))["state"] == "active":
                        found.add(path.name.split(".")[1])
        except (OSError, ValueError, KeyError):   # stopped, hung or still starting
            continue
    return found


def failed_osds(expected: int, active: set[str]) -> list[Osd]:
    """The OSDs whose disk is gone or unreadable, and those that keep crashing while others here run. If all
    crash, the cause is more likely their configuration."""
    if not (ours := enabled()):
        return []
    present = {each.osd for each in volumes() if not has_lost_db(each)}.intersection(ours)
    crashing = [osd for osd in sorted(present) if active and osd.number not in active and int(
        run("systemctl", "show", "--value", "--property=NRestarts", f"ceph-osd@{osd.number}")) >= CRASHES]
    return [*(osd for osd in ours if osd not in present and len(present) < expected), *crashing]


def local_osds(expected: int) -> dict[str, object]:
    """The fields of ``health.LocalOsds``. LVM is queried only if an OSD is missing."""
    active = _active()
    failed = {osd.number for osd in failed_osds(expected, active)} if len(active) < expected else set()
    here = {path.parent.name.removeprefix("ceph-") for path in DATA.glob("osd/ceph-*/ready")}
    return {"active": len(active), "all_active": len(active) >= expected,
            "rest_active": len(active | failed) >= expected, "failed": sorted(failed),
            "working": sorted(here - failed)}


def _text(path: Path) -> str:
    return path.read_text().strip() if path.exists() else ""


def _is_set_up(osd: Osd) -> bool:
    return osd in enabled() and _text(DATA / "osd" / f"ceph-{osd.number}" / "fsid") == osd.uuid


def _members(fsid: str, found: list[Volume], *, must_know: bool = False) -> tuple[list[Volume], list[Osd]]:
    """The cluster's volumes, and its OSDs here that have lost theirs. Purged OSDs are left out: activating
    one would displace the OSD that has its number now. The monitors are queried only if something is amiss.
    """
    ours = [each for each in found if each.cluster == fsid]
    lost = [osd for osd in enabled() if osd not in {each.osd for each in found}]
    if not lost and all(_is_set_up(each.osd) for each in ours):
        return ours, []
    listed = run(*LIST_OSDS, check=must_know)
    return ([each for each in ours if not listed or each.osd.uuid in listed or _is_set_up(each.osd)],
            [osd for osd in lost if not listed or osd.uuid in listed])


def _content(device: str, found: list[Volume]) -> str:
    if not os.path.exists(device):
        return f"{device} does not exist"
    for volume in found:
        if volume.device == os.path.realpath(device):
            return f"{device} holds {volume.osd} of Ceph cluster {volume.cluster}"
    try:
        content = holds(device)
    except (Refused, OSError) as problem:
        return f"{device} cannot be read: {problem}"
    if content != BLANK:
        return content if content.startswith(device) else f"{device} holds {content}"
    return f"{device} is in use" if in_use(device) else BLANK


def device_state(device: str, fsid: str) -> str:
    """The state of one device, regardless of the others."""
    found = volumes()
    for volume in _members(fsid, found)[0]:
        if volume.device == os.path.realpath(device):
            return PREPARED if _is_set_up(volume.osd) else INACTIVE
    return _content(device, found)


def _device_states(fsid: str, paths: list[str]) -> dict[str, str]:
    """The state of each OSD, and of the paths that are left when each OSD has accounted for one.

    An OSD on a disk that no path names accounts for a name such as /dev/sdb, which may be any disk after a
    boot, or for a path that is gone. One without a disk accounts for any path. What is at such a path today
    is neither formatted nor a problem.
    """
    found = volumes()
    (ours, lost), real = _members(fsid, found), set(map(os.path.realpath, paths))
    result = {each.osd.uuid: PREPARED if _is_set_up(each.osd) else INACTIVE for each in ours}
    result |= {osd.uuid: FAILED for osd in lost}
    for volume in filter(has_lost_db, ours):   # replace-disk does not know those of a reinstalled node
        problem = f"{volume.device} has lost its DB: run fournines ceph wipe-disk --destroy-osd"
        result[volume.osd.uuid] = FAILED if volume.osd in enabled() else problem
    rest = {path: _content(path, found) for path in paths
            if os.path.realpath(path) not in {each.device for each in ours}}
    moved = min(sum(each.device not in real for each in ours),
                sum(not (path.startswith("/dev/disk/") and os.path.exists(path)) for path in rest))
    blank = [path for path, content in rest.items() if content == BLANK]
    vacancies = len(rest) - moved - len(lost)
    if vacancies <= 0:
        return result | dict.fromkeys(blank, UNUSED)
    if len(blank) > vacancies:
        return result | {blank[0]: f"only {vacancies} of {', '.join(blank)} can be new: replace failed disks "
                                   "first, and write /dev/disk/by-id paths"}
    return result | (dict.fromkeys(blank, BLANK) if len(blank) == vacancies else rest)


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
        key = run("ceph-authtool", "--gen-print-key").strip()
        files.write(pending, json.dumps({"cephx_secret": key}), 0o600)
    identity = _uuid_of(pending)
    number = int(run("ceph", "--name", "client.bootstrap-osd", "--keyring",
                      str(DATA / "bootstrap-osd" / "ceph.keyring"),
                      "osd", "new", identity, "-i", str(pending)))
    directory = DATA / "osd" / f"ceph-{number}"
    if (directory / "ready").exists():
        raise Refused(f"{directory} holds another OSD")
    run("rm", "-rf", str(directory), str(file))
    directory.mkdir(0o750)
    file.touch(0o600)
    os.truncate(file, size)
    (directory / "block").symlink_to(file)
    (directory / "keyring").touch(0o600)
    (directory / "keyring").write_text(
        f"[osd.{number}]\n\tkey = {json.loads(pending.read_text())['cephx_secret']}\n")
    run("chown", "-R", "ceph:ceph", str(directory), str(file))
    run("ceph-osd", "--id", str(number), "--mkfs", "--osd-uuid", identity, "--no-mon-config",
         "--setuser", "ceph", "--setgroup", "ceph", timeout_s=FORMAT_TIMEOUT_S)


def _uuid_of(pending: Path) -> str:
    import uuid  # here, because it would slow down the probes

    return str(uuid.uuid5(uuid.NAMESPACE_OID, pending.read_text()))


def _refuse_unnamed_db_devices(fsid: str, db: db_volumes.Layout) -> None:
    """They would get new DBs. A name such as /dev/sdb may stand for one after a boot, unless it is blank."""
    used = db_volumes.devices(fsid)
    unnamed = sorted(used.difference(map(os.path.realpath, db.devices)))
    renamed = [path for path in db.devices if os.path.realpath(path) not in used
               and not path.startswith("/dev/disk/") and _content(path, []) != BLANK]
    if len(unnamed) > len(renamed):
        raise Refused(f"the cluster file does not name the DB device {', '.join(unnamed)}: add its "
                      "/dev/disk/by-id path, or stop its OSDs and wipe it")


def _new_db_devices(fsid: str, db: db_volumes.Layout, data_devices: list[str]) -> list[str]:
    """The DB devices that have no volume group yet. Raises Refused unless exactly so many are blank."""
    _refuse_unnamed_db_devices(fsid, db)
    missing = len(db.devices) - len(db_volumes.groups(fsid))
    if missing <= 0:
        return []
    taken, present = set(map(os.path.realpath, data_devices)), volumes()
    contents = {path: f"{path} is also the device of an OSD" if os.path.realpath(path) in taken
                else _content(path, present) for path in db.devices}
    blank = [path for path, content in contents.items() if content == BLANK]
    if len(blank) != missing:
        others = "; ".join(content for content in contents.values() if content != BLANK)
        raise Refused(f"{missing} of the DB devices must be blank, and {len(blank)} are: "
                      f"{others or 'write /dev/disk/by-id paths'}")
    return blank


def states(fsid: str, paths: list[str], file_size: int, db: db_volumes.Layout = NO_DB) -> dict[str, str]:
    """The state of each file, or of each OSD and each device that is to become one."""
    real = [os.path.realpath(path) for path in paths]
    if twice := {path: f"{path} is named twice, as {target}" for path, target in zip(paths, real, strict=True)
                 if real.count(target) > 1}:
        return twice
    if file_size:
        return {path: file_state(Path(path), file_size) for path in paths}
    by_device = _device_states(fsid, paths)
    if db.devices and BLANK in by_device.values():
        try:
            _new_db_devices(fsid, db, paths)
        except Refused as problem:
            by_device[db.devices[0]] = str(problem)
    return by_device


def summary(found: dict[str, str]) -> dict[str, object]:
    """The first fields of ``health.Disks``."""
    settled = {PREPARED, FAILED, UNUSED}
    problem = "; ".join(state for state in found.values() if state not in (BLANK, INACTIVE, *settled))
    return {"prepared": set(found.values()) <= settled, "blank": set(found.values()) == {BLANK},
            "usable": not problem, "problem": problem}


def disks(fsid: str, paths: list[str], file_size: int, db: db_volumes.Layout = NO_DB) -> dict[str, object]:
    """The fields of ``health.Disks``."""
    found = states(fsid, paths, file_size, db)
    if file_size:
        return summary(found)
    failed, present = failed_osds(len(paths), _active()), volumes()
    warnings = [f"the disk of {osd} has failed" for osd in failed] or [
        f"{path} is blank but is not formatted, because another OSD may have had its name: write "
        "/dev/disk/by-id paths in the cluster file" for path, state in found.items() if state == UNUSED]
    contents = {path: _content(path, present) for path in paths}
    return {**summary(found), "warning": "; ".join(warnings), "contents": contents,
            "blank": set(contents.values()) == {BLANK} and all(each.cluster != fsid for each in present),
            "osds": [" ".join(osd) for osd in enabled()], "failed": [" ".join(osd) for osd in failed]}


def _known_uuids() -> set[str]:
    return {osd["uuid"] for osd in json.loads(run(*LIST_OSDS))}


def shares_nvme_drive(device: str) -> bool:
    """ceph-volume runs ``nvme format`` on a namespace that has no volume group named ceph-*. On some drives
    that erases every namespace."""
    path = Path(device).resolve()
    drive = re.fullmatch(r"(nvme\d+n)\d+", path.name)
    return drive is not None and any(each != path for each in path.parent.glob(f"{drive[1]}*"))


def _format(device: str, fsid: str, db: db_volumes.Layout) -> None:
    arguments = ["--data", device]
    if db.devices:
        for path in _new_db_devices(fsid, db, [device]):
            db_volumes.add_device(fsid, path)
        db_volumes.reclaim(fsid, _known_uuids())
        arguments += ["--block.db", db_volumes.allocate(fsid, db)]
    if shares_nvme_drive(device):
        run("vgcreate", "--yes", f"ceph-{os.urandom(16).hex()}", device)
    run("ceph-volume", "lvm", "create", "--bluestore", *arguments, timeout_s=FORMAT_TIMEOUT_S)


def _activate(volume: Volume) -> None:
    """ceph-volume expects an active volume, which it is not if LVM was installed after the boot."""
    run("lvchange", "--activate", "y", *filter(None, (volume.path, volume.db)))
    run("ceph-volume", "lvm", "activate", "--bluestore", *volume.osd, timeout_s=FORMAT_TIMEOUT_S)


def _set_up_existing(fsid: str) -> None:
    """Forget the OSDs that have lost their disk and were purged, and activate the others."""
    found = volumes()
    ours, lost = _members(fsid, found, must_know=True)
    for osd in set(enabled()).difference(lost, (each.osd for each in found)):
        stop_osd(osd)
        run("systemctl", "disable", osd.unit)
    for volume in ours:
        if not _is_set_up(volume.osd) and not has_lost_db(volume):
            _activate(volume)


def create_osds(fsid: str, paths: list[str], file_size: int, db: db_volumes.Layout = NO_DB) -> None:
    """Format what is blank and start all OSDs. Changes nothing if any device holds other data."""
    found = states(fsid, paths, file_size, db)
    if problem := summary(found)["problem"]:
        raise Refused(f"{problem}: no OSD was created")
    if not file_size:
        _set_up_existing(fsid)
    for path, state in found.items():
        if file_size:
            if state == BLANK:
                create_file_osd(Path(path), file_size)
            _pending(Path(path)).unlink(missing_ok=True)
            if directory := osd_on(Path(path)):
                run("systemctl", "enable", "--now", _unit(directory))
        elif state == BLANK:
            _format(path, fsid, db)


def stop_osd(osd: Osd) -> None:
    """Stop it and release its disk, but keep the record of it. Its number may be another OSD's by now."""
    directory, unit = DATA / "osd" / f"ceph-{osd.number}", f"ceph-osd@{osd.number}.service"
    run("systemctl", "stop", osd.unit, check=False)
    if _text(directory / "fsid") not in ("", osd.uuid):
        return
    run("systemctl", "disable", "--runtime", "--now", unit, timeout_s=FORMAT_TIMEOUT_S)
    run("systemctl", "reset-failed", unit, check=False)
    if os.path.ismount(directory):
        run("umount", str(directory))
    for mapping in Path("/dev/mapper").glob(f"*-osd--block--{osd.uuid.replace('-', '--')}"):
        run("dmsetup", "remove", "--retry", mapping.name, check=False)


def check_db(osd: Osd, fsid: str, device: str, db: db_volumes.Layout) -> None:
    """Raises Refused unless an OSD on ``device`` can get a DB once ``osd`` is purged."""
    db_volumes.check_room(fsid, db, _known_uuids() - {osd.uuid}, _new_db_devices(fsid, db, [device]))


def replace_osd(osd: Osd, fsid: str, device: str, db: db_volumes.Layout = NO_DB) -> None:
    """The old OSD is forgotten last, which tells a repeated run that the replacement is complete."""
    state = device_state(device, fsid)
    if state == BLANK:
        _format(device, fsid, db)
    elif state == INACTIVE:
        _activate(next(each for each in volumes() if each.device == os.path.realpath(device)))
    elif state != PREPARED:
        raise Refused(f"{state}: no OSD was created")
    run("systemctl", "disable", osd.unit)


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
    for name, more in (("check-db", ("fsid", "device")), ("stop-osd", ()),
                       ("replace-osd", ("fsid", "device"))):
        command = commands.add_parser(name, help="a part of fournines ceph replace-disk")
        for argument in ("number", "uuid", *more):
            command.add_argument(argument)
    for command in commands.choices.values():
        command.add_argument("--db", action="append", default=[], help="a DB device for new OSDs")
        command.add_argument("--db-slots", type=int, default=1)
        command.add_argument("--db-bytes", type=int, default=0)
    given = parser.parse_args(argv)
    db = db_volumes.Layout(given.db, given.db_slots, given.db_bytes)
    try:
        if given.command == "monitor":
            create_monitor(given.fsid, given.name, given.new)
        elif given.command == "osds":
            print(json.dumps(local_osds(given.expected)))
        elif given.command == "check-db":
            check_db(Osd(given.number, given.uuid), given.fsid, given.device, db)
        elif given.command == "stop-osd":
            stop_osd(Osd(given.number, given.uuid))
        elif given.command == "replace-osd":
            replace_osd(Osd(given.number, given.uuid), given.fsid, given.device, db)
        elif given.command == "disks":
            print(json.dumps(disks(given.fsid, given.paths, given.file_size, db)))
        else:
            create_osds(given.fsid, given.paths, given.file_size, db)
    except (Refused, OSError) as problem:
        print(problem, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
