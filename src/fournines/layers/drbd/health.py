"""Probes and predicates for the DRBD replicas."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.boot_disabled import BootDisabled
from fournines.blueprint.contribution import Members, Singleton
from fournines.blueprint.predicate import All, Either, Fact, Not, OnAny, Predicate, Surely, Test
from fournines.blueprint.requests import NODE_PYTHON, JsonValue, Run
from fournines.blueprint.resources import Runs
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Meter
from fournines.blueprint.volumes import DEVICES as DEVICES
from fournines.blueprint.volumes import MirroredVolume
from fournines.layers.drbd.artifacts import SCRIPT, UNIT

BOOT = "storage.boot"
METADATA, BLANK, DISKLESS = "DRBD metadata", "blank", "Diskless"
TALKING = ("Connected", "SyncSource", "SyncTarget", "VerifyS", "VerifyT", "PausedSyncS", "PausedSyncT",
           "WFBitMapS", "WFBitMapT", "WFSyncUUID", "StartingSyncS", "StartingSyncT", "Ahead", "Behind")


@dataclass(frozen=True, slots=True)
class Device:
    """One replica of a volume. Connection, roles and disk states are in DRBD's terms."""

    holds: str
    """The disk's content: ``blank``, ``DRBD metadata`` or other data."""
    used: bool
    """Whether its metadata were ever in use."""
    filesystem: str
    connection: str
    """Empty if the device is not up."""
    role: str
    peer_role: str
    disk: str
    peer_disk: str
    current: str
    """The generation identifier of its data."""
    base: str
    """The generation that the peer is known to have."""
    history: tuple[str, ...]
    """Older generations."""
    out_of_sync_kib: int = 0
    """What the peer is known to lack."""
    zeroed: str = ""
    """For new metadata, ``yes`` if the disk held only zeros, else ``no``. Empty otherwise."""
    settings: Mapping[str, str] = field(default_factory=dict)
    """The running settings by keyword. Empty if the device is not up."""
    data: str = ""
    """What a never-used disk holds besides metadata. Empty if it is blank."""
    capacity_bytes: int = 0
    """The room on a never-used disk beside the metadata."""
    filesystem_bytes: int = 0
    """The size of the file system on a never-used disk."""


@replies.json_text("unexpected output of drbd_device.py")
def parse_devices(devices: Any) -> dict[str, Device]:
    """From ``drbd_device.py facts``."""
    return {name: _device(said) for name, said in devices.items()}


def _device(said: dict[str, Any]) -> Device:
    texts = {name: str(said[name]) for name in ("holds", "filesystem", "connection", "role", "peer_role",
                                                "disk", "peer_disk")}
    found, settings = said["generations"], said.get("settings", {})   # missing in earlier versions
    current, base, *history = [*map(str, found), "", ""] if isinstance(found, list) else ["", ""]
    return Device(used=bool(said["used"]), current=current, base=base,
                  out_of_sync_kib=int(str(said["out_of_sync"])), zeroed=str(said.get("zeroed", "no")),
                  settings={keyword: str(value) for keyword, value in settings.items()},
                  data=str(said.get("data", "" if said["used"] else "unknown contents")),
                  capacity_bytes=int(str(said.get("capacity_bytes", 0))),
                  filesystem_bytes=int(str(said.get("filesystem_bytes", 0))),
                  history=tuple(each for each in history if each), **texts)


def left(nodes: tuple[str, ...]) -> BootDisabled:
    """DRBD's own unit."""
    return BootDisabled(BOOT, (UNIT,), nodes)


def probes(nodes: tuple[str, ...]) -> tuple[Probe, ...]:
    """The probes for both nodes."""
    return (Probe(DEVICES, dict.fromkeys(nodes, Run((*NODE_PYTHON, SCRIPT, "facts"), timeout_s=30)),
                  parse_devices),
            left(nodes).asked())


def resync(nodes: tuple[str, ...]) -> Meter:
    """Of all volumes together, because they share the network and one may wait for another."""
    def mib_left(reply: JsonValue) -> int:
        return sum(each.out_of_sync_kib for each in parse_devices(reply).values()) >> 10

    return Meter.counting(Probe("storage.out of sync", probes(nodes)[0].requests, mib_left), "MiB")


def fact(volume: MirroredVolume, field: str, test: Test = Test.EQ, desired: object = True) -> Fact:
    """A fact about the node's replica."""
    return Fact(DEVICES, f"{volume.name}.{field}", test, desired)


def talking(volume: MirroredVolume) -> Predicate:
    """The node's replica is connected to its peer."""
    return fact(volume, "connection", Test.IN, TALKING)


def effective(volume: MirroredVolume, settings: Mapping[str, str]) -> Predicate:
    """The running volume has these settings. One that is down reads them when it comes up. A diskless one is
    skipped, because adjusting it would attach the failed disk."""
    desired = (fact(volume, f"settings.{keyword}", Test.EQ, value) for keyword, value in settings.items())
    return Either((fact(volume, "connection", Test.EQ, ""), fact(volume, "disk", Test.EQ, DISKLESS),
                   All((fact(volume, "settings", Test.NE, {}), *desired))))


def used(volume: MirroredVolume, nodes: tuple[str, ...]) -> Predicate:
    """Some replica has, or may have, existing data, so nothing may be created."""
    return OnAny(nodes, fact(volume, "used"))


def up_to_date(volume: MirroredVolume) -> Predicate:
    """This node sees both replicas UpToDate, so it could lose its peer."""
    return All((fact(volume, "connection", Test.EQ, "Connected"), fact(volume, "disk", Test.EQ, "UpToDate"),
                fact(volume, "peer_disk", Test.EQ, "UpToDate")))


def back(volumes: tuple[MirroredVolume, ...], nodes: tuple[str, ...]) -> Predicate:
    """After a restart of Pacemaker, the node could take over every volume that Pacemaker already runs.
    Otherwise restarting the other node would leave no usable replica."""
    return All(tuple(Either((Not(Surely(OnAny(nodes, Runs(each.primitive_id, nodes)))), up_to_date(each)))
                     for each in volumes))


def singletons(volumes: tuple[MirroredVolume, ...], nodes: tuple[str, ...]) -> tuple[Singleton, ...]:
    """The primary of each volume."""
    return tuple(Singleton(f"volume {each.name}", fact(each, "role", Test.EQ, "Primary"), nodes)
                 for each in volumes)


def members(volumes: tuple[MirroredVolume, ...], nodes: tuple[str, ...]) -> Members:
    """One up-to-date replica is enough."""
    healthy = All(tuple(each.has_data for each in volumes))
    return Members("storage", healthy, nodes, 1)
