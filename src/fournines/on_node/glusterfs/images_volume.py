#!/usr/bin/python3
"""Manage and report this node's mount of the images volume.

    images_volume.py prepare    before mounting: remove a dead mount, make the mount point read-only
    images_volume.py ready      after mounting: wait for the mount, and give it to Glance
    images_volume.py facts      print the local state as a JSON object
    images_volume.py reached N  wait until glusterd is connected to all N members

Installed as /usr/lib/fournines/images_volume.py. Standard library only.
"""

from __future__ import annotations

import json
import os
import pwd
import re
import sys
from collections.abc import Sequence
from pathlib import Path

from fournines.on_node.lib import polling

SETTINGS = "/etc/fournines/images.json"
GLUSTERD = Path("/var/lib/glusterd")
MOUNTED_WITHIN_S = REACHED_WITHIN_S = 60.0
STARTED, IN_CLUSTER = "1", "3"   # glusterd's own numbers: status of a volume, state of a peer


def stored(text: str) -> dict[str, str]:
    """glusterd's store: ``name=value`` lines. Pure."""
    return dict(line.split("=", 1) for line in text.splitlines() if "=" in line)


def is_mounted(path: str, mountinfo: str) -> bool:
    """Whether a GlusterFS client is the topmost mount there (proc(5), mountinfo). Pure."""
    found = [line.split(" - ", 1)[1].split()[0] for line in mountinfo.splitlines() if line.split()[4] == path]
    return bool(found) and found[-1] == "fuse.glusterfs"


def pending(names: Sequence[str]) -> int:
    """The number of files that need healing. A brick's index has one name per file, and a base link."""
    return sum(not name.startswith("xattrop-") for name in names)


def connected(private: Sequence[str]) -> int:
    """The number of connected bricks, from the client's ``.meta`` directory."""
    return sum(bool(re.search(r"^connected = 1$", text, re.MULTILINE)) for text in private)


def facts(volume: str, mount: str, brick: str) -> dict[str, object]:
    """The local state. ``options`` are those that were set, and ``copies`` counts connected bricks."""
    info = GLUSTERD / "vols" / volume / "info"
    known = stored(info.read_text(encoding="utf-8")) if info.exists() else {}
    peers = [stored(path.read_text(encoding="utf-8")) for path in sorted((GLUSTERD / "peers").glob("*"))]
    mounted = is_mounted(mount, Path("/proc/self/mountinfo").read_text(encoding="utf-8"))
    clients = sorted(Path(mount, ".meta/graphs/active").glob(f"{volume}-client-*/private")) if mounted else []
    index = Path(brick, ".glusterfs/indices/xattrop")
    return {
        "created": bool(known), "started": known.get("status") == STARTED,
        "options": {name: value for name, value in known.items() if "." in name},
        "peers": sum(peer.get("state") == IN_CLUSTER for peer in peers),
        "mounted": mounted, "copies": connected([path.read_text(encoding="utf-8") for path in clients]),
        "pending": pending(os.listdir(index)) if index.is_dir() else 0,
    }


def in_reach(listed: str) -> int:
    """The number of connected members, this one included, from ``gluster pool list``."""
    return sum(line.split()[-1:] == ["Connected"] for line in listed.splitlines()[1:])


def reached(members: int) -> None:
    """Wait for the connections. Peers are listed earlier, but creating a volume fails until then."""
    from fournines.on_node.lib.commands import attempt  # imported late, see ``prepare``

    for _ in polling.attempts(REACHED_WITHIN_S, 0.2):
        listed = attempt("gluster", "--mode=script", "pool", "list").stdout
        if in_reach(listed) >= members:
            return
    raise SystemExit(f"fewer than {members} members are connected after {REACHED_WITHIN_S:g} s:\n{listed}")


def prepare(mount: str) -> None:
    """Remove the mount of a dead client. Make the mount point read-only, so that no image is written to this
    node alone while nothing is mounted."""
    from fournines.on_node.lib.commands import run  # imported late: every plan runs ``facts``

    while is_mounted(mount, Path("/proc/self/mountinfo").read_text(encoding="utf-8")):
        run("umount", "--lazy", mount, timeout_s=30)
    Path(mount).mkdir(parents=True, exist_ok=True)
    os.chown(mount, 0, 0)
    os.chmod(mount, 0o555)  # noqa: S103 - tighter than usual: only root may write


def ready(mount: str, owner: str) -> None:
    """Wait for the mount, and give the volume's root to ``owner``."""
    mounts = Path("/proc/self/mountinfo")
    if not polling.wait_until(lambda: is_mounted(mount, mounts.read_text("utf-8")), MOUNTED_WITHIN_S, 0.1):
        raise SystemExit(f"{mount} is not mounted after {MOUNTED_WITHIN_S:g} s")
    account, seen = pwd.getpwnam(owner), os.stat(mount)
    if (seen.st_uid, seen.st_gid, seen.st_mode & 0o7777) != (account.pw_uid, account.pw_gid, 0o750):
        os.chown(mount, account.pw_uid, account.pw_gid)
        os.chmod(mount, 0o750)  # noqa: S103 - as the package makes it


def main(arguments: Sequence[str]) -> None:
    """``prepare``, ``ready``, ``facts`` or ``reached N``."""
    settings = json.loads(Path(SETTINGS).read_text(encoding="utf-8"))
    match arguments:
        case ["prepare"]:
            prepare(settings["mount"])
        case ["ready"]:
            ready(settings["mount"], settings["owner"])
        case ["facts"]:
            print(json.dumps(facts(settings["volume"], settings["mount"], settings["brick"])))
        case ["reached", count]:
            reached(int(count))
        case _:
            raise SystemExit("usage: prepare | ready | facts | reached N")


if __name__ == "__main__":
    main(sys.argv[1:])
