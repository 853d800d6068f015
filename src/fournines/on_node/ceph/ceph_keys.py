#!/usr/bin/python3
"""Gives this node's Ceph daemons new keys. No key is on a command line.

    ceph_keys.py mgr NAME    make one, register it, and restart the manager if it runs
    ceph_keys.py mon NAME    store the monitors' current key, and restart the monitor
    ceph_keys.py osds        store those of the JSON object on stdin, by number. The OSDs must be stopped

Source: Ceph's "Upgrading and Rotating CephX Keys". Installed as /usr/lib/fournines/ceph_keys.py.
"""

from __future__ import annotations

import json
import pwd
import sys
from pathlib import Path

from fournines.on_node.lib import files
from fournines.on_node.lib.commands import run
from fournines.on_node.lib.errors import Refused

DATA = Path("/var/lib/ceph")
TIMEOUT_S = 300.0
MANAGER_CAPS = '\tcaps mds = "allow *"\n\tcaps mon = "allow profile mgr"\n\tcaps osd = "allow *"\n'
HISTORY = ("ceph_version_when_created", "created_at")


def write_secret(path: Path, text: str) -> None:
    """Replace the file in one step."""
    user = pwd.getpwnam("ceph")
    files.write(path, text, 0o600, owner=(user.pw_uid, user.pw_gid))


def manager(name: str) -> None:
    """The key has the best type that this node's release knows."""
    keyring, key = DATA / "mgr" / f"ceph-{name}" / "keyring", run("ceph-authtool", "--gen-print-key").strip()
    write_secret(keyring, f"[mgr.{name}]\n\tkey = {key}\n{MANAGER_CAPS}")
    run("ceph", "auth", "import", "-i", str(keyring))
    run("systemctl", "try-restart", f"ceph-mgr@{name}.service", timeout_s=TIMEOUT_S)


def monitor(name: str) -> None:
    """A monitor falls back on this file when its store has no key, or an outdated one."""
    write_secret(DATA / "mon" / f"ceph-{name}" / "keyring", run("ceph", "auth", "get", "mon."))
    run("systemctl", "restart", f"ceph-mon@{name}.service", timeout_s=TIMEOUT_S)


def osd(number: str, key: str) -> None:
    """The key also goes into BlueStore's label, from which ceph-volume makes the directory at each boot.

    ceph-bluestore-tool takes it only as an argument. ``--mkfs`` reads it from a file, and formats nothing if
    it finds the mark mkfs_done. The label may lack that, and so does a directory that ceph-volume has made.
    """
    directory = DATA / "osd" / f"ceph-{number}"
    block, keyfile = ("--dev", str(directory / "block")), directory / "new-key"
    [label] = json.loads(run("ceph-bluestore-tool", "show-label", *block)).values()
    if (label.get("ready"), label.get("whoami")) != ("ready", number):
        raise Refused(f"{directory}/block has no label of osd.{number}")
    write_secret(directory / "mkfs_done", "yes\n")
    write_secret(keyfile, key)
    run("ceph-osd", "--id", number, "--mkfs", "--osd-uuid", label["osd_uuid"], "--keyfile", str(keyfile),
         "--bluestore-fsck-on-mkfs=false", "--no-mon-config", "--setuser", "ceph", "--setgroup", "ceph",
         timeout_s=TIMEOUT_S)
    keyfile.unlink()
    for name in label.keys() & HISTORY:
        run("ceph-bluestore-tool", "set-label-key", *block, "--key", name, "--value", label[name])
    write_secret(directory / "keyring", f"[osd.{number}]\n\tkey = {key}\n")


def main(argv: list[str]) -> int:
    try:
        match argv:
            case ["mgr", name]:
                manager(name)
            case ["mon", name]:
                monitor(name)
            case ["osds"]:
                for number, key in json.load(sys.stdin).items():
                    osd(number, key)
            case _:
                print(__doc__, file=sys.stderr)
                return 2
    except (Refused, OSError) as problem:
        print(problem, file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
