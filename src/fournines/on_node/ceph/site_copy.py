#!/usr/bin/python3
"""Keeps the standby site's copy up to date. A timer runs it on every controller, and one does the work.

    site_copy.py disks           mirror every image, take a mirror snapshot of it, and see what has arrived
    site_copy.py control-plane   take a backup, and store it in the standby's Ceph
    site_copy.py PART --now      the same, even if it has just been done
    site_copy.py report          print what the last runs have found, as JSON
    site_copy.py adopt           give this node its site's record of the primary
    site_copy.py fetch           at the standby: write the newest backup to standard output
"""

from __future__ import annotations

import json
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from fournines.on_node.ceph import site_images, site_record
from fournines.on_node.ceph.site_images import Name, opened
from fournines.on_node.ceph.site_record import CONTROL_PLANE, DISKS, POOL, Settings, connected, library
from fournines.on_node.lib import commands, files, polling
from fournines.on_node.lib.errors import Refused, reported

BACKUP = ("/usr/lib/fournines/scheduled_backup.py", "/etc/fournines/backup.json")
METRICS = "/var/lib/prometheus/node-exporter/fournines-standby-{part}.prom"
"""In the directory of Debian's textfile collector."""
RUNS_PER_LAG = 2
LEASE_S, MAY_RENEW = 15, 1
POLL_S, PIECE_BYTES = 2.0, 16 << 20


class Wanted(NamedTuple):
    """The mirror snapshot that has an image's present content."""

    global_id: str
    snapshot: int


STILL_A_CLONE = Wanted("none", 0)


def take_snapshot(ceph: Any, settings: Settings, name: Name) -> Wanted | None:
    """None for an image that is still being uploaded."""
    if not site_images.ensure_flat(ceph, name):
        return STILL_A_CLONE
    if name.pool == settings.pools[0]:
        with opened(ceph, name) as image:
            uploaded = [each["id"] for each in image.list_snaps() if each["name"] == site_images.UPLOADED]
            if not uploaded:
                return None
            if later := [each for each in site_images.mirror_snapshots(image) if each["id"] > uploaded[0]]:
                return Wanted(site_images.global_id(image), later[-1]["id"])
    with opened(ceph, name, to_change=True) as image:
        if site_images.is_mirrored(image):
            # Otherwise it waits for every watcher, and the standby is one.
            image.mirror_image_create_snapshot(library("rbd").RBD_SNAP_CREATE_SKIP_QUIESCE)
        else:
            site_images.enable(image)
        return Wanted(site_images.global_id(image), site_images.mirror_snapshots(image)[-1]["id"])


def copied_at(ceph: Any, standby: Any, wanted: dict[Name, Wanted], began_s: float,
              name: Name) -> tuple[float, bool]:
    """Since when the standby lacks the image's writes, and whether it has any copy."""
    copy = site_images.newest_copy(standby, name, wanted[name].global_id)
    if copy and copy["primary_snap_id"] >= wanted[name].snapshot:
        return began_s, True
    with opened(ceph, name) as image:
        if copy and any(each["id"] == copy["primary_snap_id"] for each in image.list_snaps()):
            return site_images.seconds(image.get_snap_timestamp(copy["primary_snap_id"])), True
        return site_images.seconds(image.create_timestamp()), False


def copy_disks(ceph: Any, standby: Any, settings: Settings, began_s: float) -> dict[str, Any]:
    """An image without a copy counts for the lag while it is new, and as not covered after that."""
    taken, errors = site_images.with_parents_first(site_images.names(ceph, settings.pools),
                                                   partial(take_snapshot, ceph, settings))
    wanted = {name: each for name, each in taken.items() if each is not None}
    pending, behind, unread = list(wanted), {}, dict[Name, str]()
    for _ in polling.attempts(began_s + 0.8 * settings.max_lag_s / RUNS_PER_LAG - time.time(), POLL_S):
        found, unread = site_images.for_each(pending, partial(copied_at, ceph, standby, wanted, began_s))
        behind = {name: each for name, each in found.items() if each != (began_s, True)}
        if not (pending := [*behind, *unread]):
            break
    errors |= unread
    for name, (since_s, has_copy) in behind.items():
        if not has_copy and since_s < began_s - settings.max_lag_s:
            errors[name] = "its first copy has not arrived"
    copied_s = min((since_s for name, (since_s, _) in behind.items() if name not in errors), default=began_s)
    return {"copied_s": min(copied_s, began_s),
            "not_covered": {str(name): reason for name, reason in sorted(errors.items())}}


