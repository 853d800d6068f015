"""Probes and invariants for Galera."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant, Members
from fournines.blueprint.predicate import Agree, All, Answers, Either, Fact, OnEvery, Surely, Test
from fournines.blueprint.replies import Completed
from fournines.blueprint.requests import NODE_PYTHON, HttpGet, JsonValue, ReadFile, Run
from fournines.blueprint.snapshot import Probe, Snapshot, Unreadable
from fournines.blueprint.steps import Meter, Remaining
from fournines.blueprint.unit_active import active
from fournines.cluster.topology import Cluster
from fournines.layers.mariadb.artifacts import (
    ACCOUNTS_SCRIPT,
    DATA_SCRIPT,
    DATADIR,
    HEALTH_ACCOUNT,
    HEALTH_PORT,
    MARIADB_UNIT,
    WATCHDOG_UNIT,
)
from fournines.on_node.mariadb.galera_start import ZERO_UUID, position_in

STATE, HISTORY, OWN, WATCHDOG = "database.state", "database.history", "database.own", "database.watchdog"
ACCOUNTS, HEALTH_USER = "database.accounts", "database.health user"
QUERY, SIZE = "database.query", "database.size"
IN_STEP = ("Synced", "Donor/Desynced")


@dataclass(frozen=True, slots=True)
class DatabaseState:
    """One member, as its health endpoint reports it."""

    serving: bool
    reason: str
    primary: bool = False
    state: str = "not running"
    size: int = 0
    uuid: str = ""
    view: str = ""
    """Its component's view id and members. Both sides of a split count up from the same id."""
    writable: bool = False
    waits_for: str = ""
    """What it waits for before it starts, or empty."""
    has_data: bool = False
    """Whether it knows that it has a cluster's data."""


@dataclass(frozen=True, slots=True)
class History:
    """What grastate.dat says. Both flags are true during a state transfer and during DDL."""

    blank: bool
    """It names no cluster."""
    recorded: bool
    """The file exists."""
    uuid: str = ZERO_UUID


@dataclass(frozen=True, slots=True)
class Own:
    """The databases in the data directory, other than the server's own."""

    names: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class DataDirectory:
    """Its size, and whether MariaDB is starting."""

    starting: bool
    mib: int


@dataclass(frozen=True, slots=True)
class Capacity:
    """What decides whether a member takes a new client."""

    free_connections: int
    reject_queries: str


@dataclass(frozen=True, slots=True)
class Accounts:
    """The SQL accounts on a member."""

    digests: Mapping[str, str] = field(default_factory=dict)
    """A digest of each account that owns a database, by user."""
    sst: str = ""
    """``ok``, or why the state transfer account cannot log in."""


SERVING = Fact(STATE, "serving", reason="reason")
HAS_DATA = Either((Fact(HISTORY, "blank", Test.EQ, False), Surely(Fact(STATE, "has_data"))))
NO_DATA = Fact(HISTORY, "blank", Test.EQ, True)
NOTHING_OWN = Fact(OWN, "names", Test.EQ, ())
LOSES_NOTHING = Either((NOTHING_OWN, Fact(HISTORY, "recorded")))
"""A state transfer to this member destroys no data that exist only there."""
TAKES_QUERIES = All((Answers(QUERY), Fact(QUERY, "free_connections", Test.GE, 1),
                     Fact(QUERY, "reject_queries", desired="NONE")))
"""The health endpoint keeps one connection and reads only status variables, so it notices none of this."""
# A causal read waits until the member has applied all writes, so it hangs if the member is stuck. This
# session is not counted, and root gets a connection even if the others have used up max_connections.
_QUERY = Run(("mariadb", "--no-defaults", "--batch", "--skip-column-names"), timeout_s=10.0,
             stdin="SET SESSION wsrep_sync_wait = 1; "
                   "SELECT CAST(@@max_connections - VARIABLE_VALUE + 1 AS SIGNED), @@wsrep_reject_queries "
                   "FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'THREADS_CONNECTED';")


