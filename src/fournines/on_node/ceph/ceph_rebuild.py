#!/usr/bin/python3
"""Rebuilds a monitor's store from stopped OSDs. The store travels from node to node as a tar stream.

    ceph_rebuild.py collect FSID PATH...                       add the maps and keys of this node's OSDs
    ceph_rebuild.py monitor FSID NAME ADDRESSES KEYRING        make this node the only monitor

Source: Ceph's "Troubleshooting Monitors", Recovery using OSDs. Uses only the standard library.
"""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from fournines.on_node.ceph import first_monitor
from fournines.on_node.ceph.osd_volumes import has_lost_db, volumes
from fournines.on_node.lib.commands import run
from fournines.on_node.lib.errors import Refused

DATA = Path("/var/lib/ceph")
WORK = DATA / "tmp" / "fournines-rebuild"
STORE = WORK / "store"
TIMEOUT_S = 3000.0
OSD_KEYS = STORE / "osd.keyring"
# update-mon-db leaves out the managers, so an OSD could not report its placement groups.
OSD_CAPS = ("--cap", "mgr", "allow profile osd", "--cap", "mon", "allow profile osd",
            "--cap", "osd", "allow *")


def receive_store() -> None:
    """The first node gets no input."""
    shutil.rmtree(WORK, ignore_errors=True)
    WORK.mkdir(0o700, parents=True)
    STORE.mkdir()
    with (WORK / "store.tar").open("wb") as file:
        shutil.copyfileobj(sys.stdin.buffer, file)
        received = file.tell()
    if received:
        run("tar", "--extract", f"--file={WORK}/store.tar", f"--directory={STORE}", timeout_s=TIMEOUT_S)


def blocks(path: Path, fsid: str = "") -> Iterator[Path]:
    """Where BlueStore is: in a file, or in the logical volumes on a device and all those of ``fsid``."""
    if path.is_file():
        if "ceph_bluestore" in run("blkid", "--probe", str(path), check=False):
            yield path
        return
    for volume in volumes():
        if (volume.cluster == fsid or volume.device == str(path.resolve())) and not has_lost_db(volume):
            run("lvchange", "--activate", "y", *filter(None, (volume.path, volume.db)))
            yield Path(volume.path)


def data_directory(block: Path, fsid: str) -> Path:
    """The OSD's directory. On a reinstalled node it is made again from BlueStore's label."""
    [label] = json.loads(run("ceph-bluestore-tool", "show-label", "--dev", str(block))).values()
    if label.get("ceph_fsid") != fsid:
        raise Refused(f"{block} holds an OSD of Ceph cluster {label.get('ceph_fsid')}, not of {fsid}")
    number = int(label["whoami"])
    final, draft = DATA / "osd" / f"ceph-{number}", WORK / f"osd-{number}"
    if (final / "ready").exists():
        return final
    draft.mkdir(0o750)
    run("ceph-bluestore-tool", "prime-osd-dir", "--dev", str(block), "--path", str(draft), "--no-mon-config")
    (draft / "block").symlink_to(block)
    if not (draft / "keyring").exists():   # only ceph-volume puts the key in the label
        run("ceph-authtool", "--create-keyring", str(draft / "keyring"), "--gen-key", "-n", f"osd.{number}")
    if not block.is_file():
        for volume in volumes():
            if volume.db and volume.path == str(block):
                (draft / "block.db").symlink_to(volume.db)
        return draft   # ceph-volume makes the final one when it activates the OSD
    run("chown", "-R", "ceph:ceph", str(draft), str(block))
    run("sync", "--file-system", str(draft))
    return draft.rename(final)


def collect(fsid: str, *paths: str) -> None:
    """Pass the store on with this node's additions."""
    for block in dict.fromkeys(each for path in paths for each in blocks(Path(path), fsid)):
        directory = data_directory(block, fsid)
        run("ceph-objectstore-tool", "--data-path", str(directory), "--no-mon-config",
             "--op", "update-mon-db", "--mon-store-path", str(STORE), timeout_s=TIMEOUT_S)
        run("ceph-authtool", str(OSD_KEYS), *(() if OSD_KEYS.exists() else ("--create-keyring",)),
             "--import-keyring", str(directory / "keyring"))
        number = int((directory / "whoami").read_text())
        run("ceph-authtool", str(OSD_KEYS), "-n", f"osd.{number}", *OSD_CAPS)
    subprocess.run(("tar", "--create", "--file=-", f"--directory={STORE}", "."), check=True)


def monitor(fsid: str, name: str, addresses: str, bootstrap_keyring: str) -> None:
    """The store appears complete or not at all, so one that exists is from an earlier run."""
    final = DATA / "mon" / f"ceph-{name}"
    if (final / "store.db").exists():
        return
    if not (STORE / "store.db").exists():
        raise Refused("no device holds an OSD")
    keyring, monmap = WORK / "keyring", str(WORK / "monmap")
    keyring.write_text(Path(bootstrap_keyring).read_text() + first_monitor.new_key() + OSD_KEYS.read_text())
    first_monitor.create_map(monmap, fsid, name, addresses)
    run("ceph-monstore-tool", str(STORE), "rebuild", "--", "--keyring", str(keyring), "--monmap", monmap,
         timeout_s=TIMEOUT_S)
    # The other files of a monitor's directory come from a new one, whose empty store is replaced.
    made = WORK / "monitor"
    run("ceph-mon", "--mkfs", "--id", name, "--mon-data", str(made), "--monmap", monmap,
         "--keyring", str(keyring), "--log-file", "")
    shutil.rmtree(made / "store.db")
    (STORE / "store.db").rename(made / "store.db")
    (made / "ceph_fsid").write_text(f"{fsid}\n")
    run("chown", "-R", "ceph:ceph", str(made))
    run("sync", "--file-system", str(made))
    made.rename(final)


def main(command: str, *arguments: str) -> int:
    try:
        receive_store()
        (collect if command == "collect" else monitor)(*arguments)
    except (Refused, OSError, subprocess.CalledProcessError) as problem:
        print(problem, file=sys.stderr)
        return 1
    finally:
        shutil.rmtree(WORK, ignore_errors=True)
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
