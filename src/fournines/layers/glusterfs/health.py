"""Probes and invariants for the GlusterFS volume."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant, Members
from fournines.blueprint.preconditions import first_entry
from fournines.blueprint.predicate import All, Fact, OnEvery, Test
from fournines.blueprint.requests import NODE_PYTHON, JsonValue, ReadFile, Run, UnixAsk
from fournines.blueprint.snapshot import Probe, Snapshot, Unreadable
from fournines.blueprint.steps import Meter, Remaining
from fournines.blueprint.unit_active import active
from fournines.layers.glusterfs import artifacts, glusterd_rpc
from fournines.layers.glusterfs.artifacts import MOUNT, SCRIPT, WATCHDOG_UNIT

VOLUME, DAEMON, WATCHDOG = "images.volume", "images.daemon", "images.watchdog"
LOCAL_FILES, BRICK_FILES = "images.local files", "images.brick files"
BRICKS = "images.bricks"
_DEFINITION = f"/var/lib/glusterd/vols/{artifacts.VOLUME}/info"


@dataclass(frozen=True, slots=True)
class Volume:
    """The volume as one node sees it."""

    created: bool
    started: bool
    peers: int
    """The other members of the pool."""
    mounted: bool
    copies: int
    """The bricks that its mount is connected to."""
    pending: int
    """Files on its own brick that need healing."""
    options: Mapping[str, str] = field(default_factory=dict)
    """Volume options, with ``/`` for ``.`` in their names."""


def as_key(option: str) -> str:
    """An option's name with slashes, because a dot separates the parts of a fact's path."""
    return option.replace(".", "/")


@replies.json_text("unexpected output of images_volume.py")
def parse_volume(said: Any) -> Volume:
    """From ``images_volume.py facts``."""
    options = {as_key(name): str(value) for name, value in said["options"].items()}
    return Volume(bool(said["created"]), bool(said["started"]), int(said["peers"]), bool(said["mounted"]),
                  int(said["copies"]), int(said["pending"]), options)


@replies.file
def parse_bricks(definition: bytes | None) -> tuple[str, ...]:
    """The address of each brick, from glusterd's definition of the volume. Empty if it has none."""
    return tuple(re.findall(r"^brick-\d+=([^:]+):", (definition or b"").decode(), re.MULTILINE))


def parse_daemon(reply: JsonValue) -> bool:
    """Whether glusterd responded."""
    if not glusterd_rpc.is_answer(UnixAsk.answer(reply)):
        raise Unreadable("not a reply from glusterd")
    return True


def options_as(desired: Mapping[str, str]) -> All:
    """The volume has these options."""
    return All(tuple(Fact(VOLUME, f"options.{as_key(name)}", Test.EQ, value)
                     for name, value in desired.items()))


def all_copies(count: int) -> All:
    """Mounted, connected to every brick, and nothing to heal, so any other node may be lost."""
    return All((Fact(VOLUME, "mounted"), Fact(VOLUME, "copies", Test.EQ, count),
                Fact(VOLUME, "pending", Test.EQ, 0)))


def usable(count: int) -> All:
    """Mounted, and connected to enough bricks to write."""
    return All((Fact(VOLUME, "mounted"), Fact(VOLUME, "copies", Test.GE, count // 2 + 1)))


def probes(nodes: tuple[str, ...], keepers: tuple[str, ...]) -> tuple[Probe, ...]:
    """The probes for every controller. ``keepers`` have a brick. The timeout is short, because a mount
    without bricks hangs."""
    return (
        _volume_probe(nodes),
        Probe(DAEMON, dict.fromkeys(nodes, glusterd_rpc.asked()), parse_daemon),
        Probe(BRICKS, dict.fromkeys(keepers, ReadFile(_DEFINITION)), parse_bricks),
        active(WATCHDOG, WATCHDOG_UNIT, keepers),
        first_entry(LOCAL_FILES, nodes, MOUNT, unless_mounted="fuse.glusterfs", matching=("-type", "f")),
    )


def _healing(keepers: tuple[str, ...]) -> Meter:
    """Each brick lists the files that it has yet to heal on the others."""
    def read(snapshot: Snapshot, node: str) -> Remaining | None:
        counts = [each.pending for each in snapshot.known(VOLUME).values() if isinstance(each, Volume)]
        return Remaining(max(counts), f"files left to heal: {max(counts):,}") if counts else None

    return Meter(_volume_probe(keepers), read)


def _volume_probe(nodes: tuple[str, ...]) -> Probe:
    return Probe(VOLUME, dict.fromkeys(nodes, Run((*NODE_PYTHON, SCRIPT, "facts"), timeout_s=5)),
                 parse_volume)


def invariants(nodes: tuple[str, ...], keepers: tuple[str, ...]) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    copies = len(keepers)
    remedy = "see `gluster volume status images` and `journalctl -u glusterd -u fournines-images` there"
    return (
        Invariant(f"every node has the images mounted at {MOUNT}",
                  OnEvery(nodes, Fact(VOLUME, "mounted")), remedy),
        Invariant(f"every node is connected to all {copies} bricks of the images",
                  OnEvery(nodes, Fact(VOLUME, "copies", Test.EQ, copies)), remedy),
        Invariant("no image needs healing", OnEvery(nodes, Fact(VOLUME, "pending", Test.EQ, 0)),
                  "self-heal runs by itself; see `gluster volume heal images info`",
                  meter=_healing(keepers)),
        Invariant("the brick watchdog runs beside every brick", OnEvery(keepers, Fact(WATCHDOG)),
                  f"see journalctl -u {WATCHDOG_UNIT} on that node; then: fournines apply"),
    )


def membership(nodes: tuple[str, ...], copies: int) -> Members:
    """Without a majority of the bricks, images are read-only."""
    return Members("images", usable(copies), nodes, copies // 2 + 1)
