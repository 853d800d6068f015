"""Probes and invariants of a built-in Ceph cluster."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.contribution import Invariant, Members
from fournines.blueprint.predicate import (
    All,
    Answers,
    Either,
    Evaluation,
    Fact,
    FirstKnown,
    OnEvery,
    Predicate,
    Test,
)
from fournines.blueprint.reasons import about
from fournines.blueprint.requests import NODE_PYTHON, JsonValue, Run, UnixAsk
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.blueprint.steps import Meter
from fournines.findings import Severity
from fournines.layers.ceph import reports
from fournines.layers.ceph.artifacts import OSD_FILE, QUERY, SETUP
from fournines.layers.ceph.topology import MIN_SIZE, REPLICAS, Topology

MONITOR, MANAGER, OSDS, DISKS = "ceph.monitor", "ceph.manager", "ceph.osds", "ceph.disks"
CLUSTER, STOP = "ceph.cluster", "ceph.ok-to-stop"
BLOCKED = "ceph.blocked"
_BLOCKING = ("OSD_FULL", "POOL_FULL", "PG_AVAILABILITY")   # health checks under which clients' I/O hangs
QUERY_TIMEOUT_S = 20.0   # ceph_query.py gives up sooner if there is no quorum
LOCAL_TIMEOUT_S = 120.0   # for nodes other than monitors, which may be slow or have a disk that is failing


@dataclass(frozen=True, slots=True)
class Monitor:
    """A monitor's ``mon_status``."""

    state: str
    """leader, peon, probing, electing or synchronizing."""
    members: str
    """The names in its monitor map, sorted and separated by commas."""


@dataclass(frozen=True, slots=True)
class LocalOsds:
    """The OSDs of one node, from their admin sockets."""

    active: int
    """The number of OSDs in state active."""
    all_active: bool
    """Whether that is at least as many as the cluster file gives the node."""
    rest_active: bool = False
    """Whether only OSDs with a failed disk are missing."""
    failed: tuple[str, ...] = ()
    """Their numbers."""
    working: tuple[str, ...] = ()
    """The numbers of the others, whether or not they run."""


@dataclass(frozen=True, slots=True)
class Disks:
    """The devices, or the file, that are to hold a node's OSDs."""

    prepared: bool
    """No OSD is left to create or activate."""
    blank: bool
    """None holds anything."""
    usable: bool
    """Each that is to become an OSD is blank."""
    problem: str
    """Why they are not usable."""
    warning: str = ""
    """What needs the operator, but does not stop an apply."""
    osds: tuple[str, ...] = ()
    """The number and UUID of each OSD that is set up on a disk of this node."""
    failed: tuple[str, ...] = ()
    """Those of them whose disk has failed."""
    contents: Mapping[str, str] = field(default_factory=dict)
    """``blank``, or what each device holds."""

    @property
    def complete(self) -> bool:
        return not self.warning


@dataclass(frozen=True, slots=True)
class Replication:
    """A pool's settings."""

    size: int
    min_size: int
    rule: str


@dataclass(frozen=True, slots=True)
class ClusterState:
    """The cluster as the monitors report it."""

    manager_active: bool
    osds_up_and_in: bool
    osds: str
    """The OSD counts, in words."""
    clean: bool
    """All placement groups are active and clean."""
    placement_groups: str
    """Their states, in words."""
    pools: Mapping[str, str]
    """The replication of each initialised RBD pool and of the manager's, which ``pool_check`` reads."""
    rules: tuple[str, ...]
    parents: Mapping[str, str]
    """The CRUSH bucket above each host."""
    users: tuple[str, ...]
    """``User.digest`` of each user."""
    not_serving: tuple[str, ...] = ()
    """The numbers of the OSDs that are down or out."""
    modules_may_start: bool = False
    """False if the manager's modules have never run, and would start to move existing data."""
    classes: Mapping[str, list[str]] = field(default_factory=dict)
    """The hosts with OSDs of each device class."""
    class_osds: Mapping[str, int] = field(default_factory=dict)
    """The number of OSDs of each."""
    pg_num: Mapping[str, int] = field(default_factory=dict)
    """The number of placement groups, by pool."""
    daemon_keys: tuple[str, ...] = ()
    """A label for each: the daemon, ``weak`` for the type aes or else ``strong``, and a digest."""
    manager_key: str = ""
    """That of this node's manager. Empty if the monitors do not know the key in its keyring."""
    monitor_key: str = ""
    """The same for this node's monitor."""
    service_cipher: str = ""
    """That of the service tickets. Empty in a release that has only one."""
    muted: tuple[str, ...] = ()
    """The codes of the muted health checks."""
    flags: tuple[str, ...] = ()
    """Those of the OSD map, such as noout."""
    osd_release: str = ""
    """The oldest release whose OSDs may join."""
    versions: tuple[str, ...] = ()
    """Those of the running daemons."""