def parse_state(reply: JsonValue) -> DatabaseState:
    """From the answer to ``GET /state``."""
    body = _object(replies.http_body(reply))
    status, waiting = _object(body.get("status")), body.get("waiting")
    if not isinstance(body.get("serving"), bool):
        raise Unreadable("the health endpoint's response has no field serving")
    reason = str(body.get("reason", ""))
    waits_for = str(_object(waiting).get("why", "")) if waiting else ""
    if not status:
        has_data = bool(waiting) and _object(waiting).get("uuid", ZERO_UUID) != ZERO_UUID
        return DatabaseState(serving=False, reason=reason, waits_for=waits_for, has_data=has_data)
    uuid = str(status.get("wsrep_cluster_state_uuid", ""))
    members = ", ".join(sorted(str(status.get("wsrep_incoming_addresses", "")).split(",")))
    view = f"{uuid}:{status.get('wsrep_cluster_conf_id')} of {members}"
    return DatabaseState(
        serving=body["serving"] is True, reason=reason, waits_for=waits_for,
        primary=status.get("wsrep_cluster_status") == "Primary",
        state=str(status.get("wsrep_local_state_comment", "unknown")),
        size=int(str(status.get("wsrep_cluster_size", 0))), uuid=uuid,
        view=view, writable=status.get("read_only") == "OFF", has_data=uuid not in ("", ZERO_UUID))


def state_transfer(members: tuple[str, ...]) -> Meter:
    """A joiner's data directory is emptied, and then grows to about the size of the others'. Its unit is
    activating meanwhile."""
    def read(snapshot: Snapshot, node: str) -> Remaining | None:
        found = {name: each for name, each in snapshot.known(SIZE).items() if isinstance(each, DataDirectory)}
        joiners = {name: each.mib for name, each in found.items() if each.starting and node in ("", name)}
        if not joiners:
            return None
        most = max(each.mib for each in found.values())
        return Remaining(-sum(joiners.values()), ", ".join(f"{name} has {mib:,} of about {most:,} MiB of data"
                                                           for name, mib in joiners.items()))

    request = Run(("sh", "-c", 'systemctl is-active "$1"; du --summarize --apparent-size -m "$2/"', "sh",
                   MARIADB_UNIT, DATADIR), check=False)   # du fails for files that vanish meanwhile
    return Meter(Probe(SIZE, dict.fromkeys(members, request), _parse_data_directory), read)


@replies.text
def _parse_data_directory(printed: str) -> DataDirectory:
    with replies.or_unreadable("not a unit's state and the output of du"):
        state, mib, *_ = printed.split()
        return DataDirectory(state == "activating", int(mib))


@replies.file
def parse_history(content: bytes | None) -> History:
    """From grastate.dat, which is there once Galera has run."""
    if content is None:
        return History(blank=True, recorded=False)
    position = position_in(content.decode(errors="replace"))
    return History(position.blank, recorded=True, uuid=position.uuid)


@replies.json_text("not a list of databases")
def parse_own(names: Any) -> Own:
    """From ``mysql_data.py own``."""
    if not isinstance(names, list):
        raise Unreadable("not a list of databases")
    return Own(tuple(map(str, names)))


@replies.json_text("unexpected output of sql_accounts.py")
def parse_accounts(said: Any) -> Accounts:
    """From ``sql_accounts.py facts``."""
    digests = {user: str(digest) for user, digest in said["accounts"].items()}
    return Accounts(digests, str(said.get("sst", "")))


def parse_capacity(reply: JsonValue) -> Capacity:
    """From the row that the query prints."""
    match replies.words(reply):
        case [free, rejects]:
            return Capacity(int(free), rejects)
    raise Unreadable("not the row of the query")


@replies.command
def parse_user(done: Completed) -> bool:
    """From ``getent passwd``, which exits with 2 for an unknown user."""
    if done.code not in (0, 2):
        raise Unreadable(f"getent exited with {done.code}")
    return done.code == 0


