"""How long a cluster's fencing devices need for one power action. The fencing timers derive from it."""

from __future__ import annotations

from collections.abc import Mapping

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
    devices = _setting(cluster.layers.get("membership"), "fencing")
    if not isinstance(devices, list | tuple):
        return LAB_BMC_S
    stated = [_setting(each, "acts_within") for each in devices if _setting(each, "agent") != WATCHDOG]
    return max((parse_duration(each) if each else ORDINARY_BMC_S for each in stated), default=LAB_BMC_S)


def _setting(settings: object, name: str) -> object:
    """The settings of a recorded run are plain data, those of a cluster file are dataclasses."""
    return settings.get(name) if isinstance(settings, Mapping) else getattr(settings, name, None)