@dataclass(frozen=True, slots=True)
class Permission:
    """The answer to a yes-or-no query, such as ``ceph osd ok-to-stop``."""

    ok: bool
    reason: str


def _admin_socket(daemon: str, command: str) -> UnixAsk:
    return UnixAsk(f"/run/ceph/ceph-{daemon}.asok", json.dumps({"prefix": command}).encode() + b"\0",
                   timeout_s=5.0)


def monitor_status(node: str) -> UnixAsk:
    """The request whose reply ``parse_monitor`` reads."""
    return _admin_socket(f"mon.{node}", "mon_status")


def _admin_reply(reply: JsonValue) -> Any:
    return json.loads(UnixAsk.answer(reply)[4:])   # after its length


def parse_monitor(reply: JsonValue) -> Monitor:
    """From the monitor's admin socket."""
    with replies.or_unreadable("not a monitor's status"):
        status = _admin_reply(reply)
        return Monitor(status["state"], ", ".join(sorted(each["name"] for each in status["monmap"]["mons"])))


def parse_manager(reply: JsonValue) -> str:
    """The version, from the manager's admin socket."""
    with replies.or_unreadable("not a manager's version"):
        return str(_admin_reply(reply)["version"])


def query(*words: str, timeout_s: float = LOCAL_TIMEOUT_S) -> Run:
    """Run ceph_query.py, which needs python3-rados from the system's packages."""
    return Run(("python3", "-I", QUERY, *words), timeout_s=timeout_s)


def osd_arguments(ceph: Topology, node: str) -> tuple[str, ...]:
    """The arguments of ceph_setup.py that describe a node's OSDs."""
    if size := ceph.spec.file_bytes_of(node):
        return (ceph.fsid, "--file-size", str(size), OSD_FILE)
    return (ceph.fsid, *ceph.spec.devices_of(node), *db_arguments(ceph, node))


