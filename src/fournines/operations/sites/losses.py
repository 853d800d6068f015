"""Compares the copy of the control plane with the disks that have arrived, and corrects its records. No I/O.

The two are copied at different moments, so either may have something that the other lacks.
"""
# ruff: noqa: S608 - every value goes through sql_list or is a number

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from fournines.cluster.topology import Cluster
from fournines.layers.common import backends
from fournines.layers.nova_compute.restore import nova_database
from fournines.layers.nova_compute.restore.reconcile import POWER, Correction, Record
from fournines.layers.openstack.services.cinder import volume_backends
from fournines.layers.openstack.services.nova.stranded import HAS_OWN_DISK
from fournines.layers.openstack.tenant_work.description import sql_list

WITH_OWN_DISK = f"SELECT uuid FROM nova.instances i WHERE deleted = 0 AND ({HAS_OWN_DISK});"
IMAGES = ("SELECT JSON_ARRAY(i.id, i.name, l.value) FROM glance.images i JOIN glance.image_locations l"
          " ON l.image_id = i.id AND l.deleted = 0 WHERE i.deleted = 0 AND l.value LIKE 'rbd://%';")
VOLUMES = ("SELECT JSON_ARRAY(id, display_name, COALESCE(_name_id, id), size, status,"
           " SUBSTRING_INDEX(SUBSTRING_INDEX(host, '#', 1), '@', -1))"
           " FROM cinder.volumes WHERE deleted = 0 AND host IS NOT NULL;")
SNAPSHOTS = ("SELECT JSON_ARRAY(id, display_name, volume_id) FROM cinder.snapshots"
             " WHERE deleted = 0 AND status = 'available';")
_WITHOUT_DATA = ("creating", "downloading", "deleting", "error", "error_deleting")
_WITHOUT_DOMAIN = ("shelved", "shelved_offloaded", "soft-delete", "deleted", "error")
_GIB = 1 << 30


@dataclass(frozen=True, slots=True)
class Copy:
    """The results of the queries above, and of ``site_roles.py list``."""

    disks: Mapping[str, Mapping[str, Any]]
    """By ``POOL/IMAGE``."""
    servers: Sequence[Record]
    with_own_disk: Collection[str]
    images: Sequence[Sequence[Any]]
    volumes: Sequence[Sequence[Any]] = ()
    snapshots: Sequence[Sequence[Any]] = ()


@dataclass(slots=True)
class Losses:
    """Each kind has the names of the resources, by their IDs."""

    images: dict[str, str] = field(default_factory=dict)
    volumes: dict[str, str] = field(default_factory=dict)
    snapshots: dict[str, str] = field(default_factory=dict)
    servers: dict[str, str] = field(default_factory=dict)
    sizes: dict[str, int] = field(default_factory=dict)
    """The volumes whose size is not the recorded one, with their GiB."""
    unknown_disks: list[str] = field(default_factory=list)
    """Those that no record refers to."""


def rows(output: str) -> list[Any]:
    """Of a query that selects one JSON array."""
    return [json.loads(line) for line in output.split("\n") if line]


def compare(cluster: Cluster, copy: Copy) -> Losses:
    """A server is lost with any of its disks, because Nova would give it a new root disk without a word."""
    found, known = Losses(), set()
    for uuid, title, url in copy.images:
        known.add(name := "/".join(url.split("/")[3:5]))
        if "snap" not in copy.disks.get(name, {}).get("snapshots", ()):
            found.images[uuid] = title or ""
    pools = {name: each.pool for name, each in volume_backends.of_cluster(cluster).items() if each.pool}
    disks = {}
    for uuid, title, name_id, size_gib, status, backend in copy.volumes:
        if backend not in pools:
            continue
        known.add(name := f"{pools[backend]}/volume-{name_id}")
        disks[uuid] = copy.disks.get(name, {})
        if not disks[uuid] and status not in _WITHOUT_DATA:
            found.volumes[uuid] = title or ""
        elif disks[uuid] and disks[uuid]["bytes"] // _GIB > size_gib:
            found.sizes[uuid] = disks[uuid]["bytes"] // _GIB
    for uuid, title, volume in copy.snapshots:
        if volume in disks and f"snapshot-{uuid}" not in disks[volume].get("snapshots", ()):
            found.snapshots[uuid] = title or ""
    of_servers = backends.DISKS_POOL
    with_disks = {name.removeprefix(f"{of_servers}/").partition("_")[0] for name in copy.disks
                  if name.startswith(f"{of_servers}/") and name.endswith(("_disk", "_disk.eph0"))}
    for server in copy.servers:
        lacks_own = server.uuid in copy.with_own_disk and server.uuid not in with_disks
        if server.host and server.vm_state not in _WITHOUT_DOMAIN and (
                lacks_own or server.vm_state == "building" or server.volumes & found.volumes.keys()):
            found.servers[server.uuid] = server.title
    known |= {f"{of_servers}/{server.uuid}" for server in copy.servers}
    compared = (backends.IMAGES_POOL, of_servers, *pools.values())
    found.unknown_disks = [name for name in copy.disks if name.partition("/")[0] in compared
                           and name not in known and name.partition("_disk")[0] not in known
                           and not name.endswith(".deleted")]
    return found


def _corrections(servers: Sequence[Record], lost: Collection[str]) -> Iterator[Correction]:
    """Nova evacuates only a server that is active or stopped, and has no task."""
    for server in servers:
        if not server.host or server.vm_state in _WITHOUT_DOMAIN or server.task_state == "deleting":
            continue
        runs = server.power_state in (POWER["active"], POWER["paused"]) and server.vm_state != "rescued"
        state = "error" if server.uuid in lost else "active" if runs else "stopped"
        new = replace(server, vm_state=state, power_state=POWER.get(state, 0), task_state="")
        if new != server:
            yield Correction(server, new)


def correcting(copy: Copy, losses: Losses, fsid: str, other_computes: Sequence[str]) -> str:
    """The SQL, which may be repeated. ``fsid`` is that of this site's Ceph."""
    others = sql_list(other_computes)
    statements = [
        f"UPDATE glance.image_locations SET value = REGEXP_REPLACE(value, '^rbd://[^/]+/', 'rbd://{fsid}/')",
        f"UPDATE nova.services SET forced_down = host IN {others} WHERE `binary` = 'nova-compute'",
        # A compute that comes back after a switch revives its deleted record, and must be discovered again.
        "UPDATE nova.compute_nodes SET mapped = 0 WHERE deleted != 0",
        "UPDATE nova.migrations SET status = 'completed' WHERE status = 'done'"]
    for table, status, ids in (("glance.images", "deactivated", losses.images),
                               ("cinder.volumes", "error", losses.volumes),
                               ("cinder.snapshots", "error", losses.snapshots)):
        if ids:
            statements.append(f"UPDATE {table} SET status = '{status}' WHERE id IN {sql_list(ids)}")
    statements += [f"UPDATE cinder.volumes SET size = {size_gib:d} WHERE id IN {sql_list((uuid,))}"
                   for uuid, size_gib in losses.sizes.items()]
    return "".join(f"{each};\n" for each in statements) + nova_database.correct(
        list(_corrections(copy.servers, losses.servers)), (), ())
