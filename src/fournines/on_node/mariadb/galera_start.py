#!/usr/bin/python3
"""Decide whether this Galera member joins, bootstraps or waits. Runs as root before mariadbd.

    galera_start.py start   return when mariadbd may start, with the decision in START_ENVIRONMENT
    galera_start.py done    record that mariadbd has finished joining, or has failed
    galera_start.py watch   keep running, and restart a member without quorum that the others wait for

1. If a peer is in a primary component, join it, one member at a time in the configured order.
2. If a one-time token requests a bootstrap, bootstrap.
3. Otherwise wait until every member is waiting with a known position, because a missing one could be more
advanced. Then the most advanced bootstraps, and the others join.

A server with databases that was never in this cluster does not join, because the state transfer would replace
them.

Members see each other through the health endpoint (galera_health.py). Positions do not change while they wait
and all apply the same rule, so exactly one is chosen. Installed as /usr/lib/fournines/galera_start.py.
Standard library only.
"""

from __future__ import annotations

import json
import os
import re
import signal
import sys
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from enum import StrEnum
from pathlib import Path

from fournines.on_node.lib import commands, daemon, files, rest
from fournines.on_node.lib.daemon import UnitStatus, log
from fournines.on_node.lib.errors import reported

SETTINGS = "/etc/fournines/galera.json"
UNIT, SUBJECT = "mariadb.service", "this member"
RUN = "/run/fournines/galera"
WAITING = f"{RUN}/waiting.json"
JOINING = f"{RUN}/joining"
START_ENVIRONMENT = f"{RUN}/start.env"
YIELD_FOR_S = 30.0   # an earlier member that has not joined by then may be unable to
# The engine's token, and the file that the operator's galera_new_cluster leaves while it restarts the unit.
TOKENS = ("/run/fournines/galera-bootstrap", "/run/mariadb-wsrep-new-cluster")
# mariabackup's receive directory. It is created before the data directory is emptied, and removed at the end.
HALF_A_COPY = ".sst"
MEMBER_MARKER = "/var/lib/fournines/galera-member"   # written by apply once the node has served here
ZERO_UUID = "00000000-0000-0000-0000-000000000000"
POSITION = re.compile(r"([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}):(-?\d+)")


@dataclass(frozen=True)
class Position:
    """How far a member's data go."""

    uuid: str
    seqno: int
    last: bool = False
    """It was the last of its component (safe_to_bootstrap)."""
    recorded: bool = True
    """grastate.dat has this UUID too. After a crash during DDL it does not, and a bootstrap then starts a new
    history, which forces a full state transfer on all others."""

    @property
    def blank(self) -> bool:
        """It has never been in a cluster."""
        return self.uuid == ZERO_UUID

    def __str__(self) -> str:
        return "no data" if self.blank else f"{self.uuid}:{self.seqno}"


class Phase(StrEnum):
    """A member's state, as its peers see it."""

    PRIMARY = "in a primary component"
    WITHOUT_QUORUM = "running without quorum"
    DISCONNECTED = "running outside the cluster"
    WAITING = "waiting"
    JOINING = "joining"
    ELSEWHERE = "starting or stopped"
    UNREACHABLE = "unreachable"


@dataclass(frozen=True)
class Member:
    """One member at one moment."""

    name: str
    phase: Phase
    position: Position | None = None
    """Set only while it waits."""
    detail: str = ""
    cluster: str = field(default="", compare=False)
    """Its state UUID, set only in a primary component."""

    def __str__(self) -> str:
        what = f"{self.phase.value} with {self.position}" if self.position else self.phase.value
        return f"{self.name} is {what}" + (f" ({self.detail})" if self.detail else "")


class Act(StrEnum):
    """What to do now."""

    JOIN = "join"
    BOOTSTRAP = "bootstrap"
    WAIT = "wait"


@dataclass(frozen=True)
class Decision:
    """An action and its reason."""

    act: Act
    why: str
    anew: bool = False
    """Bootstrap with a new state UUID."""


