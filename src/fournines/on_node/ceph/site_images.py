"""The mirroring of RBD images between two sites, with snapshots. rbd-mirror at the standby moves the data."""

from __future__ import annotations

import errno
import json
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import UTC, datetime
from typing import Any, NamedTuple, TypeVar

from fournines.on_node.ceph.site_record import library

Result = TypeVar("Result")
THREADS = 16
UPLOADED = "snap"   # Glance takes this snapshot once an image has its data, and never writes again


class Name(NamedTuple):
    """An image."""

    pool: str
    image: str

    def __str__(self) -> str:
        return f"{self.pool}/{self.image}"


def names(ceph: Any, pools: Sequence[str]) -> list[Name]:
    """In the order of the pools."""
    found = []
    for pool in pools:
        with ceph.open_ioctx(pool) as ioctx:
            found += [Name(pool, image) for image in library("rbd").RBD().list(ioctx)]
    return found


@contextmanager
def opened(ceph: Any, name: Name, *, to_change: bool = False) -> Iterator[Any]:
    """An image that is open to be changed has a watcher, which keeps its owner from deleting it."""
    with ceph.open_ioctx(name.pool) as ioctx, \
            library("rbd").Image(ioctx, name.image, read_only=not to_change) as image:
        yield image


def for_each(images: Sequence[Name],
             action: Callable[[Name], Result]) -> tuple[dict[Name, Result], dict[Name, str]]:
    """The results, and the errors. An image that has been deleted meanwhile is in neither."""
    rbd = library("rbd")
    with ThreadPoolExecutor(THREADS) as pool:
        futures = {name: pool.submit(action, name) for name in images}
    results, errors = {}, {}
    for name, future in futures.items():
        try:
            results[name] = future.result()
        except rbd.ImageNotFound:
            continue
        except rbd.Error as error:
            errors[name] = str(error)
    return results, errors


def with_parents_first(images: Sequence[Name],
                       action: Callable[[Name], Result]) -> tuple[dict[Name, Result], dict[Name, str]]:
    """Like ``for_each``, for an action that fails on an image until it has succeeded on a related one."""
    results, errors = for_each(images, action)
    while errors:
        more, errors = for_each(list(errors), action)
        if not more:
            break
        results |= more
    return results, errors


def is_mirrored(image: Any) -> bool:
    return bool(image.mirror_image_get_info()["state"] == library("rbd").RBD_MIRROR_IMAGE_ENABLED)


def is_primary(image: Any) -> bool:
    return bool(image.mirror_image_get_info()["primary"])


def global_id(image: Any) -> str:
    """The same at both sites. Empty unless it is mirrored."""
    return str(image.mirror_image_get_info()["global_id"])


def ensure_flat(ceph: Any, name: Name) -> bool:
    """Whether it has no parent. Otherwise any copy is given up, and Ceph's manager is asked to flatten it.

    rbd-mirror corrupts a clone: of an object that is first written after a mirror snapshot, the copy lacks
    the parent's data. See https://tracker.ceph.com/issues/61891."""
    with opened(ceph, name) as image:
        if not image.overlap():
            return True
        has_copy = is_mirrored(image)
    if has_copy:
        with opened(ceph, name, to_change=True) as image:
            image.mirror_image_disable(False)
    request = {"prefix": "rbd task add flatten", "image_spec": str(name)}
    status, _, reason = ceph.mgr_command(json.dumps(request), b"")
    if status not in (0, -errno.ENOENT):   # the image or its parent has just gone
        raise library("rbd").Error(f"cannot flatten it: {reason}")
    return False


def enable(image: Any) -> None:
    """Only once ``ensure_flat`` is true. It takes the first mirror snapshot."""
    image.mirror_image_enable(library("rbd").RBD_MIRROR_IMAGE_MODE_SNAPSHOT)


def mirror_snapshots(image: Any) -> list[dict[str, Any]]:
    """Oldest first, each with its ``id``."""
    snapshots = sorted(image.list_snaps(), key=lambda each: each["id"])
    return [{**each["mirror"], "id": each["id"]} for each in snapshots if each.get("mirror")]


def newest_copy(standby: Any, name: Name, wanted_id: str) -> dict[str, Any] | None:
    """The last mirror snapshot that has arrived whole. None if there is none of that very image."""
    rbd = library("rbd")
    copied = (rbd.RBD_SNAP_MIRROR_STATE_NON_PRIMARY, rbd.RBD_SNAP_MIRROR_STATE_NON_PRIMARY_DEMOTED)
    try:
        with opened(standby, name) as image:
            if global_id(image) != wanted_id:
                return None
            whole = [each for each in mirror_snapshots(image) if each["complete"] and each["state"] in copied]
    except rbd.ImageNotFound:
        return None
    return whole[-1] if whole else None


def seconds(naive: datetime) -> float:
    """librbd's times are in UTC."""
    return naive.replace(tzinfo=UTC).timestamp()
