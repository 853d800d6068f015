#!/usr/bin/python3
"""Ends once this controller may serve, and fails if the other site has taken over. Its services wait for it.

    site_gate.py ADDRESS:PORT...

The arguments are a port of each controller that is open only behind this gate. If one is, the site has not
been off as a whole, and so cannot have been replaced. Otherwise the standby must say that it has not been.
"""

from __future__ import annotations

import socket
import sys
import time
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from fournines.on_node.ceph import site_record
from fournines.on_node.ceph.site_record import HAS_STANDBY, POOL, SUPERSEDED, Record, Settings, connected
from fournines.on_node.lib.errors import Refused, reported

CONNECT_S, PAUSE_S = 0.5, 2.0


def is_open(peer: str) -> bool:
    address, _, port = peer.partition(":")
    try:
        socket.create_connection((address, int(port)), CONNECT_S).close()
    except OSError:
        return False
    return True


def valid_record(settings: Settings, own: Record, peers: Sequence[str]) -> Record:
    """Raises Refused while that is unknown."""
    if own.primary != settings.own or any(map(is_open, peers)):
        return own
    try:
        with connected(settings.other) as other:
            theirs = site_record.in_ceph(other)
    except Refused:
        with connected() as ceph:
            if site_record.get(ceph, HAS_STANDBY):
                raise
        return own
    if theirs is None or theirs.serial <= own.serial or theirs.primary == settings.own:
        return own
    superseded = replace(theirs, phase=SUPERSEDED)
    site_record.keep(superseded)
    return superseded


def main(peers: Sequence[str]) -> None:
    own = site_record.on_this_node()
    if own is None or not Path(site_record.SETTINGS).exists():
        return
    settings, said = Settings.load(), ""
    while True:
        try:
            valid = valid_record(settings, own, peers)
            break
        except Refused as doubt:
            if str(doubt) != said:
                said = str(doubt)
                print(f"waiting, because the {settings.other} site may have been promoted: {said}. If it "
                      f"surely has not, run: rados -p {POOL} rm {HAS_STANDBY}", flush=True)
        time.sleep(PAUSE_S)
    if valid.primary != settings.own:
        raise Refused(f"the {valid.primary} site is the primary: run fournines site demote {settings.own}")


if __name__ == "__main__":
    with reported():
        main(sys.argv[1:])
