"""Decide how Nova's restored records must change to agree with the computes. No I/O.

nova-compute makes its domains follow the database: it starts what the database calls running, stops what it
calls stopped, and repeats unfinished tasks. The database of a backup is older than the domains, so here the
records follow the domains. Nova then has no reason to start or stop anything.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from fournines.blueprint.node_names import name_list
from fournines.layers.nova_compute.restore.domains import Domain

POWER = {"active": 1, "paused": 3, "stopped": 4, "suspended": 7}   # nova.compute.power_state
_UNKNOWN_POWER = 0
# The states that say more than the domain's state does, and that Nova does not act on.
_WHILE_RUNNING = ("rescued", "resized")
_WHILE_STOPPED = ("resized", "shelved", "soft-delete", "error")
_WITHOUT_DOMAIN = ("building", "shelved", "shelved_offloaded", "soft-delete", "error")


@dataclass(frozen=True, slots=True)
class Record:
    """One instance in Nova's database."""

    uuid: str
    title: str
    host: str
    vm_state: str
    power_state: int
    task_state: str = ""
    volumes: frozenset[str] = frozenset()
    held: bool = False
    """An earlier comparison locked it."""


@dataclass(frozen=True, slots=True)
class Correction:
    """The change of one record."""

    old: Record
    new: Record
    hypervisor: str = ""
    """That of its domain, if it has one."""
    hold: str = ""
    """Why starting it could put two guests on one disk. It is locked if there is a reason."""

    @property
    def moved(self) -> bool:
        """Whether its ports and allocations belong to another compute now."""
        return self.new.host != self.old.host

    def __str__(self) -> str:
        old, new = (f"{each.vm_state} on {each.host or 'no compute'}" for each in (self.old, self.new))
        lock = f"; locked, because {self.hold}" if self.hold else "; unlocked" if self.old.held else ""
        return f"{self.old.uuid} {self.old.title!r}: {new}{'' if old == new else f', was {old}'}{lock}"


def corrections(records: Sequence[Record], domains: Sequence[Domain],
                unchecked: Collection[str]) -> tuple[Correction, ...]:
    """``unchecked`` are the computes whose domains are unknown. Any instance may be running there."""
    by_instance, users = defaultdict(list), defaultdict(list)
    for domain in domains:
        by_instance[domain.uuid].append(domain)
        for volume in domain.volumes if domain.runs else ():
            users[volume].append(domain.uuid)
    found = (_correction(record, by_instance[record.uuid], users, unchecked) for record in records
             if record.vm_state != "deleted" and record.task_state != "deleting")
    return tuple(each for each in found if each.new != each.old or each.hold)


def _correction(record: Record, own: Sequence[Domain], users: Mapping[str, Sequence[str]],
                unchecked: Collection[str]) -> Correction:
    running = [each for each in own if each.runs]
    # A compute keeps the stopped domain of an evacuated instance until its nova-compute starts again.
    domain = min(running or own, key=lambda each: each.host != record.host, default=None)
    new = _following(record, domain) if domain else _without_domain(record, bool(unchecked))
    if len(running) > 1:
        hold = f"it runs on {name_list(each.host for each in running)}"
    elif not running and unchecked:
        hold = f"it may be running on {name_list(unchecked)}"
    else:
        hold = _volume_conflict(record, running, users)
    return Correction(record, replace(new, held=bool(hold)), domain.hypervisor if domain else "", hold)


def _following(record: Record, domain: Domain) -> Record:
    kept = {"active": _WHILE_RUNNING, "stopped": _WHILE_STOPPED}.get(domain.state, ())
    state = record.vm_state if domain.host == record.host and _has_state(record, kept) else domain.state
    return replace(record, host=domain.host, vm_state=state, power_state=POWER[domain.state], task_state="")


def _without_domain(record: Record, may_exist: bool) -> Record:
    """Nova neither starts nor stops an instance in the state error, wherever its domain turns up."""
    if not record.host or _has_state(record, _WITHOUT_DOMAIN):
        # Nova gives up an unfinished build by itself.
        return record if record.vm_state == "building" else replace(record, task_state="",
                                                                    power_state=_inactive(record))
    if may_exist:
        return replace(record, vm_state="error", power_state=_UNKNOWN_POWER, task_state="")
    return replace(record, vm_state="stopped", power_state=POWER["stopped"], task_state="")


def _inactive(record: Record) -> int:
    return _UNKNOWN_POWER if record.power_state == POWER["active"] else record.power_state


def _has_state(record: Record, states: Collection[str]) -> bool:
    """The state error does not count if an earlier comparison has set it."""
    return record.vm_state in states and not (record.held and record.vm_state == "error")


def _volume_conflict(record: Record, running: Sequence[Domain], users: Mapping[str, Sequence[str]]) -> str:
    """A start or a hard reboot attaches the recorded volumes, whichever instance has them by now."""
    for volume in sorted(record.volumes.difference(*(each.volumes for each in running))):
        if others := users.get(volume):
            return f"its volume {volume} is in use by the instance {others[0]}"
    return ""


def with_lost_sessions(records: Sequence[Record], changes: Sequence[Correction],
                       domains: Sequence[Domain]) -> tuple[str, ...]:
    """The instances whose QEMU had a session with Ceph's former monitors, unless a reboot is unsafe."""
    free = {record.uuid for record in records} - {each.new.uuid for each in changes if each.hold}
    return tuple(each.uuid for each in domains if each.runs and each.uses_rbd and each.uuid in free)


def unknown_domains(records: Sequence[Record], domains: Sequence[Domain]) -> tuple[Domain, ...]:
    """The instances that were created after the backup. Nova leaves them alone."""
    known = {record.uuid for record in records}
    return tuple(domain for domain in domains if domain.uuid not in known)


def unrecorded_attachments(records: Sequence[Record], domains: Sequence[Domain]) -> dict[str, str]:
    """The volumes that were attached to known instances after the backup, each with its instance."""
    recorded = {record.uuid: record.volumes for record in records}
    return {volume: domain.uuid for domain in domains if domain.runs and domain.uuid in recorded
            for volume in sorted(domain.volumes - recorded[domain.uuid])}
