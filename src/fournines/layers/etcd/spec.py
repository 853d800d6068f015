"""The settings of the etcd layer in the cluster file."""

from __future__ import annotations

from dataclasses import dataclass

from fournines.cluster.changes.impact import REMOVED, disruptive


@dataclass(frozen=True, slots=True)
class EtcdSpec:
    """etcd on the controllers, behind the load balancer. It holds the locks of cinder-volume."""

    CHANGES = disruptive("etcd runs on, unmanaged", "disable it on the controllers", REMOVED)