def db_arguments(ceph: Topology, node: str) -> tuple[str, ...]:
    """Those that say where a new OSD's DB goes."""
    devices = ceph.spec.db_devices_of(node)
    if not devices:
        return ()
    slots = -(-ceph.osds[node] // len(devices))
    return (*(f"--db={device}" for device in devices), f"--db-slots={slots}",
            f"--db-bytes={ceph.spec.db_bytes}")


@replies.json_text("not the output of ceph health")
def parse_blocked(report: Any) -> tuple[str, ...]:
    """From ``ceph health``: the message of each health check that stops reads or writes."""
    messages = {name: str(check["summary"]["message"]) for name, check in report["checks"].items()}
    return tuple(message for name, message in messages.items()
                 if name in _BLOCKING or (name == "OSDMAP_FLAGS" and "pause" in message))


@replies.json_text("not the output of ceph status")
def parse_unrecovered(status: Any) -> int:
    """From ``ceph status``: the copies of objects that are missing or misplaced. It leaves out a zero."""
    groups = status["pgmap"]
    return int(groups.get("degraded_objects", 0)) + int(groups.get("misplaced_objects", 0))


def recovery(monitors: Iterable[str]) -> Meter:
    """The progress of recovery and backfill."""
    status = Run(("ceph", "--connect-timeout=5", "--format=json", "status"), timeout_s=QUERY_TIMEOUT_S)
    return Meter.counting(Probe("ceph.unrecovered", dict.fromkeys(monitors, status), parse_unrecovered),
                          "degraded or misplaced objects")


def disks_probe(ceph: Topology) -> Probe:
    """Its value is a ``Disks``."""
    return Probe(DISKS, {name: Run((*NODE_PYTHON, SETUP, "disks", *osd_arguments(ceph, name)),
                                   timeout_s=LOCAL_TIMEOUT_S) for name in ceph.storage},
                 replies.record(Disks), costly=True)


def probes(ceph: Topology) -> tuple[Probe, ...]:
    """The first three read admin sockets, so they are cheap and answer without a quorum."""
    return (
        Probe(MONITOR, {name: monitor_status(name) for name in ceph.monitors}, parse_monitor),
        Probe(MANAGER, {name: _admin_socket(f"mgr.{name}", "version") for name in ceph.monitors},
              parse_manager),
        Probe(OSDS, {name: Run((*NODE_PYTHON, SETUP, "osds", str(count)))
                     for name, count in ceph.osds.items()}, replies.record(LocalOsds)),
        disks_probe(ceph),
        Probe(CLUSTER, dict.fromkeys(ceph.monitors, query("cluster", timeout_s=QUERY_TIMEOUT_S)),
              replies.record(ClusterState), costly=True),
        Probe(BLOCKED, dict.fromkeys(ceph.monitors, reports.request("health")), parse_blocked, costly=True),
        Probe(STOP, dict.fromkeys(ceph.storage, query("ok-to-stop")), replies.record(Permission),
              costly=True),
    )


IN_QUORUM = Fact(MONITOR, "state", Test.IN, ("leader", "peon"))
OSDS_ACTIVE = Fact(OSDS, "all_active")
OSDS_READY = Either((OSDS_ACTIVE, Fact(OSDS, "rest_active")))
MANAGER_ACTIVE = Fact(CLUSTER, "manager_active")
MAY_STOP_OSDS = Either((Fact(OSDS, "active", Test.EQ, 0), Fact(STOP, "ok", reason="reason")))


def pool_exists(pool: str) -> Fact:
    """The pool exists and is initialised for RBD, with whatever rule and size."""
    return Fact(CLUSTER, "pools", Test.HAS, pool)


def pool_check(pool: str, text: str, holds: Callable[[Replication], bool],
               if_missing: bool | None = None) -> Predicate:
    """A condition on a pool's replication."""
    def judge(state: ClusterState, _node: str) -> Judgement:
        seen = state.pools.get(pool, "missing")
        found = re.fullmatch(r"size (\d+), min_size (\d+), rule (.*)", seen)
        truth = holds(Replication(int(found[1]), int(found[2]), found[3])) if found else if_missing
        return Judgement(truth, f"pool {pool}: {seen}", seen)

    return Check(CLUSTER, ClusterState, text, judge, fact=f"pools.{pool}")


def replicated(pool: str, outdated: str, *, sized: bool = True) -> Predicate:
    """The pool has any rule but ``outdated``. With ``sized``, it also has at least our size and min_size."""
    def holds(found: Replication) -> bool:
        has_enough = found.size >= REPLICAS and found.min_size >= MIN_SIZE
        return found.rule != outdated and (has_enough or not sized)

    sizes = "enough replicas, and " if sized else ""
    return pool_check(pool, f"pool {pool} has {sizes}not the rule {outdated}", holds)


def placed(ceph: Topology, node: str) -> Fact:
    """The storage node is in its rack in the CRUSH map."""
    return Fact(CLUSTER, f"parents.{node}", Test.EQ, ceph.racks[node])


_HAS_USERS = "every Ceph user has its key and capabilities"


def has_users(digests: tuple[str, ...], former: tuple[str, ...] = ()) -> Predicate:
    """The cluster has these users with their keys and capabilities. The digests in ``former`` also pass:
    those of the same users as earlier versions created them."""
    def problem(state: ClusterState, _node: str) -> str:
        found = {digest.split()[0] for digest in (*digests, *former) if digest in state.users}
        users = [digest.split()[0] for digest in digests]
        wrong = ", ".join(user for user in users if user not in found)
        return f"missing, or with another key or other capabilities: {wrong}" if wrong else ""

    return Check(CLUSTER, ClusterState, _HAS_USERS, problem, fact="users")


@dataclass(frozen=True, slots=True)
class UpAndIn:
    """Every OSD is up and in, apart from those whose nodes report a failed disk."""

    storage: tuple[str, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        found = Fact(CLUSTER, "osds_up_and_in", reason="osds").evaluate(snapshot, node)
        state, local = snapshot.value(node, CLUSTER), [snapshot.value(name, OSDS) for name in self.storage]
        failed = {number for each in local if isinstance(each, LocalOsds) for number in each.failed}
        if isinstance(state, ClusterState) and state.not_serving and failed.issuperset(state.not_serving):
            return Evaluation(True, about(node, "only OSDs with a failed disk are down"), found.consulted)
        return found

    def __str__(self) -> str:
        return "every OSD with a working disk is up and in"


def invariants(ceph: Topology, pools: Iterable[str], users_exist: Predicate) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    def reported(*parts: Predicate) -> FirstKnown:
        return FirstKnown(ceph.monitors, All(parts))

    logs = "see `ceph health detail` on a controller, and /var/log/ceph on the node"
    members = ", ".join(sorted(ceph.monitors))
    pools, with_disks = tuple(pools), tuple(filter(ceph.spec.devices_of, ceph.storage))
    built = [*map(pool_exists, pools), *(placed(ceph, node) for node in ceph.racks)]
    return (
        Invariant("every Ceph monitor is in the quorum", OnEvery(ceph.monitors, IN_QUORUM), logs),
        Invariant(f"the Ceph monitor map has exactly {members}",
                  reported(Fact(MONITOR, "members", Test.EQ, members)),
                  "remove former monitors with `ceph mon remove NAME`, then run fournines apply"),
        Invariant("every Ceph manager runs, and one is active",
                  All((OnEvery(ceph.monitors, Answers(MANAGER)), reported(MANAGER_ACTIVE))), logs),
        Invariant("every Ceph OSD is up and in",
                  All((OnEvery(ceph.storage, OSDS_READY), reported(UpAndIn(ceph.storage)))),
                  "see `ceph osd tree`; remove an OSD that is gone for good with `ceph osd purge ID`"),
        *([Invariant("every Ceph disk works and has an OSD",
                     OnEvery(with_disks, Fact(DISKS, "complete", reason="warning")),
                     "for a failed disk, insert a blank one and run fournines ceph replace-disk NODE",
                     Severity.WARNING)] if with_disks else []),
        Invariant("Ceph accepts reads and writes", reported(Fact(BLOCKED, desired=())), logs, service="ceph"),
        Invariant("every Ceph placement group is active and clean",
                  reported(Fact(CLUSTER, "clean", reason="placement_groups")),
                  "recovery is automatic while enough OSDs are up; follow it with `ceph status`",
                  meter=recovery(ceph.monitors)),
        *([Invariant("Ceph has the pools and racks of the cluster file", reported(*built),
                     "run fournines apply")] if built else []),
        *([Invariant(f"every Ceph pool has {REPLICAS} replicas on different {ceph.failure_domain}s",
                     reported(*(replicated(pool, ceph.other_rule) for pool in pools)),
                     f"apply keeps a pool's settings. Use ceph osd pool set POOL with size {REPLICAS}, "
                     f"min_size {MIN_SIZE} or crush_rule {ceph.rule}; that moves data",
                     Severity.WARNING)] if pools else []),
        Invariant(_HAS_USERS, reported(users_exist), "run fournines apply"),
    )


def members(ceph: Topology) -> tuple[Members, ...]:
    """The rows of ``status``. Any two storage nodes may share placement groups, so only one may fail."""
    serves = All((OSDS_READY, Fact(OSDS, "active", Test.GE, 1)))
    return (Members("ceph monitors", IN_QUORUM, ceph.monitors, len(ceph.monitors) // 2 + 1),
            Members("ceph managers", Answers(MANAGER), ceph.monitors, 1),
            Members("ceph OSDs", serves, ceph.storage, len(ceph.storage) - (REPLICAS - MIN_SIZE)))
