"""The work of Nova's daemons, which includes attaching and detaching volumes.

A build has no host until a compute claims it, and until a conductor has chosen that compute, it is only a
build request. Nova lets its owner delete such a server in BUILD, but not in ERROR, so it has no repair. The
watchdog settles one that a conductor had claimed; see ``on_node/openstack/build_claims.py``.
"""

from __future__ import annotations

from fournines.layers.openstack.services.cinder import work as cinder
from fournines.layers.openstack.tenant_work.description import (
                       TOUCH,
                       Correction,
                       Daemon,
                       DaemonWork,
                       Evidence,
                       Listing,
                       Repair,
                       sql_list,
)
from fournines.layers.openstack.tenant_work.resources import SERVER, VOLUME

COMPUTE_UNIT, CONDUCTOR_UNIT = "nova-compute.service", "nova-conductor.service"
COMPUTE_DAEMON = Daemon(COMPUTE_UNIT, ("compute", "compute-alt"), is_addressed=True)
_DAEMONS = (Daemon(CONDUCTOR_UNIT, ("conductor",)), COMPUTE_DAEMON)
_INSTANCES, _REQUESTS = "nova.instances", "nova_api.build_requests"
_ERROR, _NO_TASK = f"vm_state = 'error', task_state = NULL, {TOUCH}", f"task_state = NULL, {TOUCH}"
# The API shows a build request as the instance that is serialized in it.
_VM_STATE, _TASK_STATE = (f"""'$."nova_object.data".{field}'""" for field in ("vm_state", "task_state"))
_MIGRATING = sql_list(("accepted", "queued", "preparing", "running", "pre-migrating", "migrating",
                       "post-migrating"))
_SLOW_TASKS = sql_list((
    "migrating", "resize_migrating", "image_snapshot", "image_pending_upload", "image_uploading",
    "image_backup", "shelving_image_pending_upload", "shelving_image_uploading", "spawning",
    "block_device_mapping", "rebuild_spawning"))
_REBUILDING = sql_list(("rebuilding", "rebuild_block_device_mapping", "rebuild_spawning"))
# From these on, a resize has moved disks, which only nova-compute can move back.
_RESIZING = sql_list(("resize_migrating", "resize_migrated", "resize_finish", "resize_reverting"))
_UNPLACED = "t.vm_state = 'building' AND t.host IS NULL"
_PLACED = "t.host IS NOT NULL AND t.vm_state <> 'shelved_offloaded'"
_MIGRATIONS = ("FROM nova.migrations m WHERE m.instance_uuid = t.uuid AND m.deleted = 0"
               f" AND m.status IN {_MIGRATING}")
_END_MIGRATIONS = (f"UPDATE nova.migrations SET status = 'error', {TOUCH}"
                   f" WHERE instance_uuid = @id AND deleted = 0 AND status IN {_MIGRATING}",)
_HEAL_ALLOCATIONS = "run nova-manage placement audit --delete, then nova-manage placement heal_allocations"
_DELETE_BUILD = "if it is lost, its owner can delete it as it is"

_SERVER_REPAIRS = (
    Repair("t.vm_state = 'shelved_offloaded' AND t.host IS NULL", "end its task", _NO_TASK, _DAEMONS,
           Evidence.NO_DOMAIN),
    Repair(f"{_PLACED} AND t.vm_state = 'shelved'", "end its task", _NO_TASK, _DAEMONS),
    Repair(f"{_PLACED} AND (t.vm_state = 'building' OR t.task_state IN {_REBUILDING})", "mark as error",
           _ERROR, _DAEMONS, further=_END_MIGRATIONS),
    Repair(f"{_PLACED} AND t.task_state NOT IN {_RESIZING} AND EXISTS (SELECT 1 {_MIGRATIONS})",
           "end its migration", _NO_TASK, _DAEMONS, Evidence.ON_ITS_HOST, _END_MIGRATIONS,
           f"{_HEAL_ALLOCATIONS}, and delete its ports' inactive bindings in Neutron"),
    Repair(f"{_PLACED} AND t.task_state NOT IN {_RESIZING}", "end its task", _NO_TASK, _DAEMONS,
           Evidence.ON_ITS_HOST),
    Repair(_PLACED, "mark as error", _ERROR, _DAEMONS, Evidence.NO_DOMAIN, _END_MIGRATIONS))

_ATTACHMENTS = "FROM cinder.volume_attachment a WHERE a.volume_id = t.id AND a.deleted = 0"
# A server that is shelved, has failed to build, or is being built or moved keeps its volumes reserved.
_SERVER_MAY_NEED_IT = (
    f"EXISTS (SELECT 1 {_ATTACHMENTS} AND (EXISTS (SELECT 1 FROM {_INSTANCES} i"
    " WHERE i.uuid = a.instance_uuid AND i.deleted = 0 AND (i.task_state IS NOT NULL"
    " OR i.vm_state NOT IN ('active', 'stopped', 'paused', 'suspended')))"
    " OR EXISTS (SELECT 1 FROM nova_cell0.instances i WHERE i.uuid = a.instance_uuid AND i.deleted = 0)"
    f" OR EXISTS (SELECT 1 FROM {_REQUESTS} r WHERE r.instance_uuid = a.instance_uuid)))")
_IS_PLAIN_ATTACHMENT = (
    f"(SELECT COUNT(*) {_ATTACHMENTS}) <= 1 AND NOT {_SERVER_MAY_NEED_IT}"
    f" AND NOT EXISTS (SELECT 1 {_ATTACHMENTS} AND NOT EXISTS (SELECT 1 FROM nova_api.instance_mappings m"
    " WHERE m.instance_uuid = a.instance_uuid))"
    " AND NOT EXISTS (SELECT 1 FROM nova.block_device_mapping d WHERE d.volume_id = t.id AND d.deleted = 0"
    " AND d.boot_index = 0)")
