"""Checks that the largest image that Glance accepts cannot fill the database's file system.

Glance stages an imported image on the controller's disk, wherever it stores images.
"""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Fact, OnEvery, Test
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.findings import Severity
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings
from fournines.layers.openstack.services import glance

ROOM = "api.largest safe image in GiB"
DATABASE = "/var/lib/mysql"
RESERVE_GIB = 1
# For each directory that exists: its device, its free blocks and their size.
_SPACE = ('for directory; do [ -d "$directory" ] || continue; '
          'echo "$(stat -L -c %d "$directory") $(stat -f -c "%a %S" "$directory")"; done')


def request(*directories: str) -> Run:
    """For ``parse_room``: the space of the database and of these directories."""
    return Run(("sh", "-c", _SPACE, "sh", DATABASE, *directories), timeout_s=10)


def probes(site: Site) -> Iterator[Probe]:
    """None unless ``max_image_gib`` is set."""
    spec = settings.spec_of(site.cluster)
    if spec.max_image_gib:
        staging = () if spec.scratch else (glance.STAGING,)
        yield Probe(ROOM, dict.fromkeys(site.controllers, request(*staging, *_local_store(site))), parse_room)


def invariants(site: Site) -> Iterator[Invariant]:
    """A warning, because the cluster works until such an image is uploaded."""
    if limit := settings.spec_of(site.cluster).max_image_gib:
        yield Invariant(
            f"an image of {limit} GiB cannot fill the database's file system",
            OnEvery(site.controllers, Fact(ROOM, "", Test.GE, limit)),
            f"lower max_image_gib of layer api, free some space, or give {DATABASE} a file system of its own",
            Severity.WARNING)


@replies.text
def parse_room(printed: str) -> int:
    """The largest image that leaves the reserve free. An import has a copy in each directory for a while."""
    with replies.or_unreadable("not the output of stat"):
        rows = [tuple(map(int, line.split())) for line in printed.splitlines()]
        (device, blocks, block_bytes), *others = rows
    copies = sum(each[:1] == (device,) for each in others)
    return max((blocks * block_bytes >> 30) - RESERVE_GIB, 0) // copies if copies else settings.MOST_IMAGE_GIB


def _local_store(site: Site) -> tuple[str, ...]:
    if "ceph" in site.cluster.layers:
        return ()
    return (site.cluster.specs.images.brick or glance.IMAGES,)
