"""The used and free space of each pool of a built-in Ceph cluster."""

from __future__ import annotations

from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.capacity import PoolCapacity
from fournines.blueprint.snapshot import Probe, Snapshot, Unreadable
from fournines.cluster.topology import Cluster
from fournines.layers.ceph import reports, room, topology

PROBE = "ceph.pool capacity"


@replies.json_text("not the output of ceph df")
def _parse(report: Any) -> tuple[PoolCapacity, ...]:
    if not report["stats"]["total_bytes"]:
        raise Unreadable("no OSD has reported its size")
    pools = []
    for pool in sorted(report["pools"], key=lambda each: each["name"]):
        if pool["name"].startswith("."):   # Ceph's own, such as .mgr
            continue
        stats = pool["stats"]
        stored, free = int(stats["stored"]), int(stats["max_avail"])
        if quota := stats["quota_bytes"]:
            free = min(free, max(quota - stored, 0))
        pools.append(PoolCapacity(pool["name"], stored, free))
    return tuple(pools)


def probes(cluster: Cluster) -> tuple[Probe, ...]:
    """Nothing without Ceph, or with an external one."""
    if not cluster.has_own_ceph:
        return ()
    requests = dict.fromkeys(topology.monitors(cluster), reports.request("pools"))
    return (Probe(PROBE, requests, _parse, costly=True),)


def read(cluster: Cluster, snapshot: Snapshot) -> tuple[PoolCapacity, ...] | None:
    """None unless a monitor and a manager answer. Without a manager, ``ceph df`` repeats old figures."""
    if not cluster.has_own_ceph:
        return ()
    found, has_manager = snapshot.first(PROBE), snapshot.first(room.USAGE) is not None
    return found if isinstance(found, tuple) and has_manager else None
