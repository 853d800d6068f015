#!/usr/bin/python3
"""Change the bricks of a replicated volume. Both commands may be repeated.

    images_bricks.py VOLUME add ADDRESS:PATH...   add those of the bricks that the volume lacks
    images_bricks.py VOLUME keep ADDRESS...       remove the bricks and peers at all other addresses

The replica count in GlusterFS's commands depends on the bricks of the moment. Standard library only.
"""

from __future__ import annotations

import re
import socket
import sys
from contextlib import suppress
from functools import partial

from fournines.on_node.lib import polling
from fournines.on_node.lib.commands import run
from fournines.on_node.lib.errors import Refused, reported

# A peer that was just probed refuses commands until it is connected to all others. The time counts from the
# first failure, because a command that was sent to a lost peer fails only when TCP gives up.
RETRY_S = 60.0


def gluster(*words: str) -> str:
    """The command's output. Raises Refused if it keeps failing for ``RETRY_S`` after its first failure."""
    once = partial(run, "gluster", "--mode=script", *words, timeout_s=None)
    try:
        return once()
    except Refused:
        return polling.retried(once, RETRY_S, 2)


def bricks(volume: str) -> list[str]:
    """Each as ``ADDRESS:PATH``."""
    return re.findall(r"^Brick\d+: (\S+)", gluster("volume", "info", volume), re.MULTILINE)


def address(brick: str) -> str:
    return brick.partition(":")[0]


def add(volume: str, desired: list[str]) -> None:
    """``force`` allows a brick on the root file system."""
    present = bricks(volume)
    if others := [brick for brick in present if address(brick) not in map(address, desired)]:
        sys.exit(f"the volume has the brick {others[0]}, which is not on one of the first three controllers: "
                 "restore their order and addresses in the cluster file")
    if missing := [brick for brick in desired if address(brick) not in map(address, present)]:
        gluster("volume", "add-brick", volume, "replica", str(len(desired)), *missing, "force")


def keep(volume: str, addresses: list[str]) -> None:
    """``force`` is the only way for a replica, which has no data to migrate, and for a peer that is down."""
    present = bricks(volume)
    if others := [brick for brick in present if address(brick) not in addresses]:
        left = len(present) - len(others)
        gluster("volume", "remove-brick", volume, "replica", str(left), *others, "force")
    for peer in re.findall(r"^Hostname: (\S+)", gluster("peer", "status"), re.MULTILINE):
        with suppress(socket.gaierror):   # glusterd knows a peer by name if its address has one
            if socket.gethostbyname(peer) not in addresses:
                gluster("peer", "detach", peer, "force")


if __name__ == "__main__":
    with reported():
        {"add": add, "keep": keep}[sys.argv[2]](sys.argv[1], sys.argv[3:])
