"""Probes and invariants: what Pacemaker, Masakari and Nova know of each compute."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from typing import Any, TypeVar

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant, Members
from fournines.blueprint.drained import UnlessDrained
from fournines.blueprint.predicate import All, Evaluation, Fact, OnEvery
from fournines.blueprint.reasons import about, overall
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.resources import Runs
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.blueprint.unit_active import active
from fournines.layers.common.layer import Site
from fournines.layers.common.remote_nodes import MAY_START_NOVA, PERMITTED, REACH, RECORDED, STATES, OfCompute
from fournines.layers.pacemaker_remote import artifacts
from fournines.layers.pacemaker_remote.artifacts import BANS, RECORDS

RUNS = "instances.pacemaker_remote"
ENDED = ("finished", "failed", "ignored")
Row = TypeVar("Row")


@dataclass(frozen=True, slots=True)
class Remote:
    """A compute, as Pacemaker sees it."""

    state: str
    """online, offline, or unclean (lost and not yet fenced)."""
    watched: bool
    """Whether Pacemaker would fence it."""
    ban: str
    """Why Pacemaker does not connect to it: fenced or drained. Empty if it does."""
    fenced_at: int
    """For a ban as fenced, in seconds since the epoch."""
    fencing_failure: str
    """Why the last attempt to fence it failed. Empty if none did."""
    refusal: str = ""
    """Why it is not fenced although it is lost."""


@dataclass(frozen=True, slots=True)
class Record:
    """A compute, as Masakari and Nova record it."""

    in_nova: bool
    registered: bool
    """Whether it is a host of the failover segment."""
    busy: bool
    """Whether any compute is being recovered."""
    maintenance: bool
    """Masakari then refuses notifications of it. A recovery sets this."""
    held_down: bool
    """Whether its compute service is forced down, or disabled by a recovery."""
    recovery: str
    """The status of its last notification. Empty if it has none."""
    notified_at: int


def _parse(row: Callable[..., Row], reply: JsonValue) -> dict[str, Row]:
    with replies.or_unreadable("not a table of computes"):
        table = json.loads(replies.stdout(reply))
        return {name: row(**fields) for name, fields in sorted(table.items())}


def names(site: Site) -> tuple[str, ...]:
    """The computes."""
    return tuple(node.name for node in site.cluster.remote_nodes)


def probes(site: Site) -> tuple[Probe, ...]:
    """The controllers answer for the computes, which may be down."""
    return (Probe(STATES, dict.fromkeys(site.controllers, Run((BANS, "states"), timeout_s=30.0)),
                  partial(_parse, Remote)),
            Probe(RECORDED, dict.fromkeys(site.controllers, Run((RECORDS, "facts"), timeout_s=60.0)),
                  partial(_parse, Record), costly=True),
            Probe(PERMITTED, dict.fromkeys(names(site), Run(MAY_START_NOVA, check=False)), replies.succeeded),
            active(RUNS, artifacts.UNIT, names(site)))


def _table(snapshot: Snapshot, controllers: tuple[str, ...], probe: str) -> tuple[dict[str, Any] | None, str]:
    """The first controller's answer, or None and the reason why there is none."""
    answers = [snapshot.value(each, probe) for each in controllers]
    return next((each for each in answers if isinstance(each, dict)), None), f"{probe}: {answers[0]}"


def _recovery(remote: Remote, record: Record) -> str:
    """The status of the notification that followed its fencing. Empty if there is none yet."""
    return record.recovery if record.notified_at >= remote.fenced_at else ""


def _after_fencing(node: str, remote: Remote, record: Record | None) -> str:
    if record is None:
        return "Masakari does not answer"
    resume = f"to return it to service: fournines node resume {node}"
    match _recovery(remote, record):
        case "finished":
            return f"its instances were evacuated; {resume}"
        case "new" | "running":
            return "its instances are being evacuated"
        case "error":
            return "not all of its instances were evacuated, and Masakari will try again"
        case "failed" | "ignored" as status:
            return (f"its recovery has the status {status}, so instances may be left on it (see openstack "
                    f"notification list); {resume}")
    if record.maintenance or not record.registered:
        return ("nothing is evacuated, because " + ("Masakari has it on maintenance" if record.maintenance
                                                    else "it is not a host of Masakari's segment"))
    return "Masakari has not been notified yet (see journalctl -u pacemaker on the controllers)"


