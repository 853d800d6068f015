"""The SQL that reads and corrects Nova's records. Nova has no API or command that changes an instance's host.

Three keys in an instance's system metadata carry the work from one run of a restore to the next.
"""
# ruff: noqa: S608 - every value goes through _text

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterable, Iterator, Sequence

from fournines.layers.nova_compute.restore.domains import Domain
from fournines.layers.nova_compute.restore.reconcile import Correction, Record

_HELD = "'fournines_held'"
"""The restore has locked it. The value is the earlier ``locked_by``."""
_MOVED = "'fournines_moved'"
"""Its ports and allocations are still those of its former compute."""
_STALLED = "'fournines_stalled'"
"""Its disks are stalled, unless it has been started since this row was created."""
_METADATA = "nova.instance_system_metadata"
_FINISHED = "('confirmed', 'reverted', 'error', 'failed', 'completed', 'cancelled', 'done')"
_ROW_NUMBER = re.compile(r"instance-([0-9a-f]{8})")


def _has(key: str) -> str:
    return f"EXISTS (SELECT 1 FROM {_METADATA} WHERE instance_uuid = i.uuid AND `key` = {key})"


def _text(value: str) -> str:
    """A string literal that needs no escaping."""
    return f"_utf8mb4 x'{value.encode().hex()}'"


RECORDS = f"""
SELECT JSON_ARRAY(uuid, display_name, host, vm_state, power_state, task_state,
                  (SELECT GROUP_CONCAT(volume_id) FROM nova.block_device_mapping
                   WHERE instance_uuid = i.uuid AND deleted = 0),
                  locked_by = 'admin' AND {_has(_HELD)})
FROM nova.instances i WHERE deleted = 0 ORDER BY id;"""
MOVED = f"SELECT uuid, host FROM nova.instances i WHERE deleted = 0 AND host IS NOT NULL AND {_has(_MOVED)};"
# A compute that was added after the backup gets its row in compute_nodes only when its nova-compute starts.
FINISH_MOVES = f"""
UPDATE nova.instances i JOIN nova.compute_nodes c ON c.host = i.host AND c.deleted = 0
SET i.compute_id = c.id, i.node = c.hypervisor_hostname WHERE {_has(_MOVED)};
DELETE FROM {_METADATA} WHERE `key` = {_MOVED};"""
# Nova gives an action a message if it fails.
STALLED = f"""
SELECT i.uuid, i.vm_state FROM nova.instances i
JOIN {_METADATA} m ON m.instance_uuid = i.uuid AND m.`key` = {_STALLED}
WHERE i.deleted = 0 AND i.vm_state != 'stopped' AND NOT (
    i.vm_state != 'error' AND i.task_state IS NULL AND EXISTS (
        SELECT 1 FROM nova.instance_actions a WHERE a.instance_uuid = i.uuid
        AND a.action IN ('reboot', 'start') AND a.start_time >= m.created_at AND a.message IS NULL))
ORDER BY i.id;"""
FORGET_STALLED = f"DELETE FROM {_METADATA} WHERE `key` = {_STALLED};"


def mark_stalled(instances: Iterable[str]) -> str:
    """The statements after which ``STALLED`` lists these instances, until each has been restarted."""
    return "".join(_note(_text(uuid), _STALLED, "''", f"NOT {_has(_STALLED)}") + ";\n" for uuid in instances)


def parse_records(output: str) -> tuple[Record, ...]:
    """Parse the result of ``RECORDS``."""
    rows = (json.loads(line) for line in output.split("\n") if line)
    return tuple(Record(uuid, title or "", host or "", state or "", power or 0, task or "",
                        frozenset(volumes.split(",") if volumes else ()), bool(held))
                 for uuid, title, host, state, power, task, volumes, held in rows)


def correct(corrections: Sequence[Correction], domains: Sequence[Domain], unchecked: Collection[str]) -> str:
    """The statements that record what the computes have. Each instance changes in one transaction."""
    hosts = dict.fromkeys(domain.host for domain in domains)
    transactions = (("BEGIN", *_statements(each, unchecked), "COMMIT") for each in corrections)
    statements = (*map(_register, hosts), *(each for group in transactions for each in group),
                  *_skip_used_names(domains))
    return "".join(f"{each};\n" for each in statements)


