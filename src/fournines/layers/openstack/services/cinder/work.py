"""The work of Cinder's daemons.

Cinder's table ``workers`` names the daemon that has claimed a volume or snapshot, and Cinder's own cleanup
settles those rows; see ``node/cinder_work.py``. A backup names its host. The repairs of backups end as
cinder-backup's own do when it starts, and change a backup together with the volume that it locks.
"""

from __future__ import annotations

from fournines.layers.openstack.tenant_work.description import (
    TOUCH,
    Correction,
    Daemon,
    DaemonWork,
    Evidence,
    Listing,
    Repair,
    sql_list,
    unchanged_for,
)
from fournines.layers.openstack.tenant_work.resources import BACKUP, SNAPSHOT, VOLUME

SCHEDULER_UNIT, VOLUME_UNIT = "cinder-scheduler.service", "cinder-volume.service"
SINGLE_UNIT, BACKUP_UNIT = "cinder-volume-single.service", "cinder-backup.service"
VOLUME_DAEMONS = (Daemon(SCHEDULER_UNIT, ("cinder-scheduler",)), Daemon(VOLUME_UNIT, ("cinder-volume",)),
                  Daemon(SINGLE_UNIT, ("cinder-volume",)))
_BACKUP_DAEMON = Daemon(BACKUP_UNIT, ("cinder-backup",), is_addressed=True)
_ALL_DAEMONS = (*VOLUME_DAEMONS, _BACKUP_DAEMON)

_VOLUMES, _SNAPSHOTS, _BACKUPS = "cinder.volumes", "cinder.snapshots", "cinder.backups"
_NODE = "SUBSTRING_INDEX(s.host, '@', 1)"
_CLAIM = "FROM cinder.workers w JOIN cinder.services s ON s.id = w.service_id WHERE w.resource_id = t.id"
_IS_CLAIMED = f"EXISTS (SELECT 1 {_CLAIM})"
_CLAIMED_BY = f"(SELECT {_NODE} {_CLAIM} LIMIT 1)"
# A back end that one controller at a time runs is in no Cinder cluster, and its host is no node's name.
_IN_SINGLE = (f"EXISTS (SELECT 1 {_CLAIM} AND s.`binary` = 'cinder-volume'"
              " AND COALESCE(s.cluster_name, '') = '')")
_ERROR = f"status = 'error', {TOUCH}"
_AVAILABLE = f"status = 'available', {TOUCH}"
_USABLE_STATUS = "IF(attach_status = 'attached', 'in-use', 'available')"
_USABLE = f"status = {_USABLE_STATUS}, {TOUCH}"
_NOT_RESTORED = f"status = IF(status = 'creating', 'error', 'error_restoring'), {TOUCH}"
_FAILED_BACKUP = f"{_ERROR}, fail_reason = 'The request was lost. Delete this backup, and try again.'"


def _is(*states: str) -> str:
    return f"t.deleted = 0 AND t.status IN {sql_list(states)}"


def _backup(status: str, condition: str) -> str:
    """The condition that there is such a backup ``b``."""
    return (f"EXISTS (SELECT 1 FROM {_BACKUPS} b WHERE b.deleted = 0 AND b.status = '{status}'"
            f" AND {condition})")


def _its_volume_is(status: str) -> str:
    return f"EXISTS (SELECT 1 FROM {_VOLUMES} v WHERE v.id = t.volume_id AND v.status = '{status}')"


def _in_backup(column: str) -> str:
    """The condition that the backup ``@id`` refers to the row ``t``."""
    return f"t.id = (SELECT {column} FROM {_BACKUPS} WHERE id = @id)"


_IS_RESTORED = _backup("restoring", "b.restore_volume_id = t.id")
_VOLUME_IS_READ = _backup("creating",
                          "(b.temp_volume_id = t.id OR b.volume_id = t.id AND b.snapshot_id IS NULL)")
_SNAPSHOT_IS_READ = _backup("creating", "b.snapshot_id = t.id")
_NO_LONGER_READ = f"{_is('backing-up')} AND NOT {_VOLUME_IS_READ}"
_SNAPSHOT_NO_LONGER_READ = f"{_is('backing-up')} AND NOT {_SNAPSHOT_IS_READ}"

_RECORD_DELETION = (
    "INSERT IGNORE INTO cinder.workers (created_at, updated_at, deleted, resource_type, resource_id, status)"
    f" SELECT UTC_TIMESTAMP(), UTC_TIMESTAMP(), 0, 'Volume', t.id, t.status FROM {_VOLUMES} t")
