"""Rules about fencing devices and disks that work in a lab, but are risky on real hardware."""

from __future__ import annotations

import re
from collections.abc import Iterator
from difflib import get_close_matches
from itertools import permutations
from typing import Any

from fournines.cluster.document import Path, Problem
from fournines.cluster.fencing_speed import WATCHDOG
from fournines.cluster.notation import one_line
from fournines.cluster.risks import unless_accepted
from fournines.cluster.specs import FenceDevice
from fournines.cluster.topology import STORAGE, Cluster

# Named in the order of discovery, by the kernel or by multipath's user_friendly_names.
_UNSTABLE_DISK = re.compile(r"/dev/((sd|vd|xvd|hd)[a-z]+\d*|nvme\d+n\d+(p\d+)?|dm-\d+"
                            r"|mapper/mpath([a-z]{1,2}|\d+)(-part\d+|p?\d+)?)")


def hardware_risks(cluster: Cluster) -> Iterator[Problem]:
    """The warnings."""
    for path, device in _fencing_devices(cluster):
        yield from _unknown_agent(cluster, device.agent, path)
    yield from _partitions_of_listed_disks(cluster)


def hardware_refusals(cluster: Cluster) -> Iterator[Problem]:
    """Fencing that fails or leaks its key, and volumes that may be written to another disk."""
    for path, device in _fencing_devices(cluster):
        for group in (device.parameters, *device.nodes.values()):
            for name, value in group.items():
                yield from _parameter(cluster, device.agent, name, str(value), path)
    for problem in _unstable_disks(cluster):
        yield from unless_accepted("unstable-disk-name", cluster.accepted_risks, problem)


def _fencing_devices(cluster: Cluster) -> Iterator[tuple[Path, FenceDevice]]:
    devices = cluster.specs.membership.fencing
    for index, device in enumerate(() if isinstance(devices, str) else devices):
        yield ("layers", "membership", "fencing", index), device


def _unknown_agent(cluster: Cluster, agent: str, path: Path) -> Iterator[Problem]:
    """Not an error, because operators may install an agent of their own."""
    distro = cluster.platform.distribution
    if agent == WATCHDOG or agent in distro.fence_agents:
        return
    known = [name.removeprefix("fence_") for name in (*distro.fence_agents, WATCHDOG)]
    close = get_close_matches(agent.removeprefix("fence_"), known, n=1, cutoff=0.7)
    yield Problem((*path, "agent"), f"{agent} is not among the fence agents of {distro.title}",
                  f"did you mean fence_{close[0]}?" if close else "install it on every member before apply")


def _parameter(cluster: Cluster, agent: str, written: str, value: str, path: Path) -> Iterator[Problem]:
    name = written.replace("-", "_")   # agents accept both
    if name == "hexadecimal_kg":
        yield from unless_accepted("fencing-key-in-cib", cluster.accepted_risks, Problem(
            path, f"{written} of {agent} is a secret, and would be stored in the CIB in clear text",
            "move it to the secret store: write hexadecimal_kg: bmc-key under secrets"))
    if name == "method" and value.lower() == "cycle":
        yield from unless_accepted("fencing-by-cycle", cluster.accepted_risks, Problem(
            path, f"with method cycle, {agent} reports success before the node is off, so two nodes may "
            "write at once", "write method: onoff"))
    if "\n" in value.rstrip():
        yield Problem(path, f"{one_line(written)} of {agent} contains a line break, where the agent stops "
                      "reading it", "write it on one line")


def _unstable_disks(cluster: Cluster) -> Iterator[Problem]:
    for layer, setting, volumes, when in (
            ("san", "volumes", cluster.specs.san.volumes, "on another node or after a reboot"),
            ("storage", "resources", cluster.specs.storage.resources, "after a reboot")):
        for index, volume in enumerate(volumes):
            if _UNSTABLE_DISK.fullmatch(volume.disk):
                yield Problem(("layers", layer, setting, index, "disk"),
                              f"{volume.disk} of volume {volume.name} can be another disk {when}",
                              "write a stable name, such as /dev/disk/by-id/wwn-..." if layer == "san"
                              else "write a stable name, such as a logical volume: /dev/VG/NAME")


def _partitions_of_listed_disks(cluster: Cluster) -> Iterator[Problem]:
    for node in cluster.with_role(STORAGE):
        layer_of: dict[str, str] = {}
        for layer in ("ceph", "swift"):
            if layer in cluster.layers:
                settings: Any = cluster.layers[layer]
                layer_of |= dict.fromkeys(settings.node_devices.get(node.name, settings.devices), layer)
                if layer == "ceph":
                    layer_of |= dict.fromkeys(settings.db_devices_of(node.name), layer)
        for disk, device in permutations(layer_of, 2):
            if _is_partition(device, disk):
                yield Problem(("layers", layer_of[device]), f"{device} is a partition of {disk}, and both "
                              "are listed as devices", "list either the whole disk or its partitions")


def _is_partition(device: str, disk: str) -> bool:
    """As the kernel names partitions, or as udev does in /dev/disk."""
    if disk.startswith(("/dev/disk/", "/dev/mapper/")):
        suffix = r"-part\d+"
    else:
        suffix = r"p\d+" if disk[-1].isdigit() else r"\d+"
    return re.fullmatch(re.escape(disk) + suffix, device) is not None
