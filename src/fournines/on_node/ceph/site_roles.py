#!/usr/bin/python3
"""Gives this site's Ceph its role. It runs on a monitor's node, and every command may be repeated.

    site_roles.py is-paired      exit with 0 if the next has been done
    site_roles.py pair PRIMARY   mirror the pools with the other site, and write the first record
    site_roles.py unpair         undo that, and the mirroring of every image
    site_roles.py record         write the record on standard input to Ceph
    site_roles.py hand-over      demote every image, and wait until the standby has all its writes
    site_roles.py promote        make every image writable that has arrived whole
    site_roles.py follow         as a former primary: have the images copied again from the new one
    site_roles.py forget-copy    remove what was kept for, or about, the former standby
    site_roles.py list           print each image's size and snapshots, as JSON
"""

from __future__ import annotations

import json
import re
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import asdict
from functools import partial
from typing import Any

from fournines.on_node.ceph import site_images, site_record
from fournines.on_node.ceph.site_images import Name, for_each, opened
from fournines.on_node.ceph.site_record import POOL, PRIMARY, USER, Record, Settings, connected, library
from fournines.on_node.lib import commands
from fournines.on_node.lib.errors import Refused, reported

POLL_S = 2.0
TRASH_S = 7 * 86400   # only `rbd trash purge` heeds it


def _has_peer(ioctx: Any, settings: Settings) -> bool:
    """The other site's rbd-mirror adds itself, but for one direction only."""
    rbd = library("rbd")
    return any((peer["site_name"], peer["direction"]) == (settings.other, rbd.RBD_MIRROR_PEER_DIRECTION_RX_TX)
               for peer in rbd.RBD().mirror_peer_list(ioctx))


def _remove_peers(ioctx: Any) -> None:
    api = library("rbd").RBD()
    for peer in list(api.mirror_peer_list(ioctx)):
        api.mirror_peer_remove(ioctx, peer["uuid"])


def is_paired(ceph: Any, settings: Settings) -> bool:
    for pool in settings.pools:
        if not ceph.pool_exists(pool):
            return False
        with ceph.open_ioctx(pool) as ioctx:
            if not _has_peer(ioctx, settings):
                return False
    return site_record.in_ceph(ceph) is not None


def pair(ceph: Any, settings: Settings, primary: str) -> None:
    """rbd-mirror finds a peer's addresses and key through /etc/ceph/SITE.conf."""
    rbd = library("rbd")
    rbd.RBD().mirror_site_name_set(ceph, settings.own)
    for pool in settings.pools:
        with ceph.open_ioctx(pool) as ioctx:
            rbd.RBD().mirror_mode_set(ioctx, rbd.RBD_MIRROR_MODE_IMAGE)
            if not _has_peer(ioctx, settings):
                _remove_peers(ioctx)
                rbd.RBD().mirror_peer_add(ioctx, settings.other, f"client.{USER}")
    if site_record.in_ceph(ceph) is None:
        site_record.put(ceph, PRIMARY, asdict(site_record.on_this_node() or Record(primary)))


def _on_all(images: Sequence[Name], action: Callable[[Name], object]) -> None:
    _, errors = site_images.with_parents_first(images, action)
    if errors:
        raise Refused("; ".join(f"{name}: {reason}" for name, reason in list(errors.items())[:5]))


def unpair(ceph: Any, settings: Settings) -> None:
    def disable(name: Name) -> None:
        with opened(ceph, name, to_change=True) as image:
            image.mirror_image_disable(False)

    _on_all(site_images.names(ceph, settings.pools), disable)
    for pool in settings.pools:
        with ceph.open_ioctx(pool) as ioctx:
            _remove_peers(ioctx)
    forget_copy(ceph, PRIMARY)


def forget_copy(ceph: Any, *further: str) -> None:
    with ceph.open_ioctx(POOL) as pool:
        for name in [each.key for each in pool.list_objects()]:
            if name.startswith("archive.") or name in (*site_record.PARTS, site_record.HAS_STANDBY, *further):
                pool.remove_object(name)


