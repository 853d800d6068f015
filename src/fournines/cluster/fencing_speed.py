"""How long a cluster's fencing devices need for one power action. The fencing timers derive from it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from fournines.cluster.notation import parse_duration
from fournines.cluster.topology import Cluster

LAB_BMC_S = 1.0
ORDINARY_BMC_S = 10.0   # assumed unless stated: login, command and confirmed power state
WATCHDOG = "fence_watchdog"
NO_POWER_SWITCH = frozenset(f"fence_{name}" for name in (
    "brocade", "cisco_mds", "heuristics_ping", "ifmib", "kdump", "mpath", "sanbox2", "sbd", "scsi"))
"""These cut a node off from its disks or network, or only observe it."""


def power_action_s(cluster: Cluster) -> float:
    """The time of the slowest power switch; that of the lab's BMC where the cluster has none of its own."""
    times_s: list[float] = []
    for agent, acts_within in _devices(cluster):
        if agent != WATCHDOG:
            times_s.append(parse_duration(acts_within) if acts_within else ORDINARY_BMC_S)
    return max(times_s, default=LAB_BMC_S)


def _devices(cluster: Cluster) -> Iterator[tuple[object, object]]:
    """The agent and ``acts_within`` of each fencing device. A recorded run has them as plain data."""
    settings = cluster.layers.get("membership")
    recorded = settings.get("fencing") if isinstance(settings, Mapping) else None
    devices = cluster.specs.membership.fencing
    if isinstance(recorded, list | tuple):
        for entry in recorded:
            if isinstance(entry, Mapping):
                yield entry.get("agent"), entry.get("acts_within")
            else:
                yield None, None
    elif not isinstance(devices, str):
        for device in devices:
            yield device.agent, device.acts_within
