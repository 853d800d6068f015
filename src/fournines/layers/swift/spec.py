"""The settings of the swift layer in the cluster file."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Annotated

from fournines.cluster.changes.impact import NEEDED, Harmless, disruptive, impossible
from fournines.cluster.notation import Wrong, shown

_DEVICE = re.compile(r"/dev/[A-Za-z0-9][A-Za-z0-9_.:+@/-]{0,180}(?<!/)")
_PART_POWERS = range(4, 23)
_MOST_WEIGHT, _MOST_HOURS = 1_000_000, 255   # the ring builder counts hours in one byte
_MOVES = disruptive("Swift moves data, and is slower meanwhile")
_FORM = impossible("the stored objects would no longer be found")


@dataclass(frozen=True, slots=True)
class SwiftSpec:
    """Swift's storage servers and rings, on the nodes with role storage. The proxies are the service swift of
    layer api.

    devices: blank block devices that get an XFS file system, the same on every storage node.
    node_devices: the devices of storage nodes that differ, by node name. A node without any runs no Swift.
    plain_directory: for labs. Each storage node keeps its data in a directory instead of on devices.
    weights: the ring weight of each of a node's devices, by node name. The default is 100, and 0 drains it.
    part_power: the rings have 2 to the power of this many partitions. It cannot be changed later.
    min_part_hours: how long a partition stays after one of its replicas has moved.
    """

    CHANGES = NEEDED

    devices: Annotated[tuple[str, ...], _MOVES] = ()
    node_devices: Annotated[Mapping[str, tuple[str, ...]], _MOVES] = field(default_factory=dict)
    plain_directory: Annotated[bool, _FORM] = False
    weights: Annotated[Mapping[str, int], _MOVES] = field(default_factory=dict)
    part_power: Annotated[int, _FORM] = 14
    min_part_hours: Harmless[int] = 1

    def __post_init__(self) -> None:
        if bool(self.devices or self.node_devices) == self.plain_directory:
            raise Wrong("has both devices and plain_directory" if self.plain_directory
                        else "has nowhere to store data",
                        "write either devices: [/dev/sdb], or plain_directory: true (for labs)")
        for devices in (self.devices, *self.node_devices.values()):
            _check_devices(devices)
        for node, weight in self.weights.items():
            if not 0 <= weight <= _MOST_WEIGHT:
                raise Wrong(f"has weight {weight} for {shown(node)}", f"write 0 to {_MOST_WEIGHT}")
        if self.part_power not in _PART_POWERS:
            raise Wrong(f"has part_power {self.part_power}",
                        f"write {_PART_POWERS[0]} to {_PART_POWERS[-1]}; 14 suits up to 500 devices")
        if not 0 <= self.min_part_hours <= _MOST_HOURS:
            raise Wrong(f"has min_part_hours {self.min_part_hours}", f"write 0 to {_MOST_HOURS}")

    def devices_of(self, node: str) -> tuple[str, ...]:
        """The block devices of a storage node."""
        return self.node_devices.get(node, self.devices)


def ring_name(device: str) -> str:
    """A block device's name in the rings and below /srv/node. It needs no escaping in URLs or unit names."""
    return re.sub(r"[^A-Za-z0-9]", "_", device.rpartition("/")[2])


def _check_devices(devices: tuple[str, ...]) -> None:
    named: dict[str, str] = {}
    for device in devices:
        if not _DEVICE.fullmatch(device) or ".." in device:
            raise Wrong(f"has device {shown(device)}",
                        "write a path below /dev, such as /dev/disk/by-id/NAME")
        if devices.count(device) > 1:
            raise Wrong(f"has device {device} twice", "write it once")
        if (other := named.setdefault(ring_name(device), device)) != device:
            raise Wrong(f"has devices {other} and {device}, which would both be {ring_name(device)} in the "
                        "rings", "write their paths below /dev/disk/by-id")