def hand_over(ceph: Any, settings: Settings) -> None:
    """The last mirror snapshot is that of the demotion, after which nothing can write."""
    def enable(name: Name) -> None:
        with opened(ceph, name, to_change=True) as image:
            if not site_images.is_mirrored(image):
                site_images.enable(image)

    def demote(name: Name) -> None:
        with opened(ceph, name, to_change=True) as image:
            if site_images.is_primary(image):
                image.mirror_image_demote()

    def has_arrived(standby: Any, name: Name) -> bool:
        with opened(ceph, name) as image:
            copy = site_images.newest_copy(standby, name, site_images.global_id(image))
            last = site_images.mirror_snapshots(image)[-1]
        return copy is not None and copy["primary_snap_id"] == last["id"]

    def wait(images: list[Name], holds: Callable[[Name], bool]) -> None:
        while images:
            found, errors = for_each(images, holds)
            if images := [*errors, *(name for name in found if not found[name])]:
                time.sleep(POLL_S)

    every = site_images.names(ceph, settings.pools)
    with connected(settings.other) as standby:
        wait(every, partial(site_images.ensure_flat, ceph))
        _on_all(every, enable)
        wait(every, partial(has_arrived, standby))   # rbd-mirror begins no copy of an image that is demoted
        _on_all(every, demote)
        wait(every, partial(has_arrived, standby))


def _discard(ceph: Any, name: Name) -> None:
    """Into the trash, where the operator can still find it."""
    with opened(ceph, name, to_change=True) as image:
        image.mirror_image_disable(True)
    with ceph.open_ioctx(name.pool) as ioctx:
        library("rbd").RBD().trash_move(ioctx, name.image, TRASH_S)


def _blocklist_mirror_daemons(ceph: Any, settings: Settings) -> None:
    """They are killed if their peer is lost. Each promotion would wait a minute for their watches to end."""
    for pool in settings.pools:
        watchers = commands.run("rados", "--pool", pool, "listwatchers", "rbd_mirroring", check=False)
        for address in set(re.findall(r"watcher=(\S+/[1-9]\d*) ", watchers)):
            request = {"prefix": "osd blocklist", "blocklistop": "add", "addr": address}
            ceph.mon_command(json.dumps(request), b"")
    ceph.wait_for_latest_osdmap()


def promote(ceph: Any, settings: Settings) -> None:
    """Ceph rolls an image back to its last whole snapshot. One without any is of no use."""
    def one(name: Name) -> None:
        with opened(ceph, name, to_change=True) as image:
            if any(each["complete"] for each in site_images.mirror_snapshots(image)):
                if not site_images.is_primary(image):
                    image.mirror_image_promote(True)
                return
        _discard(ceph, name)

    _blocklist_mirror_daemons(ceph, settings)
    _on_all(site_images.names(ceph, settings.pools), one)


def follow(ceph: Any, settings: Settings) -> None:
    """After a forced promotion the histories differ, and Ceph can only copy an image whole again."""
    record = site_record.in_ceph(ceph)
    if record is None or record.primary == settings.own:
        raise Refused("this site is the primary")

    def one(primary: Any, name: Name) -> None:
        try:
            with opened(primary, name) as image:
                theirs = site_images.global_id(image)
        except library("rbd").ImageNotFound:
            theirs = ""
        with opened(ceph, name, to_change=True) as image:
            if theirs and site_images.global_id(image) == theirs:
                if site_images.is_primary(image):
                    image.mirror_image_demote()
                if not record.is_planned:
                    image.mirror_image_resync()
                return
        _discard(ceph, name)

    with connected(settings.other) as primary:
        _on_all(site_images.names(ceph, settings.pools), partial(one, primary))


def listing(ceph: Any, settings: Settings) -> dict[str, object]:
    def one(name: Name) -> dict[str, object]:
        with opened(ceph, name) as image:
            return {"bytes": image.size(),
                    "snapshots": [each["name"] for each in image.list_snaps() if "mirror" not in each]}

    found, errors = for_each(site_images.names(ceph, settings.pools), one)
    if errors:
        raise Refused(f"cannot read {', '.join(map(str, errors))}")
    return {str(name): facts for name, facts in found.items()}


def main(command: str, *arguments: str) -> None:
    settings = Settings.load()
    with connected(user="admin") as ceph:
        by_name: dict[str, Callable[[], object]] = {
            "is-paired": lambda: sys.exit(not is_paired(ceph, settings)),
            "pair": lambda: pair(ceph, settings, *arguments),
            "unpair": lambda: unpair(ceph, settings),
            "record": lambda: site_record.put(ceph, PRIMARY, json.load(sys.stdin)),
            "hand-over": lambda: hand_over(ceph, settings),
            "promote": lambda: promote(ceph, settings),
            "follow": lambda: follow(ceph, settings),
            "forget-copy": lambda: forget_copy(ceph),
            "list": lambda: print(json.dumps(listing(ceph, settings)))}
        by_name[command]()


if __name__ == "__main__":
    with reported():
        main(*sys.argv[1:])
