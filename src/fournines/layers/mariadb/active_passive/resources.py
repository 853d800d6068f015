"""The database's Pacemaker group: address, file system and MariaDB, colocated with its volume."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.resources import Group, Primitive, Resources, address, operations
from fournines.blueprint.volumes import Volume, on_disk
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.mariadb.active_passive.artifacts import AGENT, STOP_S, vip_of
from fournines.layers.mariadb.spec import DatabaseSpec

MARIADB, GROUP = "p_mysql", "g_mysql"
START_S = 300.0   # includes InnoDB's crash recovery
ADDRESS_EVERY = 5   # its monitor starts dozens of processes, and MariaDB's own also tests the address


def resources(cluster: Cluster, timers: Timers, spec: DatabaseSpec, volume: Volume) -> Resources:
    """The address starts first, because MariaDB binds to it."""
    vip = address(cluster, timers, vip_of(cluster, spec).name)
    every_s = timers.seconds("pacemaker.monitor_interval")
    vip = replace(vip, operations=operations(timers, monitor_s=ADDRESS_EVERY * every_s))
    mariadb = Primitive(MARIADB, f"ocf:openstack:{AGENT}", {}, on_disk(volume, timers, operations(
        timers, monitor_s=every_s, start_s=START_S, stop_s=1.5 * STOP_S)))
    # It starts before the broker if actions are throttled: it is much faster, and more depends on it.
    group = Group(GROUP, (vip.id, volume.mounted_id, MARIADB), meta={"priority": "1"})
    return Resources(primitives=(vip, mariadb), groups=(group,)) + volume.carries(GROUP)
