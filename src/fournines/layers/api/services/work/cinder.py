"""The work of Cinder's daemons.

Cinder's table ``workers`` names the daemon that creates or deletes a volume, and Cinder's own cleanup settles
those rows; see ``node/cinder_work.py``. The rules here cover the rest. Those for backups do what
cinder-backup does for its own host when it starts.
"""

from __future__ import annotations

from fournines.layers.api.services.work import BACKUP, SNAPSHOT, VOLUME
from fournines.layers.api.services.work.description import (
    INTERRUPTED,
    TOUCH,
    DaemonWork,
    Evidence,
    Listing,
    Repair,
    Rule,
    sql_list,
    unchanged_for,
)

VOLUME_UNIT, BACKUP_UNIT = "cinder-volume.service", "cinder-backup.service"
_SCHEDULED = ("cinder-scheduler.service", VOLUME_UNIT)
_VOLUMES, _SNAPSHOTS, _BACKUPS = "cinder.volumes", "cinder.snapshots", "cinder.backups"
_NODE = "SUBSTRING_INDEX(s.host, '@', 1)"
_WORKER = "FROM cinder.workers w JOIN cinder.services s ON s.id = w.service_id WHERE w.resource_id = t.id"
_UNCLAIMED = f"NOT EXISTS (SELECT 1 {_WORKER} AND w.status = t.status)"
_WORKER_HOST = f"(SELECT {_NODE} {_WORKER} LIMIT 1)"
_ERROR = f"status = 'error', {TOUCH}"
_AVAILABLE = f"status = 'available', {TOUCH}"
_USABLE = f"status = IF(attach_status = 'attached', 'in-use', 'available'), {TOUCH}"
_NOT_RESTORED = f"status = IF(status = 'creating', 'error', 'error_restoring'), {TOUCH}"
_FAILED_BACKUP = f"{_ERROR}, fail_reason = 'A controller was lost. Delete this backup, and try again.'"
# Until then, the request may still wait in the dead host's queue, from which it is passed on.
_ON_DEAD_HOST = f"t.host = %(host)s AND {unchanged_for(30)}"


def _is(*states: str) -> str:
    return f"t.deleted = 0 AND t.status IN {sql_list(states)}"


def _backup(status: str, column: str, further: str = "TRUE") -> str:
    """The condition that a backup with that status refers to the row ``t``."""
    return (f"EXISTS (SELECT 1 FROM {_BACKUPS} b WHERE b.deleted = 0 AND b.status = '{status}'"
            f" AND b.{column} = t.id AND {further})")


_RESTORE_TARGET = _backup("restoring", "restore_volume_id")
_RESTORED_BY_DEAD_HOST = _backup("restoring", "restore_volume_id",
                                 "b.host = %(host)s AND b.updated_at < UTC_TIMESTAMP() - INTERVAL 30 SECOND")
_RULES = (
    Rule("backup", "marked as error", _BACKUPS, f"{_is('creating', 'deleting')} AND {_ON_DEAD_HOST}",
         _FAILED_BACKUP),
    # The drivers record the container as they begin to copy. Before that, the request passes through the
    # scheduler and cinder-volume.
    Rule("backup", "never started, marked as error", _BACKUPS,
         f"{_is('creating')} AND (t.host IS NULL OR t.container IS NULL) AND {INTERRUPTED}", _FAILED_BACKUP,
         lost_with=_SCHEDULED),
    Rule("backup", "not deleted, marked as error", _BACKUPS, f"{_is('deleting')} AND {INTERRUPTED}",
         _FAILED_BACKUP),
    Rule("volume", "half restored, marked as error", _VOLUMES,
         f"{_is('restoring-backup', 'creating')} AND {_RESTORED_BY_DEAD_HOST}", _NOT_RESTORED,
         writes_volume=True),
    Rule("backup", "its restore has failed, marked as available", _BACKUPS,
         f"{_is('restoring')} AND {_ON_DEAD_HOST} AND NOT EXISTS (SELECT 1 FROM {_VOLUMES} v"
         " WHERE v.id = t.restore_volume_id AND v.status IN ('restoring-backup', 'creating'))", _AVAILABLE),
    Rule("volume", "no restore runs, marked as error", _VOLUMES,
         f"{_is('restoring-backup')} AND NOT {_RESTORE_TARGET} AND {unchanged_for(60)}", _NOT_RESTORED,
         writes_volume=True),
    Rule("volume", "no backup runs, marked as usable", _VOLUMES,
         f"{_is('backing-up')} AND NOT {_backup('creating', 'volume_id')} AND {unchanged_for(60)}", _USABLE,
         lost_with=_SCHEDULED),
    Rule("snapshot", "no backup runs, marked as available", _SNAPSHOTS,
         f"{_is('backing-up')} AND NOT {_backup('creating', 'snapshot_id')} AND {unchanged_for(60)}",
         _AVAILABLE, lost_with=_SCHEDULED),
    # Cinder does not record who uploads a volume. An upload only reads it.
    Rule("volume", "its upload is taken for lost, marked as usable", _VOLUMES,
         f"{_is('uploading')} AND {INTERRUPTED}", _USABLE, lost_with=(VOLUME_UNIT,)),
    # The members of a group have no row in workers. The owner cannot delete what is in error_deleting.
    Rule("volume", "no daemon works on it, marked as error", _VOLUMES,
         f"{_is('creating', 'deleting')} AND t.group_id IS NULL AND {_UNCLAIMED} AND NOT {_RESTORE_TARGET}"
         f" AND {INTERRUPTED}", _ERROR, writes_volume=True, lost_with=_SCHEDULED),
    Rule("snapshot", "no daemon works on it, marked as error", _SNAPSHOTS,
         f"{_is('creating', 'deleting')} AND t.group_snapshot_id IS NULL AND {_UNCLAIMED} AND {INTERRUPTED}"
         f" AND NOT EXISTS (SELECT 1 FROM {_VOLUMES} v WHERE v.id = t.volume_id AND v.status = 'deleting')",
         _ERROR, lost_with=_SCHEDULED),
)

