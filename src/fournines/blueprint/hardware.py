"""The hardware that a layer needs. A lab provides it, and a real host must have it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Disk:
    """A block device that is blank at first."""

    path: str
    """Its path in the cluster file, such as ``/dev/disk/by-id/virtio-mysql``."""
    size_mib: int = 1024
    """Its size in a lab. Real disks may have any size."""
    shared: bool = False
    """It is the same disk on every node that requests this path."""


@dataclass(frozen=True, slots=True)
class Hardware:
    """The requirements of one node."""

    node: str
    kernel_modules: tuple[str, ...] = ()
    """Modules that the layer loads. The node needs its own kernel, with these modules available."""
    disks: tuple[Disk, ...] = ()
    watchdog: bool = False
    """The node resets itself when /dev/watchdog is no longer fed."""


def by_node(asked: Iterable[Hardware]) -> Mapping[str, Hardware]:
    """Merge the layers' requirements by node. Raises ValueError if two describe one disk differently."""
    together: dict[str, Hardware] = {}
    for item in asked:
        before = together.get(item.node, Hardware(item.node))
        disks = tuple(dict.fromkeys((*before.disks, *item.disks)))
        if len({disk.path for disk in disks}) < len(disks):
            raise ValueError(f"layers ask for one disk of {item.node} in two ways: {disks}")
        modules = tuple(dict.fromkeys((*before.kernel_modules, *item.kernel_modules)))
        together[item.node] = Hardware(item.node, modules, disks, before.watchdog or item.watchdog)
    return together