def copy_control_plane(standby: Any, began_s: float) -> dict[str, Any]:
    """Through a file, so that a slow standby keeps no transaction open in the database."""
    pieces: list[str] = []
    with tempfile.TemporaryDirectory() as directory, standby.open_ioctx(POOL) as pool:
        path = Path(directory, "archive")
        commands.run(sys.executable, "-IS", *BACKUP, path, timeout_s=None)
        with path.open("rb") as archive:
            while piece := archive.read(PIECE_BYTES):
                pieces.append(f"archive.{began_s:.3f}.{len(pieces)}")
                pool.write_full(pieces[-1], piece)
    return {"copied_s": began_s, "pieces": pieces}


def remove_pieces(standby: Any, kept: list[str]) -> None:
    """Also those of interrupted runs."""
    with standby.open_ioctx(POOL) as pool:
        for name in [each.key for each in pool.list_objects()]:
            if name.startswith("archive.") and name not in kept:
                pool.remove_object(name)


@contextmanager
def lease(ceph: Any, part: str) -> Iterator[bool]:
    """Whether no other controller is at work. The lease of one that fails expires."""
    rados, done = library("rados"), threading.Event()
    with ceph.open_ioctx(POOL) as pool:
        take = partial(pool.lock_exclusive, f"{part}.lease", "lease", "", duration=LEASE_S, flags=MAY_RENEW)

        def renew() -> None:
            while not done.wait(LEASE_S / 3):
                with suppress(rados.Error):
                    take()

        try:
            take()
        except rados.ObjectBusy:
            yield False
            return
        renewing = threading.Thread(target=renew)
        renewing.start()
        try:
            yield True
        finally:
            done.set()
            renewing.join()
            with suppress(rados.Error):
                pool.unlock(f"{part}.lease", "lease", "")


def refuse_unless_standby(standby: Any, settings: Settings) -> None:
    """A former primary must overwrite nothing."""
    ours, theirs = site_record.on_this_node(), site_record.in_ceph(standby)
    if ours is None or theirs is None or theirs != ours or ours.primary != settings.own:
        raise Refused(f"the {settings.other} site is not this one's standby")


def copy(part: str, *, now: bool) -> None:
    """The report goes to both sites, because either may be the only one left."""
    settings = Settings.load()
    with connected() as ceph, lease(ceph, part) as is_ours:
        if now and not is_ours:
            raise Refused("another controller is still copying: try again")
        began_s, last = time.time(), site_record.get(ceph, part) or {"began_s": 0}
        is_fresh = 0 <= began_s - last["began_s"] < 0.9 * settings.max_lag_s / RUNS_PER_LAG
        if not is_ours or (is_fresh and not now):
            return
        with connected(settings.other) as standby:
            refuse_unless_standby(standby, settings)
            site_record.put(ceph, site_record.HAS_STANDBY, True)
            report = copy_disks(ceph, standby, settings, began_s) if part == DISKS else \
                copy_control_plane(standby, began_s)
            refuse_unless_standby(standby, settings)
            for site in (standby, ceph):
                site_record.put(site, part, {**report, "began_s": began_s})
            if part == CONTROL_PLANE:
                remove_pieces(standby, report["pieces"] + last.get("pieces", []))


def metrics(part: str, report: dict[str, Any] | None, max_lag_s: float) -> str:
    """A time and not an age, so that a copy that no longer runs lags too."""
    found = {"copied_timestamp_seconds": report["copied_s"] if report else 0, "max_lag_seconds": max_lag_s,
             "missing_disks": len((report or {}).get("not_covered", ()))}
    return "".join(f'standby_copy_{name}{{part="{part}"}} {value}\n' for name, value in found.items())


def publish(part: str) -> None:
    """For the node exporter, if there is one."""
    path = Path(METRICS.format(part=part))
    if path.parent.is_dir():
        with connected() as ceph:
            report = site_record.get(ceph, part)
        files.write(path, metrics(part, report, Settings.load().max_lag_s), sync=False)


def fetch() -> None:
    with connected() as ceph, ceph.open_ioctx(POOL) as pool:
        if not (report := site_record.get(ceph, CONTROL_PLANE)):
            raise Refused("this site has no copy of the control plane")
        for name in report["pieces"]:
            sys.stdout.buffer.write(pool.read(name, PIECE_BYTES))


def main(command: str, *options: str) -> None:
    if command == "fetch":
        fetch()
    elif command == "adopt":
        with connected() as ceph:
            site_record.keep(site_record.Record(**site_record.get(ceph, site_record.PRIMARY)))
    elif command == "report":
        with connected() as ceph:
            parts = {part: site_record.get(ceph, part) for part in site_record.PARTS}
        print(json.dumps({"now_s": time.time(), **parts}))
    else:
        try:
            copy(command, now="--now" in options)
        finally:
            publish(command)


if __name__ == "__main__":
    with reported():
        main(*sys.argv[1:])