def decide(me: str, members: Sequence[Member], *, yields: bool = True) -> Decision:
    """The rule for a waiting member. ``members`` are in the configured order and include ``me``. With
    ``yields``, earlier members join first, because simultaneous state transfers can disturb each other."""
    if primary := [member.name for member in members if member.phase is Phase.PRIMARY]:
        before = [member.name for member in members[:[member.name for member in members].index(me)]
                  if yields and member.phase is Phase.WAITING]
        before += [member.name for member in members if member.phase is Phase.JOINING]
        if before:
            return Decision(Act.WAIT, f"{' and '.join(before)} must join {' and '.join(primary)} first")
        return Decision(Act.JOIN, f"{' and '.join(primary)}: in a primary component")
    if absent := [member for member in members if member.position is None]:
        return Decision(Act.WAIT, f"{'; '.join(map(str, absent))}: may hold later writes than those here")
    positions = {member.name: member.position for member in members
                 if member.position and not member.position.blank}
    if not positions:
        return Decision(Act.WAIT, "no member has cluster data: `fournines apply` bootstraps the first one")
    if len({position.uuid for position in positions.values()}) > 1:
        found = ", ".join(f"{name} {position.uuid}" for name, position in positions.items())
        return Decision(Act.WAIT, f"the members hold data of different clusters ({found}): decide which to "
                                  "keep, and empty the data directory of the others")
    chosen = max(positions, key=lambda name: (positions[name].last, positions[name].seqno,
                                              positions[name].recorded))
    further = [name for name in positions if positions[name].seqno > positions[chosen].seqno]
    if further:
        return Decision(Act.WAIT, f"{chosen} was the last to leave, but {' and '.join(further)} went "
                                  "further: their histories differ; run galera_new_cluster on the one to "
                                  "keep")
    why = f"{chosen} is the most advanced ({positions[chosen].seqno})"
    return Decision(Act.BOOTSTRAP, why) if chosen == me else Decision(Act.WAIT, f"{why} and will bootstrap")


def should_restart(me: Member, others: Sequence[Member]) -> str:
    """Why a running member should restart, to join or to be chosen; empty where it should not. Pure."""
    phases = [member.phase for member in others]
    if me.phase is Phase.DISCONNECTED:
        return "this member is disconnected from the cluster, and cannot rejoin without a restart"
    if me.phase is not Phase.WITHOUT_QUORUM or Phase.WAITING not in phases:
        return ""
    if all(phase in {Phase.WAITING, Phase.WITHOUT_QUORUM} for phase in phases):
        return "this member has no quorum, and the others wait to compare their data with its own"
    return ""


def member_from(name: str, state: Mapping[str, object]) -> Member:
    """The member that a health endpoint's response describes."""
    waiting, status = state.get("waiting"), state.get("status")
    if isinstance(status, Mapping) and status:
        if status.get("wsrep_cluster_status") == "Primary":
            in_step = status.get("wsrep_local_state") in {"2", "4"}  # Donor, Synced
            return Member(name, Phase.PRIMARY if in_step else Phase.JOINING,
                          cluster=str(status.get("wsrep_cluster_state_uuid", "")))
        disconnected = status.get("wsrep_connected") == "OFF"
        return Member(name, Phase.DISCONNECTED if disconnected else Phase.WITHOUT_QUORUM)
    if isinstance(waiting, Mapping):
        position = Position(str(waiting["uuid"]), int(str(waiting["seqno"])), bool(waiting["last"]),
                            bool(waiting.get("recorded", True)))
        return Member(name, Phase.WAITING, position)
    phase = Phase.JOINING if state.get("joining") else Phase.ELSEWHERE
    return Member(name, phase)


def position_in(grastate: str) -> Position:
    """What grastate.dat says; a seqno of -1 with a uuid means that mariadbd did not stop cleanly. Pure."""
    found = dict(re.findall(r"^(uuid|seqno|safe_to_bootstrap):\s*(\S+)", grastate, re.MULTILINE))
    last = found.get("safe_to_bootstrap") == "1"
    return Position(found.get("uuid", ZERO_UUID), int(found.get("seqno", -1)), last)


# I/O


@dataclass(frozen=True)
class Settings:
    """``members`` maps names to management addresses, in the configured order. Durations in seconds."""

    node: str
    port: int
    datadir: str
    members: Mapping[str, str]
    ask_timeout_s: float
    ask_every_s: float
    guard_patience_s: float

    @classmethod
    def load(cls, path: str = SETTINGS) -> Settings:
        """The part of the settings file that is ours."""
        data = json.loads(Path(path).read_text(encoding="utf-8"))
        return cls(data["node"], data["port"], data["datadir"], data["members"], **data["start"])


def ask(name: str, settings: Settings) -> Member:
    """Query the member's health endpoint."""
    url = f"http://{settings.members[name]}:{settings.port}/state"
    try:
        response = rest.request("GET", url, {}, timeout_s=settings.ask_timeout_s)
        return member_from(name, json.loads(response.content))
    except (*rest.NO_RESPONSE, ValueError, KeyError) as error:
        return Member(name, Phase.UNREACHABLE, detail=str(error))


