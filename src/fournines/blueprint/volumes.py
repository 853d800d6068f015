"""Volumes: file systems with a service's data that are mounted on one node at a time.

The storage and san layers create them and define how Pacemaker moves them. A service's layer colocates its
resources with them. All take their names from this module.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Annotated, Final, Literal, Protocol

from fournines.blueprint.predicate import All, Fact, OnEvery, Predicate, Test
from fournines.blueprint.resources import Colocation, Operation, Order, Primitive, Resources
from fournines.cluster.changes.impact import HOLDS_DATA, SHRINKS, Harmless, disruptive
from fournines.cluster.notation import Wrong
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster

DEVICES: Final = "storage.devices"
"""The probe that maps each DRBD volume to its state on the node, with DRBD's ``disk`` and ``role``."""

DISKS: Final = "san.disks"
"""The probe that maps each shared volume to the state of its disk on the node."""

FILE_SYSTEM = "ocf:heartbeat:Filesystem"
# The timeout is what the agent's metadata advises. It is monitored rarely, because each monitor starts dozens
# of processes and a mount does not vanish by itself. The service's monitor checks the disk: see on_disk.
MOUNT_S, MOUNT_EVERY = 60.0, 10
VOLUMES = disruptive("it is unmounted, and its data stay on the disks", case=SHRINKS)
"""For a layer's list of volumes."""
_IN_USE = disruptive("the volume and the services on it stop until they have the new setting")
_DISK = disruptive("no data are copied, so the new path must lead to the same disk")


class Volume(Protocol):
    """A file system that several nodes can mount, one at a time.

    ``name`` is its name in the cluster file, and ``mount`` its mount point.
    """

    @property
    def name(self) -> str: ...

    @property
    def mount(self) -> str: ...

    @property
    def filesystem(self) -> str: ...

    @property
    def device(self) -> str:
        """The block device that is mounted."""

    @property
    def promotes(self) -> bool:
        """Whether a node must be promoted before it may mount it."""

    @property
    def ready(self) -> str:
        """The step after which the device has the file system."""

    @property
    def mounted_id(self) -> str:
        """The primitive that mounts it, which should be the first member of a group."""

    @property
    def has_data(self) -> Predicate:
        """The node could take it over."""

    def free(self, nodes: tuple[str, ...]) -> Predicate:
        """The node may mount it now, before Pacemaker has it."""

    def carries(self, group: str) -> Resources:
        """The constraints that bind ``group`` to it, in addition to the group's own order."""


@dataclass(frozen=True, slots=True)
class MirroredVolume:
    """A volume that DRBD replicates between two nodes.

    ``name`` is the DRBD resource, ``minor`` its device number and ``port`` its TCP port. ``disk`` is the
    backing device, with the same path and size on both nodes. ``mount`` is the mount point.
    ``filesystem`` is the type of its file system.
    ``existing_data`` names the node whose disk already has the file system to keep: it is copied over the
    other node's disk, which must be blank.
    """

    name: Annotated[str, HOLDS_DATA]
    minor: Annotated[int, _IN_USE]
    port: Annotated[int, _IN_USE]
    disk: Annotated[str, _DISK]
    mount: Annotated[str, _IN_USE]
    filesystem: Harmless[Literal["xfs"]] = "xfs"
    existing_data: Harmless[str] = ""

    @property
    def device(self) -> str:
        """The DRBD device. With drbd-utils 9, /dev/drbd/by-res/NAME is a directory, and needs udev."""
        return f"/dev/drbd{self.minor}"

    @property
    def promotes(self) -> bool:
        return True

    @property
    def ready(self) -> str:
        return f"storage: make the file system of {self.name}"

    @property
    def promoted_id(self) -> str:
        """The clone that is promoted where the volume is."""
        return f"ms_drbd_{self.name}"

    @property
    def primitive_id(self) -> str:
        """The primitive of that clone."""
        return f"p_drbd_{self.name}"

    @property
    def mounted_id(self) -> str:
        return f"p_fs_{self.name}"

    @property
    def has_data(self) -> Predicate:
        """The node's replica is up to date."""
        return Fact(DEVICES, f"{self.name}.disk", Test.EQ, "UpToDate")

    def free(self, nodes: tuple[str, ...]) -> Predicate:
        """Having the data is enough, because DRBD allows only one primary."""
        return self.has_data

    def carries(self, group: str) -> Resources:
        """``group`` runs where the volume is promoted, and after that."""
        return Resources(
            colocations=(Colocation(f"c_{self.name}_on_drbd", group, self.promoted_id,
                                    with_role="Promoted"),),
            orders=(Order(f"o_drbd_before_{self.name}", self.promoted_id, group, "promote", "start"),))