def _register(host: str) -> str:
    """nova-compute refuses to start with domains on a host that the database does not know."""
    return ("INSERT INTO nova.services (created_at, uuid, host, `binary`, topic, report_count, disabled, "
            f"forced_down, deleted, version) SELECT UTC_TIMESTAMP(), UUID(), {_text(host)}, 'nova-compute', "
            "'compute', 0, 0, 0, 0, MAX(version) FROM nova.services WHERE deleted = 0 "
            f"HAVING SUM(`binary` = 'nova-compute' AND host = {_text(host)}) = 0")


def _skip_used_names(domains: Iterable[Domain]) -> Iterator[str]:
    """A domain is named after its row. A new instance must not get the name of one that Nova has lost."""
    if numbers := [int(match[1], 16) for each in domains if (match := _ROW_NUMBER.fullmatch(each.name))]:
        yield f"ALTER TABLE nova.instances AUTO_INCREMENT = {max(numbers) + 1}"


def _statements(correction: Correction, unchecked: Collection[str]) -> Iterator[str]:
    new, uuid = correction.new, _text(correction.new.uuid)
    task = _text(new.task_state) if new.task_state else "NULL"
    yield (f"UPDATE nova.instances SET vm_state = {_text(new.vm_state)}, power_state = {new.power_state:d}, "
           f"task_state = {task}, updated_at = UTC_TIMESTAMP() WHERE uuid = {uuid}")
    if correction.moved:
        host = _text(new.host)
        yield (f"UPDATE nova.instances SET host = {host}, node = {_text(correction.hypervisor)}, "
               f"compute_id = (SELECT MAX(id) FROM nova.compute_nodes WHERE host = {host} AND deleted = 0) "
               f"WHERE uuid = {uuid}")
        yield _note(uuid, _MOVED, "''")
    # The source of an evacuation destroys its domain when nova-compute starts, even if it has moved back.
    sources = ", ".join(map(_text, (new.host, *(unchecked if correction.hold else ()))))
    yield (f"UPDATE nova.migrations SET status = 'completed' WHERE instance_uuid = {uuid} "
           f"AND status = 'done' AND source_compute IN ({sources})")
    if new.vm_state != "resized":
        yield (f"UPDATE nova.migrations SET status = 'error' WHERE instance_uuid = {uuid} "
               f"AND status NOT IN {_FINISHED}")
    if correction.old.held:
        yield from _unlock(uuid)
    if correction.hold:
        yield from _lock(uuid, f"fournines restore: {correction.hold}"[:255])


def _note(uuid: str, key: str, value: str, only_if: str = "TRUE") -> str:
    return (f"INSERT INTO {_METADATA} (created_at, deleted, instance_uuid, `key`, value) "
            f"SELECT UTC_TIMESTAMP(), 0, uuid, {key}, {value} FROM nova.instances i "
            f"WHERE uuid = {uuid} AND {only_if}")


def _lock(uuid: str, reason: str) -> Iterator[str]:
    """Only an administrator can start, reboot or unlock it then."""
    yield f"DELETE FROM {_METADATA} WHERE instance_uuid = {uuid} AND `key` = {_HELD}"
    yield _note(uuid, _HELD, "locked_by")
    yield _note(uuid, "'locked_reason'", _text(reason), "locked_by IS NULL")
    yield f"UPDATE nova.instances SET locked = 1, locked_by = 'admin' WHERE uuid = {uuid}"


def _unlock(uuid: str) -> Iterator[str]:
    """A lock that the instance had in the backup stays, with its reason."""
    yield (f"UPDATE nova.instances i JOIN {_METADATA} m ON m.instance_uuid = i.uuid AND m.`key` = {_HELD} "
           f"SET i.locked_by = m.value, i.locked = m.value IS NOT NULL WHERE i.uuid = {uuid}")
    yield (f"DELETE FROM {_METADATA} WHERE instance_uuid = {uuid} AND (`key` = {_HELD} OR `key` = "
           f"'locked_reason' AND (SELECT locked_by FROM nova.instances WHERE uuid = {uuid}) IS NULL)")