def _object(value: JsonValue) -> dict[str, JsonValue]:
    """A JSON object, also when it arrives as text."""
    try:
        found = json.loads(value) if isinstance(value, str) else value
    except ValueError:
        raise Unreadable(f"not JSON: {str(value).strip()[:80]}") from None
    if not isinstance(found, dict):
        raise Unreadable("not a JSON object")
    return found


def probes(cluster: Cluster) -> tuple[Probe, ...]:
    """The probes for every controller."""
    nodes = cluster.controllers
    return (
        Probe(STATE, {node.name: HttpGet(f"http://{node.management}:{HEALTH_PORT}/state") for node in nodes},
              parse_state),
        Probe(HISTORY, {node.name: ReadFile(f"{DATADIR}/grastate.dat") for node in nodes}, parse_history),
        Probe(OWN, {node.name: Run((*NODE_PYTHON, DATA_SCRIPT, "own", DATADIR), timeout_s=10)
                    for node in nodes}, parse_own, costly=True),
        Probe(ACCOUNTS, {node.name: Run((*NODE_PYTHON, ACCOUNTS_SCRIPT, "facts"),
                                        timeout_s=30) for node in nodes}, parse_accounts, costly=True),
        Probe(HEALTH_USER, {node.name: Run(("getent", "passwd", HEALTH_ACCOUNT), check=False)
                            for node in nodes}, parse_user),
        Probe(QUERY, {node.name: _QUERY for node in nodes}, parse_capacity, costly=True),
        active(WATCHDOG, WATCHDOG_UNIT, (node.name for node in nodes)),
    )


def invariants(members: tuple[str, ...]) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    count = len(members)
    remedy = "see `fournines status`, and `journalctl -u mariadb -u fournines-galera-health` on the node"
    return (
        Invariant(f"the database is one primary component of {count}",
                  OnEvery(members, Fact(STATE, "size", Test.EQ, count)), f"start what is down; {remedy}"),
        Invariant("every database member is in a primary component",
                  OnEvery(members, Fact(STATE, "primary")), remedy, meter=state_transfer(members)),
        Invariant("all database members are in the same component", Agree(members, STATE, "view"),
                  "if this persists it is a split-brain: decide which component's writes to keep. On each "
                  "member of the other: save what you need (mariadb-dump), systemctl stop mariadb, rm "
                  f"{DATADIR}/grastate.dat, systemctl start mariadb. It then gets a full state transfer"),
        Invariant("every database member holds data of the same cluster", Agree(members, STATE, "uuid"),
                  "decide which cluster's data to keep, and empty the data directory of the other members"),
        Invariant("every database member is synced",
                  OnEvery(members, Fact(STATE, "state", Test.IN, IN_STEP)), remedy),
        Invariant("every database member accepts writes", OnEvery(members, Fact(STATE, "writable")),
                  "find out why read_only was set, then: SET GLOBAL read_only = OFF"),
        Invariant("every database member serves clients", OnEvery(members, SERVING), remedy),
        Invariant("every database member takes a new connection and a query", OnEvery(members, TAKES_QUERIES),
                  "on that node, see SHOW PROCESSLIST, wsrep_reject_queries and the free disk space"),
        Invariant("the recovery daemon runs beside every database member", OnEvery(members, Fact(WATCHDOG)),
                  "see journalctl -u fournines-galera-guard on that node; then: fournines apply"),
        Invariant("the account for state transfers works on every database member",
                  OnEvery(members, Fact(ACCOUNTS, "sst", Test.EQ, "ok")),
                  "run systemctl restart mariadb on one member at a time: each start repairs the account"),
    )


def membership(members: tuple[str, ...]) -> Members:
    """A majority must remain. A member of a smaller component that was bootstrapped by hand counts as
    unhealthy even if it serves, because the others may have continued without it."""
    majority = len(members) // 2 + 1
    return Members("database", All((SERVING, Fact(STATE, "size", Test.GE, majority))), members, majority,
                   works=TAKES_QUERIES)