_SET_ATTACHMENT = "UPDATE cinder.volume_attachment SET {} WHERE volume_id = @id AND deleted = 0"
_ATTACHMENT_REPAIRS = (
    Repair(f"{_IS_PLAIN_ATTACHMENT} AND EXISTS (SELECT 1 {_ATTACHMENTS} AND a.connection_info IS NOT NULL)",
           "mark as in-use", f"status = 'in-use', attach_status = 'attached', {TOUCH}",
           (*_DAEMONS, *cinder.VOLUME_DAEMONS), Evidence.ATTACHED,
           (_SET_ATTACHMENT.format("attach_status = 'attached'"),)),
    Repair(_IS_PLAIN_ATTACHMENT, "delete its attachment, and mark as available",
           f"status = 'available', attach_status = 'detached', {TOUCH}",
           (*_DAEMONS, *cinder.VOLUME_DAEMONS), Evidence.DETACHED,
           (_SET_ATTACHMENT.format("attach_status = 'detached', deleted = 1, deleted_at = UTC_TIMESTAMP()"),
            "UPDATE nova.block_device_mapping SET deleted = id, deleted_at = UTC_TIMESTAMP()"
            " WHERE volume_id = @id AND deleted = 0")))
_ITS_SERVER = f"(SELECT MIN(a.instance_uuid) {_ATTACHMENTS})"

_LISTINGS = (
    Listing(SERVER.name, _INSTANCES,
            f"t.deleted = 0 AND (t.task_state IS NOT NULL OR t.vm_state = 'building') AND NOT ({_UNPLACED})",
            status="COALESCE(t.task_state, t.vm_state)", key="uuid", host="t.host", unit=COMPUTE_UNIT,
            slow=f"t.task_state IN {_SLOW_TASKS}", repairs=_SERVER_REPAIRS,
            # A conductor may send a migration or rebuild to a compute that no row names yet.
            addressed=f"IF(t.task_state IN ('migrating', 'resize_prep') OR t.task_state IN {_REBUILDING}"
                      f" OR EXISTS (SELECT 1 {_MIGRATIONS}), NULL, t.host)",
            advice="see virsh list --all on the computes: it may have moved. nova-compute settles a resize "
                   "when it starts"),
    Listing(SERVER.name, _INSTANCES, f"t.deleted = 0 AND {_UNPLACED}", status="'scheduling'", key="uuid",
            advice=_DELETE_BUILD),
    Listing(SERVER.name, _REQUESTS, "TRUE", status="'scheduling'", key="instance_uuid", advice=_DELETE_BUILD),
    Listing("incoming migration", "nova.migrations", f"t.deleted = 0 AND t.status IN {_MIGRATING}",
            host="t.dest_compute", unit=COMPUTE_UNIT, slow="t.status IN ('running', 'migrating')",
            can_be_stuck=False),
    Listing(VOLUME.name, "cinder.volumes",
            f"t.deleted = 0 AND (t.status IN {sql_list(cinder.ATTACHING)}"
            f" OR t.status = 'reserved' AND NOT {_SERVER_MAY_NEED_IT})",
            location="CONCAT(t.host, ' ', t.size)", related=_ITS_SERVER, repairs=_ATTACHMENT_REPAIRS,
            addressed=f"(SELECT i.host FROM {_INSTANCES} i WHERE i.uuid = {_ITS_SERVER} AND i.deleted = 0)",
            advice="compare openstack volume attachment list with virsh domblklist on the computes"))

# A compute frees the allocation of a build that fails. It leaves the state if that was its first call to a
# conductor. A build that it hands back has the task scheduling before it loses its allocation.
_ABANDONED_BUILDS = Listing(
    SERVER.name, _INSTANCES,
    f"t.deleted = 0 AND {_UNPLACED} AND t.task_state IS NULL"
    " AND NOT EXISTS (SELECT 1 FROM placement.allocations a WHERE a.consumer_id = t.uuid)",
    key="uuid", repairs=(Repair("TRUE", "its compute has given up the build: mark as error", _ERROR, ()),))

_CORRECTIONS = (
    Correction("build requests in ERROR, which cannot be deleted", _REQUESTS,
               f"JSON_VALUE(t.instance, {_VM_STATE}) = 'error'",
               f"instance = JSON_SET(instance, {_VM_STATE}, 'building', {_TASK_STATE}, 'scheduling')"),
    # Nova records a fault when it fails such a server itself.
    Correction("shelved servers in ERROR, which cannot be unshelved", _INSTANCES,
               "t.deleted = 0 AND t.vm_state = 'error' AND t.host IS NULL AND t.task_state IS NULL"
               " AND EXISTS (SELECT 1 FROM nova.instance_system_metadata m WHERE m.instance_uuid = t.uuid"
               " AND m.deleted = 0 AND m.`key` = 'shelved_at' AND NOT EXISTS (SELECT 1"
               " FROM nova.instance_faults f WHERE f.instance_uuid = t.uuid"
               " AND f.created_at >= m.created_at))",
               f"vm_state = 'shelved_offloaded', {TOUCH}"))

WORK = DaemonWork(
    heartbeats="SELECT CONCAT('nova ', id), host, last_seen_up, 10 FROM nova.services"
               " WHERE deleted = 0 AND `binary` IN ('nova-conductor', 'nova-scheduler')",
    listings=_LISTINGS, corrections=_CORRECTIONS, abandoned=(_ABANDONED_BUILDS,),
    disabled=f"SELECT '{COMPUTE_UNIT}', host, disabled_reason FROM nova.services"
             " WHERE deleted = 0 AND disabled = 1 AND `binary` = 'nova-compute'")
