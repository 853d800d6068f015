"""What Nova's database has on computes that may be dead, and which of their servers can be evacuated."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace
from typing import Any

from fournines.blueprint.out_for_repair import DownServer
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.cluster.topology import Cluster
from fournines.layers.common import backends
from fournines.layers.openstack.capacity import rows, zones
from fournines.layers.openstack.tenant_work import facts
from fournines.layers.openstack.tenant_work.description import TOUCH, sql_list
from fournines.on_node.openstack.evacuate import MOVABLE_STATES, SAFE_TASKS
from fournines.on_node.openstack.nova_host import RUNNING

PROBE = "api.stranded servers"
_UNDER_WAY = ("accepted", "pre-migrating")
_AT_REST = ("stopped", "suspended", "shelved", "soft-delete")
# An API may have just written through another member.
_CURRENT = "SET SESSION wsrep_sync_wait = 3; "
_IS_COMPUTE = "s.`binary` = 'nova-compute' AND s.deleted = 0"
_EVACUATIONS = ("FROM nova.migrations m WHERE m.source_compute = s.host AND m.migration_type = 'evacuation'"
                " AND m.deleted = 0")
_LAST = f"{_EVACUATIONS} AND m.instance_uuid = i.uuid ORDER BY m.id DESC LIMIT 1"
# The conductor sets the status error if it finds no compute, and a destination sets failed. The compute has
# not reported since, so the power state is still the one from before its failure.
_IS_UNPLACED = f"(SELECT m.status = 'error' AND m.created_at >= s.last_seen_up {_LAST})"
_FORMER_STATE = f"IF(i.power_state = {RUNNING}, 'active', 'stopped')"
_WRONGLY_IN_ERROR = f"i.vm_state = 'error' AND i.task_state IS NULL AND {_IS_UNPLACED}"
_FAULT = ("SELECT f.message FROM nova.instance_faults f WHERE f.instance_uuid = i.uuid AND f.deleted = 0"
          " AND f.created_at >= s.last_seen_up ORDER BY f.id DESC LIMIT 1")
HAS_OWN_DISK = ("i.ephemeral_gb > 0 OR NOT EXISTS (SELECT 1 FROM nova.block_device_mapping d"
                " WHERE d.instance_uuid = i.uuid AND d.deleted = 0 AND d.boot_index = 0"
                " AND d.destination_type = 'volume')")


@dataclass(frozen=True, slots=True)
class Server:
    """A server on such a compute."""

    id: str
    name: str
    project: str
    project_name: str
    state: str
    """Its ``vm_state``, or the one before an evacuation that found no compute."""
    task: str
    has_own_disk: bool
    """It has a root or ephemeral disk that is not a volume."""
    evacuation: str
    """The status of its last evacuation from this compute, if any."""
    fault: str
    """The last since the compute went silent."""

    @property
    def is_moving(self) -> bool:
        """Whether its evacuation is under way."""
        return self.evacuation in _UNDER_WAY

    @property
    def should_run(self) -> bool:
        """Whether its owner misses it."""
        return self.state not in _AT_REST

    def obstacle(self, cluster: Cluster) -> str:
        """Why it must not be evacuated, or an empty string."""
        if self.has_own_disk and backends.has_local_disks(cluster):
            return "it has local disks, which an evacuation would replace with new ones"
        if self.is_moving:
            return "its evacuation is under way"
        if self.state not in MOVABLE_STATES:
            return f"its state is {self.state}" + (f", with the fault {self.fault!r}" if self.fault else "")
        if self.task not in SAFE_TASKS:
            return f"it has the task {self.task}, which its compute may still carry out"
        return ""

    def as_down(self, cluster: Cluster, node: str) -> DownServer:
        """With the obstacle, or else the cause of a failed evacuation."""
        reason = self.obstacle(cluster)
        if not reason and self.fault and self.evacuation in ("error", "failed"):
            reason = f"no other compute took it: {self.fault!r}"
        return DownServer(self.id, self.name, self.project, self.project_name, node, reason)


@dataclass(frozen=True, slots=True)
class Compute:
    """A compute service with its servers."""

    is_down: bool
    """Nova gets no heartbeat, or it is forced down."""
    is_disabled: bool
    disabled_reason: str
    leftovers: int
    """The evacuated servers of which nova-compute has yet to remove its copy."""
    servers: tuple[Server, ...] = ()


def _query(cluster: Cluster, nodes: Collection[str]) -> str:
    """A row for each server, or one without a server for an empty compute."""
    service = (f"{zones.is_down(cluster)},"
               " s.disabled IS TRUE, COALESCE(s.disabled_reason, ''),"
               f" (SELECT COUNT(*) {_EVACUATIONS} AND m.status IN {sql_list((*_UNDER_WAY, 'done'))})")
    server = ("i.uuid, COALESCE(i.display_name, ''), i.project_id,"
              " COALESCE((SELECT p.name FROM keystone.project p WHERE p.id = i.project_id), ''),"
              f" IF({_WRONGLY_IN_ERROR}, {_FORMER_STATE}, i.vm_state), COALESCE(i.task_state, ''),"
              f" {HAS_OWN_DISK}, COALESCE((SELECT m.status {_LAST}), ''), COALESCE(({_FAULT}), '')")
    return (f"{_CURRENT}SELECT JSON_ARRAY(s.host, JSON_ARRAY({service}), JSON_ARRAY({server}))"
            " FROM nova.services s LEFT JOIN nova.instances i ON i.host = s.host AND i.deleted = 0"
            f" WHERE {_IS_COMPUTE} AND s.host IN {sql_list(nodes)} ORDER BY s.host, i.project_id, i.id")


def _summarize(found: list[Any]) -> dict[str, Compute]:
    computes: dict[str, Compute] = {}
    for host, service, server in found:
        compute = computes.setdefault(host, Compute(*service))
        if server[0] is not None:
            computes[host] = replace(compute, servers=(*compute.servers, Server(*server)))
    return computes


def probe(cluster: Cluster, nodes: Collection[str]) -> Probe:
    """Its value has a ``Compute`` for each of these nodes that Nova knows."""
    return rows.probe(PROBE, cluster, _query(cluster, nodes), _summarize)


def restore_states(node: str) -> Run:
    """Take the servers for which no compute was found out of ERROR. Nova's API can only make them active, and
    the next evacuation would then start a stopped one."""
    return facts.sql(
        f"{_CURRENT}UPDATE nova.instances i JOIN nova.services s ON s.host = i.host AND {_IS_COMPUTE}"
        f" SET i.vm_state = {_FORMER_STATE}, i.{TOUCH}"
        f" WHERE i.host IN {sql_list((node,))} AND i.deleted = 0 AND {_WRONGLY_IN_ERROR}")
