"""The current state, from the output of commands on the nodes: is redundancy already lost?"""

from __future__ import annotations

import re
from collections import Counter

from fournines.audit.cloud import Cloud, File
from fournines.audit.parsers import crm_mon, drbd_status, wsrep_status
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.galera import servers
from fournines.findings import Severity

_OUTAGE_S = 1800.0
"""The length of a planned outage that should not need a full state transfer."""

_DEFAULT_GCACHE = 128 << 20
_UNITS = {"": 1, "K": 1 << 10, "M": 1 << 20, "G": 1 << 30, "T": 1 << 40}
_MEMBER = {"unclean": "is unclean and not yet fenced", "pending": "is still joining"}
_MEMBER_BY_HAND = {"standby": "is in standby", "maintenance": "is in maintenance"}
_RESOURCE = {"failed": "has failed", "blocked": "is blocked after a failed stop",
             "orphaned": "is running, but no longer configured"}


def _clusters(cloud: Cloud) -> list[tuple[File, crm_mon.Document]]:
    """Each cluster once, preferably from a node that has a DC."""
    found: dict[frozenset[str], tuple[File, crm_mon.Document]] = {}
    for file, state in cloud.documents(crm_mon.Document):
        names = frozenset(each.name for each in state.members)
        if names not in found or not found[names][1].coordinator:
            found[names] = file, state
    return list(found.values())


@rule("PCM026", Severity.ERROR, Effect.OUTAGE, "The cluster has failures now",
      consequence="Redundancy is reduced, so the next failure can cause an outage.",
      fix="repair the cause, then run crm_resource --cleanup",
      source="crm_mon(8)")
def present_failures(cloud: Cloud) -> Hits:
    for file, state in _clusters(cloud):
        if not state.coordinator:
            yield Hit(file.at(), "there is no designated controller (DC), so nothing is scheduled")
        elif not state.quorum:
            yield Hit(file.at(), "there is no quorum")
        for member in state.members:
            if not member.states & {"online", "standby"}:
                yield Hit(file.at(member.line), f"{member.name} is offline")
            for name in sorted(member.states & _MEMBER.keys()):
                yield Hit(file.at(member.line), f"{member.name} {_MEMBER[name]}")
            for name in sorted(member.states & _MEMBER_BY_HAND.keys()):
                yield Hit(file.at(member.line), f"{member.name} {_MEMBER_BY_HAND[name]}", Severity.WARNING)
        yield from _resources(file, state)
        for each in state.failures:
            yield Hit(file.at(each.line), f"{each.resource} has failed {each.count} times on {each.node}",
                      Severity.WARNING)


def _resources(file: File, state: crm_mon.Document) -> Hits:
    active = {each.id for each in state.resources if "active" in each.states}
    stopped: set[str] = set()
    for each in state.resources:
        for name in sorted(each.states & _RESOURCE.keys()):
            yield Hit(file.at(each.line), f"{each.id} {_RESOURCE[name]}")
        if "managed" not in each.states:
            yield Hit(file.at(each.line), f"{each.id} is not managed: nothing restarts it", Severity.WARNING)
        if each.id not in active | stopped and each.target_role.lower() != "stopped":
            stopped.add(each.id)
            yield Hit(file.at(each.line), f"{each.id} is not running on any node")


@rule("FEN007", Severity.WARNING, Effect.UNKNOWN, "Fencing is untested",
      consequence="A broken fencing device shows only when a node fails.",
      fix="fence each node once during maintenance: stonith_admin --reboot NODE",
      source="stonith_admin(8), --history; crm_mon(8), --fence-history")
def unproven_fencing(cloud: Cloud) -> Hits:
    for file, state in _clusters(cloud):
        done = {each.target for each in state.fenced if each.status == "success"}
        last = {each.target: each for each in reversed(state.fenced)}
        for member in state.members if state.history else ():
            failed = last.get(member.name)
            if failed is not None and failed.status == "failed":
                yield Hit(file.at(failed.line), f"the last attempt to fence {member.name} failed",
                          Severity.ERROR)
            elif member.name not in done:
                yield Hit(file.at(member.line), f"the history has no successful fencing of {member.name}")


@rule("DRB010", Severity.ERROR, Effect.DATA, "A DRBD replica cannot take over now",
      consequence="A failover loses data, or is refused.",
      fix="reconnect and wait for the resync; after a split-brain, discard one side by hand",
      source="drbdsetup(8), status; DRBD 8.4 User's Guide, /proc/drbd")