_ATTACHMENTS = "UPDATE cinder.volume_attachment SET {} WHERE volume_id = @id AND deleted = 0"
_VOLUME_REPAIRS = (
    Repair(("creating", "downloading", "deleting", "reverting"), "mark as error", _ERROR, Evidence.UNUSED),
    Repair(("restoring-backup",), "mark as error_restoring", _NOT_RESTORED, Evidence.UNUSED),
    Repair(("uploading", "backing-up"), "mark as usable", _USABLE),
    Repair(("extending",), "mark as usable, with its old size", _USABLE, Evidence.SAME_SIZE),
    Repair(("attaching", "detaching"), "mark as in-use",
           f"status = 'in-use', attach_status = 'attached', {TOUCH}", Evidence.ATTACHED,
           (_ATTACHMENTS.format("attach_status = 'attached'") + " AND connection_info IS NOT NULL",)),
    Repair(("attaching", "detaching"), "delete its attachments, and mark as available",
           f"{_AVAILABLE}, attach_status = 'detached'", Evidence.DETACHED,
           (_ATTACHMENTS.format("attach_status = 'detached', deleted = 1, deleted_at = UTC_TIMESTAMP()"),
            "UPDATE nova.block_device_mapping SET deleted = id, deleted_at = UTC_TIMESTAMP()"
            " WHERE volume_id = @id AND deleted = 0 AND (boot_index IS NULL OR boot_index <> 0)")),
)
_LISTINGS = (
    Listing(VOLUME.name, _VOLUMES, _is(*VOLUME.transitional), unit=VOLUME_UNIT,
            host=f"IF(t.status IN ('uploading', 'retyping'), '*', {_WORKER_HOST})",
            slow=("downloading", "uploading", "retyping", "backing-up", "restoring-backup"),
            location="CONCAT(t.host, ' ', t.size)", repairs=_VOLUME_REPAIRS,
            advice="compare it with its back end, then run openstack volume set --state"),
    Listing(SNAPSHOT.name, _SNAPSHOTS, _is(*SNAPSHOT.transitional), host=_WORKER_HOST, unit=VOLUME_UNIT,
            slow=("backing-up",),
            repairs=(Repair(("creating", "deleting"), "mark as error", _ERROR),
                     Repair(("backing-up", "restoring"), "mark as available", _AVAILABLE))),
    Listing(BACKUP.name, _BACKUPS, _is(*BACKUP.transitional), host="t.host", unit=BACKUP_UNIT,
            slow=BACKUP.transitional,
            repairs=(Repair(("creating", "deleting"), "mark as error", _ERROR),
                     Repair(("restoring",), "mark as available", _AVAILABLE))),
)

WORK = DaemonWork(
    heartbeats=f"SELECT CONCAT('cinder ', s.id), {_NODE}, s.updated_at, 10 FROM cinder.services s"
               " WHERE s.deleted = 0",
    rules=_RULES, listings=_LISTINGS,
    disabled=f"SELECT '{BACKUP_UNIT}', host, disabled_reason FROM cinder.services"
             " WHERE deleted = 0 AND disabled = 1 AND `binary` = 'cinder-backup'")
