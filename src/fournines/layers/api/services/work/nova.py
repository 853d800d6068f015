"""The work of Nova's daemons. A build has no host until a compute claims it, and until a conductor has chosen
that compute, it is only a build request."""

from __future__ import annotations

from fournines.layers.api.services.work import SERVER
from fournines.layers.api.services.work.description import (
    INTERRUPTED,
    TOUCH,
    DaemonWork,
    Evidence,
    Listing,
    Repair,
    Rule,
    sql_list,
)

COMPUTE_UNIT = "nova-compute.service"
_CONDUCTOR = ("nova-conductor.service",)
_INSTANCES, _REQUESTS = "nova.instances", "nova_api.build_requests"
_ERROR = f"vm_state = 'error', task_state = NULL, {TOUCH}"
# The API shows a build request as the instance that is serialized in it.
_VM_STATE, _TASK_STATE = (f"""'$."nova_object.data".{field}'""" for field in ("vm_state", "task_state"))
_REQUEST_BUILDS = f"JSON_VALUE(t.instance, {_VM_STATE}) = 'building'"
_REQUEST_ERROR = f"instance = JSON_SET(instance, {_VM_STATE}, 'error', {_TASK_STATE}, NULL), {TOUCH}"
_MIGRATING = sql_list(("accepted", "queued", "preparing", "running", "pre-migrating", "migrating",
                       "post-migrating"))
_SLOW_TASKS = ("migrating", "resize_migrating", "image_snapshot", "image_pending_upload", "image_uploading",
               "image_backup", "shelving_image_pending_upload", "shelving_image_uploading", "spawning",
               "block_device_mapping", "rebuild_spawning")
_BUILD_TASKS = ("building", "scheduling", "networking", "block_device_mapping", "spawning")

_RULES = (
    # A compute that has only been slow to claim it goes on with the build, and resets this state.
    Rule(SERVER.name, "sent to no compute, marked as error", _INSTANCES,
         f"t.deleted = 0 AND t.vm_state = 'building' AND t.host IS NULL AND {INTERRUPTED}", _ERROR,
         key="uuid", lost_with=_CONDUCTOR),
    Rule(SERVER.name, "never scheduled, marked as error", _REQUESTS, f"{_REQUEST_BUILDS} AND {INTERRUPTED}",
         _REQUEST_ERROR, key="instance_uuid", lost_with=_CONDUCTOR),
)
_END_MIGRATIONS = (f"UPDATE nova.migrations SET status = 'error', {TOUCH}"
                   f" WHERE instance_uuid = @id AND deleted = 0 AND status IN {_MIGRATING}",)
_LISTINGS = (
    Listing(SERVER.name, _INSTANCES,
            "t.deleted = 0 AND (t.task_state IS NOT NULL OR t.vm_state = 'building')",
            status="COALESCE(t.task_state, t.vm_state)", key="uuid", host="t.host", unit=COMPUTE_UNIT,
            slow=_SLOW_TASKS,
            repairs=(Repair((*_BUILD_TASKS, "rebuilding", "rebuild_block_device_mapping", "rebuild_spawning"),
                            "mark as error", _ERROR),
                     Repair((), "end its task", f"task_state = NULL, {TOUCH}", Evidence.ON_ITS_HOST,
                            _END_MIGRATIONS),
                     Repair((), "mark as error", _ERROR, Evidence.NO_DOMAIN, _END_MIGRATIONS)),
            advice="see virsh list --all on the computes: the instance may have moved"),
    Listing(SERVER.name, _REQUESTS, _REQUEST_BUILDS, status="'scheduling'", key="instance_uuid",
            repairs=(Repair((), "mark as error", _REQUEST_ERROR),)),
    Listing("incoming migration", "nova.migrations", f"t.deleted = 0 AND t.status IN {_MIGRATING}",
            host="t.dest_compute", unit=COMPUTE_UNIT, slow=("running", "migrating"), can_be_stuck=False),
)

WORK = DaemonWork(
    heartbeats="SELECT CONCAT('nova ', id), host, last_seen_up, 10 FROM nova.services"
               " WHERE deleted = 0 AND `binary` IN ('nova-conductor', 'nova-scheduler')",
    rules=_RULES, listings=_LISTINGS,
    disabled=f"SELECT '{COMPUTE_UNIT}', host, disabled_reason FROM nova.services"
             " WHERE deleted = 0 AND disabled = 1 AND `binary` = 'nova-compute'")