_RELEASE_SOURCE = (
    f"UPDATE {_VOLUMES} t SET {_USABLE} WHERE {_in_backup('IF(snapshot_id IS NULL, volume_id, NULL)')}"
    f" AND {_NO_LONGER_READ}",
    f"UPDATE {_SNAPSHOTS} t SET {_AVAILABLE} WHERE {_in_backup('snapshot_id')}"
    f" AND {_SNAPSHOT_NO_LONGER_READ}",
    # These are the rows of a deletion that no daemon has claimed, which the watchdog has Cinder resume.
    f"UPDATE {_VOLUMES} t SET status = 'deleting', {TOUCH} WHERE {_in_backup('temp_volume_id')}"
    f" AND {_NO_LONGER_READ}",
    f"{_RECORD_DELETION} WHERE {_in_backup('temp_volume_id')} AND {_is('deleting')}")
_FAIL_TARGET = (f"UPDATE {_VOLUMES} t SET {_NOT_RESTORED} WHERE {_in_backup('restore_volume_id')}"
                f" AND {_is('restoring-backup', 'creating')}")
_RELEASE_SNAPSHOT = f"UPDATE {_SNAPSHOTS} t SET {_AVAILABLE} WHERE t.volume_id = @id AND {_is('restoring')}"
BACKUPS = Listing(
    BACKUP.name, _BACKUPS, _is(*BACKUP.transitional), host="t.host", addressed="t.host", unit=BACKUP_UNIT,
    slow="t.host IS NOT NULL",
    repairs=(Repair(_is("creating"), "mark as error, and release its source", _FAILED_BACKUP, _ALL_DAEMONS,
                    further=_RELEASE_SOURCE),
             Repair(_is("deleting"), "mark as error", _FAILED_BACKUP, (_BACKUP_DAEMON,)),
             Repair(_is("restoring"), "mark as available, and its target as failed", _AVAILABLE,
                    _ALL_DAEMONS, further=(_FAIL_TARGET,))))

_COPYING = ("downloading", "uploading", "retyping", "reverting", "backing-up", "restoring-backup")
_VOLUME_REPAIRS = (
    Repair(f"{_is('creating', 'downloading', 'deleting')} AND NOT {_IS_RESTORED}", "mark as error", _ERROR,
           VOLUME_DAEMONS),
    Repair(_is("reverting"), "mark as error, and its snapshot as available", _ERROR, VOLUME_DAEMONS,
           further=(_RELEASE_SNAPSHOT,)),
    Repair(f"{_is('restoring-backup')} AND NOT {_IS_RESTORED}", "mark as error_restoring", _NOT_RESTORED,
           _ALL_DAEMONS),
    Repair(_is("uploading"), "mark as usable", _USABLE, VOLUME_DAEMONS),
    Repair(f"{_NO_LONGER_READ} AND t.use_quota", "mark as usable", _USABLE, _ALL_DAEMONS),
    Repair(f"{_NO_LONGER_READ} AND NOT t.use_quota", "mark the clone as error", _ERROR, _ALL_DAEMONS),
    Repair(_is("extending"), "mark as usable, with its old size", _USABLE, VOLUME_DAEMONS,
           Evidence.SAME_SIZE))
_SNAPSHOT_REPAIRS = (
    Repair(f"{_is('creating', 'deleting')} AND NOT {_its_volume_is('deleting')}", "mark as error", _ERROR,
           VOLUME_DAEMONS),
    Repair(f"{_is('restoring')} AND NOT {_its_volume_is('reverting')}", "mark as available", _AVAILABLE,
           VOLUME_DAEMONS),
    Repair(_SNAPSHOT_NO_LONGER_READ, "mark as available", _AVAILABLE, _ALL_DAEMONS))