def ask_all(names: Sequence[str], settings: Settings) -> list[Member]:
    """Query the members in parallel. The results are in the same order."""
    with ThreadPoolExecutor(max_workers=max(1, len(names))) as pool:
        return list(pool.map(lambda name: ask(name, settings), names))


def recover(datadir: str) -> Position:
    """This member's position: from grastate.dat after a clean stop, else from InnoDB through the package's
    galera_recovery (``mariadbd --wsrep-recover``).

    Galera blanks that file during DDL and state transfers. Only an interrupted state transfer leaves invalid
    data. Raises Refused."""
    path = Path(datadir, "grastate.dat")
    recorded = position_in(path.read_text(encoding="utf-8", errors="replace") if path.exists() else "")
    if recorded.seqno >= 0 or (recorded.blank and Path(datadir, HALF_A_COPY).exists()):
        return recorded
    found = POSITION.search(commands.run("runuser", "-u", "mysql", "--", "galera_recovery", timeout_s=3600))
    if not found:
        return replace(recorded, uuid=ZERO_UUID)
    return Position(found[1], int(found[2]), recorded.last, recorded=found[1] == recorded.uuid)


def own_databases(datadir: str, cluster: str = "") -> list[str]:
    """The databases of a server that may never have been in this cluster, whose state UUID is ``cluster``."""
    state = Path(datadir, "grastate.dat")
    if state.exists():
        recorded = position_in(state.read_text(encoding="utf-8", errors="replace"))
        if not is_foreign(recorded, cluster):
            return []
    listed = commands.run(sys.executable, Path(__file__).with_name("mysql_data.py"), "own", datadir)
    return [str(name) for name in json.loads(listed)]


def is_foreign(position: Position, cluster: str) -> bool:
    """Whether the data are of another Galera cluster. A member's are not, even after a new bootstrap."""
    return bool(cluster) and position.uuid not in (ZERO_UUID, cluster) and not Path(MEMBER_MARKER).exists()


def write(path: str, content: str) -> None:
    """Write one of the files in ``RUN``."""
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    files.write(Path(path), content, sync=False)


def publish(position: Position, why: str) -> None:
    """Publish this member's position and what it waits for, through the health endpoint."""
    started = Path("/proc/self/stat").read_text(encoding="utf-8").rpartition(")")[2].split()[19]
    write(WAITING, json.dumps({"pid": os.getpid(), "pid_started": started, "uuid": position.uuid,
                               "seqno": position.seqno, "last": position.last, "recorded": position.recorded,
                               "why": why}))


def take_token() -> str:
    """The path of a bootstrap token, or empty. Ours is removed, because it counts once. galera_new_cluster
    removes its own."""
    for token in TOKENS:
        if Path(token).exists():
            if token.startswith("/run/fournines/"):
                Path(token).unlink()
            return token
    return ""


def wait_for_decision(settings: Settings) -> Decision:
    """Poll the peers until there is a decision. systemd sets no time limit."""
    peers = [name for name in settings.members if name != settings.node]
    position: Position | None = None
    joinable_since: float | None = None
    said = ""
    while True:
        seen = {member.name: member for member in ask_all(peers, settings)}
        token, half = take_token(), Path(settings.datadir, HALF_A_COPY).exists()
        joinable = any(member.phase is Phase.PRIMARY for member in seen.values())
        if token and not joinable and not half:
            # An absent member may hold other writes with the next seqnos, so start a new history.
            return Decision(Act.BOOTSTRAP, f"requested by {token}", anew=True)
        joinable_since = (joinable_since or time.monotonic()) if joinable else None
        yields = joinable_since is None or time.monotonic() - joinable_since < YIELD_FOR_S
        # Skipped before a join, because mariadbd's own start recovers InnoDB anyway.
        position = position or (None if joinable else recover(settings.datadir))
        seen[settings.node] = Member(settings.node, Phase.WAITING, position)
        decision = decide(settings.node, [seen[name] for name in settings.members], yields=yields)
        cluster = next((member.cluster for member in seen.values() if member.cluster), "")
        if decision.act is Act.JOIN and (own := own_databases(settings.datadir, cluster)):
            position = position or recover(settings.datadir)   # InnoDB may still have a cluster's position
            decision = refuse(own, settings) if position.blank or is_foreign(position, cluster) else decision
        if decision.act is Act.WAIT and token and half:
            decision = Decision(Act.WAIT, "a state transfer was interrupted here, so the data are "
                                          "incomplete: stop this start, and run galera_new_cluster on "
                                          "another member")
        if decision.act is not Act.WAIT:
            return decision
        if decision.why != said:
            log.warning(f"waiting: {decision.why}")
            said = decision.why
        publish(position or Position(ZERO_UUID, -1), decision.why)
        time.sleep(settings.ask_every_s)