def unhealthy_replica(cloud: Cloud) -> Hits:
    for file, state in cloud.documents(drbd_status.Document):
        for each in state.resources:
            for disk in each.disks:
                if disk != "UpToDate":
                    yield Hit(file.at(), f"{each.name}: the disk here is {disk}")
            for peer in each.peers:
                if peer.connection != "Connected":
                    yield Hit(file.at(), f"{each.name}: the connection to {peer.name} is {peer.connection}")
                    continue
                if each.role == peer.role == "Primary":
                    yield Hit(file.at(), f"{each.name} is primary here and on {peer.name}")
                for disk in peer.disks:
                    if disk != "UpToDate":
                        yield Hit(file.at(), f"{each.name}: the disk of {peer.name} is {disk}")
                if peer.out_of_sync_kib:
                    yield Hit(file.at(),
                              f"{each.name}: {peer.out_of_sync_kib} KiB are out of sync on {peer.name}")


_DESIRED = {"wsrep_cluster_status": "Primary", "wsrep_local_state": "4", "wsrep_ready": "ON",
            "wsrep_connected": "ON"}


def _members(cloud: Cloud) -> list[tuple[File, wsrep_status.Document]]:
    """The states of servers that have a Galera provider. Every MariaDB has these variables."""
    return [(file, state) for file, state in cloud.documents(wsrep_status.Document)
            if (name := state.entry("wsrep_provider_name")) is not None and name.value]


@rule("GAL014", Severity.ERROR, Effect.OUTAGE, "A Galera node is unhealthy now",
      consequence="Redundancy is reduced, so the next failure can stop the database.",
      fix="find the cause in its error log, and let it rejoin",
      source="Galera manual, monitoring the cluster")
def unhealthy_member(cloud: Cloud) -> Hits:
    members = _members(cloud)
    expected = max((len(server.members) for server in servers(cloud)), default=0)
    uuids = Counter(entry.value for _, state in members if (entry := state.entry("wsrep_cluster_state_uuid")))
    for file, state in members:
        for name, desired in _DESIRED.items():
            entry = state.entry(name)
            if entry is not None and entry.value.lower() != desired.lower():
                yield Hit(file.at(entry.line), f"{name} is {entry.value}, and not {desired}")
        size, uuid = state.entry("wsrep_cluster_size"), state.entry("wsrep_cluster_state_uuid")
        if size is not None and size.value.isdecimal() and int(size.value[:9]) < max(expected, len(members)):
            yield Hit(file.at(size.line), f"it sees {size.value} of {max(expected, len(members))} members")
        if uuid is not None and uuid.value != uuids.most_common(1)[0][0]:
            yield Hit(file.at(uuid.line), "it belongs to a different cluster than the others")
        paused = state.entry("wsrep_flow_control_paused")
        if paused is not None and _number(paused.value) > 0.1:
            yield Hit(file.at(paused.line),
                      f"flow control paused writes for {_number(paused.value):.0%} of the time",
                      Severity.WARNING)


@rule("GAL008", Severity.WARNING, Effect.SLOW, "The gcache is too small for a short outage",
      consequence="A node that was down for maintenance needs a full state transfer, which loads a donor.",
      fix="set gcache.size in wsrep_provider_options to what is written during the longest planned outage",
      source="Galera manual, galera parameters: gcache.size")
def small_cache(cloud: Cloud) -> Hits:
    caches = {server.node: server.provider_options.get("gcache.size", "") for server in servers(cloud)}
    for file, state in _members(cloud):
        told = [state.entry(name) for name in ("wsrep_replicated_bytes", "wsrep_received_bytes")]
        uptime = state.entry("uptime")
        up_s = _number(uptime.value) if uptime is not None else 0.0
        written = sum(_number(entry.value) for entry in told if entry is not None)
        size = _bytes(caches.get(file.node, ""))
        needed = written / up_s * _OUTAGE_S if up_s > _OUTAGE_S else 0.0
        if size is not None and needed > size:
            yield Hit(file.at(), f"{needed / 1e6:.0f} MB are written in half an hour, and the cache holds "
                                 f"{size / 1e6:.0f} MB")


def _number(text: str) -> float:
    return float(text) if re.fullmatch(r"[0-9]{1,18}(?:\.[0-9]{1,9})?", text) else 0.0


def _bytes(text: str) -> int | None:
    """Parse a Galera size such as ``1G``. The default if it is empty, None if it is invalid."""
    match = re.fullmatch(r"([0-9]{1,15})([KMGT]?)", text.strip().upper())
    if match is None:
        return None if text else _DEFAULT_GCACHE
    return int(match[1]) * _UNITS[match[2]]