ATTACHING = ("attaching", "detaching")
"""The states that are Nova's work."""
_LISTINGS = (
    Listing(VOLUME.name, _VOLUMES, _is(*(state for state in VOLUME.transitional if state not in ATTACHING)),
            host=f"COALESCE({_CLAIMED_BY}, IF({_is('uploading', 'retyping')}, '*', NULL))", unit=VOLUME_UNIT,
            slow=f"({_is(*_COPYING)} OR {_IS_CLAIMED} OR {_IS_RESTORED})",
            location="CONCAT(t.host, ' ', t.size)", related="COALESCE(t._name_id, t.id)",
            repairs=_VOLUME_REPAIRS,
            advice="a backup or restore that locks it releases it; otherwise compare it with its back end, "
                   "then run openstack volume set --state"),
    Listing(SNAPSHOT.name, _SNAPSHOTS, _is(*SNAPSHOT.transitional), host=_CLAIMED_BY, unit=VOLUME_UNIT,
            slow=f"({_is('backing-up', 'restoring')} OR {_IS_CLAIMED})", repairs=_SNAPSHOT_REPAIRS,
            advice="the job on its backup or volume releases it"),
    BACKUPS,
    *(Listing(kind.name, table, f"{_is(*kind.transitional)} AND {_IN_SINGLE}", host="'*'", unit=SINGLE_UNIT,
              slow="TRUE", can_be_stuck=False)
      for kind, table in ((VOLUME, _VOLUMES), (SNAPSHOT, _SNAPSHOTS))))

# For the watchdog. Each row ends with the place and image of a volume that no client may have open.
_IMAGE = "v.host, COALESCE(v._name_id, v.id)"
CLAIMS_OF_HOST = (
    f"SELECT CONCAT(s.host, ':', w.resource_id), {_IMAGE} FROM cinder.workers w"
    f" JOIN cinder.services s ON s.id = w.service_id LEFT JOIN {_VOLUMES} v ON v.id = w.resource_id"
    f" AND v.status <> 'deleting' AND v.attach_status <> 'attached' WHERE {_NODE} = %(host)s"
    # A scheduler's claim stays while the request waits for the back end that it has chosen.
    f" AND NOT EXISTS (SELECT 1 FROM {_VOLUMES} placed WHERE placed.id = w.resource_id"
    " AND placed.host IS NOT NULL AND s.`binary` = 'cinder-scheduler')")
# The API sets the status, and only then adds the row of the work. Unlike a reset of the status, it also sets
# terminated_at, which proves that the owner has asked for this deletion.
_UNRECORDED_DELETIONS = Listing(
    VOLUME.name, _VOLUMES,
    f"{_is('deleting')} AND t.host IS NOT NULL AND t.terminated_at >= t.updated_at - INTERVAL 60 SECOND"
    f" AND {unchanged_for(60)} AND NOT EXISTS (SELECT 1 FROM cinder.workers w WHERE w.resource_id = t.id)",
    repairs=(Repair("TRUE", "its deletion was never sent: record it", TOUCH, (),
                    further=(f"{_RECORD_DELETION} WHERE t.id = @id",)),))
# While cinder-volume makes the temporary clone, it has the work and not the backup's host.
ON_HOST = (f"t.host = %(host)s AND {unchanged_for(30)} AND NOT EXISTS (SELECT 1 FROM {_VOLUMES} c"
           " WHERE c.deleted = 0 AND c.status = 'creating' AND NOT c.use_quota"
           " AND c.display_name = CONCAT('backup-vol-', t.volume_id))")
BACKUPS_OF_HOST = (
    f"SELECT t.id, {_IMAGE} FROM {_BACKUPS} t LEFT JOIN {_VOLUMES} v ON v.attach_status <> 'attached'"
    " AND v.id = CASE t.status WHEN 'restoring' THEN t.restore_volume_id"
    " WHEN 'creating' THEN COALESCE(t.temp_volume_id, t.volume_id) END"
    f" WHERE {BACKUPS.condition} AND {ON_HOST}")

# A backup that was wrongly marked as failed wrote its volume's earlier status back when it ended.
_WRONG_STATUS = Correction(
    "volumes whose status contradicts their attachments", _VOLUMES,
    f"{_is('available', 'in-use')} AND t.status <> {_USABLE_STATUS} AND t.previous_status = 'backing-up'"
    f" AND EXISTS (SELECT 1 FROM {_BACKUPS} b WHERE b.volume_id = t.id"
    " AND b.fail_reason = 'A controller was lost. Delete this backup, and try again.')", _USABLE)

WORK = DaemonWork(
    heartbeats=f"SELECT CONCAT('cinder ', s.id), {_NODE}, s.updated_at, 10 FROM cinder.services s"
               " WHERE s.deleted = 0",
    listings=_LISTINGS, corrections=(_WRONG_STATUS,), abandoned=(_UNRECORDED_DELETIONS,),
    disabled=f"SELECT '{BACKUP_UNIT}', host, disabled_reason FROM cinder.services"
             " WHERE deleted = 0 AND disabled = 1 AND `binary` = 'cinder-backup'")