def _unwatched(node: str, remote: Remote, record: Record | None) -> str:
    """Why Pacemaker would not fence the compute now."""
    if remote.state == "unclean" and remote.refusal:
        return (f"has lost its connection, and is not fenced because {remote.refusal}. Pacemaker keeps "
                "trying to connect. If it has failed, make sure that it is off, and run on a controller: "
                f"stonith_admin --confirm {node}")
    if remote.state == "unclean" and remote.fencing_failure:
        return (f"is lost, and fencing it has failed ({remote.fencing_failure}). Nothing is evacuated, "
                "because its instances may still run. Make its BMC reachable; or make sure that it is off, "
                f"and run on a controller: stonith_admin --confirm {node}")
    if remote.state == "unclean":
        return "is lost, and nothing is evacuated until it has been fenced"
    if remote.ban == "fenced":
        at = datetime.fromtimestamp(remote.fenced_at, UTC).isoformat(timespec="seconds")
        return f"was fenced at {at}, and {_after_fencing(node, remote, record)}"
    if remote.ban:
        return f"is drained, so it is not fenced; to end that: fournines node resume {node}"
    if remote.state == "online":
        return "Pacemaker has connected, but not started cl_instances there yet"
    return ("Pacemaker has no connection to it and has not fenced it, as after a shutdown. To evacuate it, "
            f"run on a controller: stonith_admin --reboot {node}")


@dataclass(frozen=True, slots=True)
class Watched:
    """Pacemaker would fence the compute. If not, the reason says what becomes of its instances."""

    controllers: tuple[str, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        remotes, silent = _table(snapshot, self.controllers, STATES)
        records, _ = _table(snapshot, self.controllers, RECORDED)
        if remotes is None:
            return Evaluation(None, about(node, silent), ((node, STATES, "no answer"),))
        remote = remotes.get(node)
        holds = remote is not None and remote.watched and not remote.ban
        because = ("Pacemaker watches it" if holds else "is not a remote node of Pacemaker" if remote is None
                   else _unwatched(node, remote, (records or {}).get(node)))
        return Evaluation(holds, about(node, because), ((node, STATES, because),))

    def __str__(self) -> str:
        return "Pacemaker watches it"


@dataclass(frozen=True, slots=True)
class NoRecoveryDue:
    """The compute is not lost, and if it was fenced, its recovery has ended. Until then it must not start its
    instances, which Masakari may be starting elsewhere."""

    controllers: tuple[str, ...]
    compute: str

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        remotes, silent = _table(snapshot, self.controllers, STATES)
        records, _ = _table(snapshot, self.controllers, RECORDED)
        name = self.compute
        if remotes is None:
            return Evaluation(None, about(name, silent), ((name, STATES, "no answer"),))
        remote, record = remotes.get(name), (records or {}).get(name)
        if remote is None or (remote.state != "unclean" and remote.ban != "fenced"):
            return Evaluation(True, about(name, "is neither lost nor fenced"),
                              ((name, STATES, "not fenced"),))
        ended = remote.state != "unclean" and record is not None and _recovery(remote, record) in ENDED
        because = _unwatched(name, remote, record)
        return Evaluation(ended, about(name, because), ((name, STATES, because),))

    def __str__(self) -> str:
        return f"no recovery of {self.compute} is due"


@dataclass(frozen=True, slots=True)
class Registered:
    """The hosts of the failover segment are the computes, except those that Nova does not know yet."""

    controllers: tuple[str, ...]
    computes: tuple[str, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        records, silent = _table(snapshot, self.controllers, RECORDED)
        if records is None:
            return Evaluation(None, overall(silent), ((self.controllers[0], RECORDED, "no answer"),))
        wrong = []
        for name, record in records.items():
            if record.registered and name not in self.computes:
                wrong.append(f"{name} is left over")
            elif not record.registered and record.in_nova and name in self.computes:
                wrong.append(f"{name} is missing")
        because = f"Masakari's segment: {', '.join(wrong) or 'up to date'}"
        return Evaluation(not wrong, overall(because), ((self.controllers[0], RECORDED, because),))

    def __str__(self) -> str:
        return "Masakari's segment has the computes"


def _accepted(site: Site) -> All:
    return All((OfCompute(site.controllers, RECORDED, "registered"),
                OfCompute(site.controllers, RECORDED, "maintenance", False)))


def members(site: Site) -> Members:
    """The cloud serves without recovery, so it needs none of them."""
    return Members("instance recovery", Watched(site.controllers), names(site), needs=0)


def invariants(site: Site) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    computes, resume = names(site), "run fournines node resume for it"
    return (
        Invariant("pacemaker-remote runs on every compute", OnEvery(computes, Fact(RUNS)),
                  f"read journalctl -u {artifacts.UNIT} on that node, then run fournines apply"),
        Invariant("Pacemaker watches every compute", OnEvery(computes, Watched(site.controllers)),
                  "see crm_mon -1 on a controller", needs_all=True),
        Invariant("every controller can tell which computes it reaches",
                  OnEvery(site.controllers, UnlessDrained(Runs(REACH, site.controllers))),
                  "run fournines apply; if it remains, see crm_mon -1 on a controller", needs_all=True),
        Invariant("Masakari would evacuate every compute", OnEvery(computes, _accepted(site)),
                  f"if it is not registered, run fournines apply; if it is on maintenance, {resume}"),
        Invariant("no compute is forced down in Nova",
                  OnEvery(computes, OfCompute(site.controllers, RECORDED, "held_down", False)), resume),
    )