@dataclass(frozen=True, slots=True)
class SharedVolume:
    """A volume on a disk that every node reaches, such as a LUN of a storage array.

    ``name`` is how other layers refer to it. ``filesystem`` is the type of its file system.
    ``disk`` is its device, with the same persistent name on every node, such as
    /dev/disk/by-id/wwn-0x5000c500a0b1c2d3 or /dev/mapper/NAME. ``mount`` is the mount point.
    ``uuid`` is the UUID of an existing file system to adopt. Without it the disk must be blank at first.
    """

    name: Annotated[str, HOLDS_DATA]
    disk: Annotated[str, _DISK]
    mount: Annotated[str, _IN_USE]
    filesystem: Harmless[Literal["xfs"]] = "xfs"
    uuid: Harmless[str] = ""

    @property
    def device(self) -> str:
        return self.disk

    @property
    def promotes(self) -> bool:
        return False

    @property
    def ready(self) -> str:
        return f"san: record the UUID of {self.name}"

    @property
    def mounted_id(self) -> str:
        return f"p_fs_{self.name}"

    @property
    def has_data(self) -> Predicate:
        """The node sees its file system."""
        return Fact(DISKS, f"{self.name}.filesystem", Test.EQ, self.filesystem)

    def free(self, nodes: tuple[str, ...]) -> Predicate:
        """Only fencing prevents two writers, so every node must report that it has not mounted it."""
        return All((self.has_data, OnEvery(nodes, Fact(DISKS, f"{self.name}.mounted", desired=False))))

    def carries(self, group: str) -> Resources:
        """None are needed: the group mounts it."""
        return Resources()


def on_disk(volume: Volume, timers: Timers, operations: Sequence[Operation]) -> tuple[Operation, ...]:
    """Add a disk write check to the monitor of a service whose data are on the volume.

    The parameters belong to the operation, because changing the resource's would restart it whenever the
    recovery target changes.
    """
    check = {"directory": volume.mount, "write_within": f"{timers.seconds('pacemaker.write_within'):g}"}
    return tuple(replace(each, parameters=check) if each.name == "monitor" else each for each in operations)


def given_to(user: str, directory: str) -> tuple[tuple[str, ...], ...]:
    """Commands for root that make ``user`` the owner of a mounted volume.

    A new file system belongs to root, and the user's UID may differ between nodes. Only top-level entries are
    tested, because a full walk would add seconds to each failover. An interrupted run is still detected,
    since ``chown`` changes a directory after its contents. Root's files are skipped: its UID is the same
    everywhere, and it owns the monitor's test file.
    """
    owner = f"{user}:{user}"
    return (("/usr/bin/find", directory, "-mindepth", "1", "-maxdepth", "1", "-not", "-user", user, "-not",
             "-user", "root", "-exec", "/bin/chown", "--recursive", owner, "{}", "+"),
            ("/bin/chown", owner, directory))


def file_system(volume: Volume, timers: Timers) -> Primitive:
    """The primitive that mounts the volume."""
    longest_s = timers.seconds("pacemaker.operation_timeout")
    return Primitive(
        volume.mounted_id, FILE_SYSTEM,
        {"device": volume.device, "directory": volume.mount, "fstype": volume.filesystem,
         "options": "relatime"}, (
            Operation("start", 0, max(MOUNT_S, longest_s)),
            Operation("stop", 0, max(MOUNT_S, longest_s)),
            Operation("monitor", MOUNT_EVERY * timers.seconds("pacemaker.monitor_interval"), longest_s)))


def sound(found: Sequence[MirroredVolume] | Sequence[SharedVolume], kind: str,
          apart: tuple[str, ...] = ("name", "disk", "mount")) -> None:
    """Raise Wrong for an invalid name or path, or if two volumes share a field in ``apart``.

    ``kind`` is the word for a volume in the cluster file.
    """
    if not found:
        raise Wrong(f"has no {kind}s", "write at least one, or leave the layer out")
    for volume in found:
        where = f"has {kind} {volume.name}"
        if not volume.name.replace("-", "").replace("_", "").isalnum() or not volume.name[:1].isalpha():
            raise Wrong(where, "write a name of letters, digits, - and _ that begins with a letter")
        for what, path in (("disk", volume.disk), ("mount", volume.mount)):
            if not path.startswith("/") or any(part in ("", ".", "..") for part in path[1:].split("/")):
                raise Wrong(f"{where} with {what} {path or 'empty'}", "write an absolute path")
        if not volume.disk.startswith("/dev/"):
            raise Wrong(f"{where} with disk {volume.disk}", "write a device, such as /dev/vg/name")
    for what in apart:
        value, count = Counter(getattr(each, what) for each in found).most_common(1)[0]
        if count > 1:
            raise Wrong(f"has two {kind}s with {what} {value}", f"give each its own {what}")


def volume_named(cluster: Cluster, name: str) -> Volume | None:
    """The volume with that name in any layer, or None."""
    specs = cluster.specs
    by_layer: dict[str, Sequence[object]] = {"storage": specs.storage.resources, "san": specs.san.volumes}
    for layer in cluster.layers:
        for volume in by_layer.get(layer, ()):
            if isinstance(volume, MirroredVolume | SharedVolume) and volume.name == name:
                return volume
    return None


def how_to_write(name: str, mount: str) -> str:
    """The remedy for a volume that no layer declares."""
    both = f"disk: /dev/..., mount: {mount}"
    return (f"write it under layers.storage.resources, {{name: {name}, minor: 0, port: 7700, {both}}}, or "
            f"under layers.san.volumes, {{name: {name}, {both}}}")