def refuse(own: Sequence[str], settings: Settings) -> Decision:
    """The decision to wait, because joining would destroy these databases."""
    return Decision(Act.WAIT, f"{', '.join(own)} in {settings.datadir}: not of this cluster, and a state "
                              "transfer would replace them; dump and drop them, or move that directory "
                              "away and make an empty one (mariadb-install-db --user=mysql)")


def start(settings: Settings) -> None:
    """Decide, and write the decision for mariadbd's command line. An empty variable also overrides a stale
    one in systemd's environment."""
    write(START_ENVIRONMENT, "_WSREP_NEW_CLUSTER=\n")
    done()
    try:
        decision = wait_for_decision(settings)
        if decision.act is Act.JOIN:
            write(JOINING, "")
    finally:
        Path(WAITING).unlink(missing_ok=True)
    log.info(f"{decision.act.value}: {decision.why}")
    option = ""
    if decision.act is Act.BOOTSTRAP:
        allow_bootstrap(settings.datadir, anew=decision.anew)
        option = "--wsrep-new-cluster"
    write(START_ENVIRONMENT, f"_WSREP_NEW_CLUSTER={option}\n")


def allow_bootstrap(datadir: str, *, anew: bool) -> None:
    """Set safe_to_bootstrap, without which Galera refuses to bootstrap after a crash. Galera clears it when
    others join. With ``anew`` the UUID is cleared too, so Galera starts a new history and every other member
    gets a full state transfer."""
    path = Path(datadir, "grastate.dat")
    if not path.exists():
        return
    owner, content = path.stat(), path.read_text(encoding="utf-8")
    fields = {"safe_to_bootstrap": "1"} | ({"uuid": ZERO_UUID, "seqno": "-1"} if anew else {})
    for key, value in fields.items():
        content = re.sub(rf"^{key}:.*$", f"{key}: {value}", content, flags=re.MULTILINE)
    files.write(path, content, owner.st_mode & 0o777, owner=(owner.st_uid, owner.st_gid))


def done() -> None:
    """Record that this member is neither joining nor waiting."""
    for path in (JOINING, WAITING):
        Path(path).unlink(missing_ok=True)


class Watchdog:
    """Restarts mariadbd once ``should_restart`` has held for ``guard_patience_s`` without a break."""

    def __init__(self, settings: Settings) -> None:
        self._settings, self._status = settings, UnitStatus()
        self._since_s: float | None = None

    def poll(self) -> None:
        """Poll once."""
        settings = self._settings
        me = ask(settings.node, settings)
        if me.phase in {Phase.UNREACHABLE, Phase.ELSEWHERE}:
            self._status.failed(SUBJECT, me.detail or "its health endpoint has no state of mariadbd", UNIT)
        else:
            self._status.answered(SUBJECT)
        why = ""
        if me.phase in {Phase.WITHOUT_QUORUM, Phase.DISCONNECTED}:
            others = [name for name in settings.members if name != settings.node]
            why = should_restart(me, ask_all(others, settings))
        self._since_s = (self._since_s or time.monotonic()) if why else None
        if self._since_s is not None and time.monotonic() - self._since_s >= settings.guard_patience_s:
            log.warning(f"restarting {UNIT}: {why}")
            daemon.systemctl("--no-block", "restart", UNIT)
            self._since_s = None


def main(arguments: Sequence[str]) -> None:
    """``start``, ``done`` or ``watch``."""
    os.umask(0o022)  # the unit's umask would hide the files from the health endpoint
    match arguments:
        case ["start"]:
            signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the published state is removed
            start(Settings.load())
        case ["done"]:
            done()
        case ["watch" | "guard"]:   # released units pass the latter
            settings = Settings.load()
            daemon.run(Watchdog(settings).poll, 2 * settings.ask_every_s)
        case _:
            raise SystemExit("usage: start | done | watch")


if __name__ == "__main__":
    with reported():
        main(sys.argv[1:])
