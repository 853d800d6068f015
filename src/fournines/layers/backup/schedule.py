"""The timer, its script and settings, and the check of the last backup's age."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass, replace

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution, Invariant, SelfTest
from fournines.blueprint.files import NodeFile
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact, OnAny, OnEvery, Test
from fournines.blueprint.requests import NODE_PYTHON, Run, Unit
from fournines.blueprint.scripts import script
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Service, Step, start_of
from fournines.blueprint.unit_active import active
from fournines.cluster.topology import Cluster
from fournines.cluster.wording import proposal
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.formats import systemd
from fournines.layers.backup import contents, copies
from fournines.layers.backup.spec import BackupSpec
from fournines.layers.common.layer import Site
from fournines.layers.common.leftovers import withdraw
from fournines.layers.common.retired_units import retire

UNIT, TIMER = "fournines-backup.service", "fournines-backup.timer"
SCRIPT, SETTINGS = "/usr/lib/fournines/scheduled_backup.py", "/etc/fournines/backup.json"
SIGNING_KEY = "/etc/fournines/backup-signing.pem"
LAST_SUCCESS = "/var/lib/fournines/last-backup"
LAST, TIMER_ACTIVE = "backup.last", "backup.timer active"
FIRST = "backup: take the first backup"
_TIMER_FILE = f"/etc/systemd/system/{TIMER}"
_LONGEST_S = 12 * 3600
_SPREAD_S = 600
_PRINT_LAST = 'systemctl show -P Result "$1"; date +%s; [ ! -e "$2" ] || cat "$2"'


@dataclass(frozen=True, slots=True)
class LastBackup:
    """A node's scheduled backups."""

    result: str
    """systemd's word for how the last attempt ended."""
    at_s: int | None
    """When the last one that left the controllers began, in seconds since the epoch."""
    age_hours: float
    """Infinite if there is none."""


def _spec(cluster: Cluster) -> BackupSpec:
    return cluster.spec(BackupSpec) or BackupSpec()


def check(cluster: Cluster) -> None:
    """Raises ClusterFileError for settings that do not fit the cluster."""
    if problems := [Finding(Severity.ERROR, what, instead, where=f"layers.backup{key}")
                    for what, instead, key in _problems(cluster, _spec(cluster))]:
        raise ClusterFileError(problems)


def _problems(cluster: Cluster, spec: BackupSpec) -> Iterator[tuple[str, str, str]]:
    controllers = [node.name for node in cluster.controllers]
    for name in spec.nodes:
        if name not in controllers:
            yield f"nodes names {name}, which is not a controller", proposal(name, controllers), ".nodes"
    others = [node.name for node in cluster.nodes if node.name not in controllers]
    for name in spec.copy_to:
        if name in controllers:
            yield (f"copy_to names {name}, which is a controller",
                   "name other nodes: a restore begins by reinstalling the controllers", ".copy_to")
        elif name not in others:
            yield f"copy_to names {name}, which is not a node", proposal(name, others), ".copy_to"
    passive = [layer for layer in ("database", "messaging") if cluster.pattern(layer) == "active-passive"]
    if passive and spec.nodes:
        yield (f"nodes is set, but the backup is taken wherever the active-passive layer {passive[0]} runs",
               "remove nodes", ".nodes")
    if not spec.images and "images" not in cluster.layers:
        yield "images is false, but there is no layer images", "remove images", ".images"


def _nodes(site: Site) -> tuple[str, ...]:
    """By default, the controllers that have every dataset: the quorum layers may not run on all."""
    return tuple(dict.fromkeys(_spec(site.cluster).nodes)) or tuple(
        name for name in site.controllers if all(name in each.nodes for each in site.exchange.datasets))


def _settings(site: Site, spec: BackupSpec, node: str) -> tuple[NodeFile, ...]:
    datasets = [{"name": each.name, "title": each.title, "ready": each.ready, "dump": each.dump,
                 "harmless": each.harmless, "active_passive": each.active_passive,
                 "changes_rarely": each.changes_rarely}
                for each in contents.chosen(site, images=spec.images)]
    operator = json.loads(site.secrets.get(contents.OPERATOR_FILES, "{}"))
    key = NodeFile(SIGNING_KEY, operator.pop("signing_key", "").encode(), 0o600, secret=True)
    settings = {"node": node, "directory": spec.directory, "keep": spec.keep, "copy": spec.copy,
                "holders": copies.commands(site.cluster), "last_success": LAST_SUCCESS, "datasets": datasets,
                "description": contents.description(site, images=spec.images),
                "operator": operator, "signing_key": SIGNING_KEY}
    return NodeFile(SETTINGS, json.dumps(settings, indent=1).encode() + b"\n", 0o600, secret=True), key


def _units(spec: BackupSpec) -> tuple[NodeFile, ...]:
    service = systemd.document({
        "Unit": {"Description": "Back up the control plane", "RequiresMountsFor": spec.directory},
        "Service": {"Type": "oneshot", "ExecStart": systemd.command(("/usr/bin/python3", *NODE_PYTHON[1:],
                                                                     SCRIPT, SETTINGS)),
                    "TimeoutStartSec": _LONGEST_S, "UMask": "0077"}})
    # Not Persistent: after a power loss, every node would start a backup before the databases are up.
    timer = systemd.document({
        "Unit": {"Description": "Back up the control plane on schedule"},
        "Timer": {"OnCalendar": [f"*-*-* {each}:00 UTC" for each in spec.at],
                  "RandomizedDelaySec": _SPREAD_S, "FixedRandomDelay": True},
        "Install": {"WantedBy": "timers.target"}})
    return (NodeFile(f"/etc/systemd/system/{UNIT}", systemd.emit(service).encode()),
            NodeFile(_TIMER_FILE, systemd.emit(timer).encode()))


@replies.text
def parse_last(printed: str) -> LastBackup:
    """The age is by the node's own clock. A time without an archive's name is of one that never left."""
    with replies.or_unreadable(f"{LAST_SUCCESS} does not hold a time"):
        result, now, *last = printed.split()
        at_s = int(last[0]) if last[1:] else None
        return LastBackup(result, at_s, float("inf") if at_s is None else round((int(now) - at_s) / 3600, 1))


def contribute(site: Site) -> Contribution:
    """The first backup is taken at once, which proves the settings."""
    spec, nodes = _spec(site.cluster), _nodes(site)
    for name in nodes:
        if lacking := [each.title for each in site.exchange.datasets if name not in each.nodes]:
            raise ClusterFileError([Finding(Severity.ERROR, f"{name} does not have {lacking[0]}",
                                            "name one of the first controllers",
                                            where="layers.backup.nodes")])
    shared = (script("backup", SCRIPT),
              *_units(spec))
    has_one = OnAny(nodes, Fact(LAST, "at_s", Test.NE, None))
    remedy = f"read journalctl -u {UNIT} on a controller, then run systemctl start {UNIT} there"
    held = copies.contribute(site, spec, nodes, remedy)
    # A passive node ends at once without a backup, so it must not wait for the active one's.
    passive = any(each.active_passive for each in site.exchange.datasets)
    first = Step(FIRST, On.EACH if passive else On.FIRST,
                 dict.fromkeys(nodes, (Unit("start", UNIT, timeout_s=_LONGEST_S),)),
                 why="a wrong setting should fail now, not at night", unless=has_one,
                 until=None if passive else Gate(has_one, 30.0),
                 needs=tuple(start_of("backup", unit) for unit in (TIMER, *(s.unit for s in held.services))))
    return replace(
        held,
        packages=dict.fromkeys(nodes, site.distribution.packages.backup),
        files={**{name: (*shared, *_settings(site, spec, name), *copies.sender_files(site, name))
                  for name in nodes}, **held.files},
        services=(Service(TIMER, nodes, (_TIMER_FILE, f"/etc/systemd/system/{UNIT}"),
                          Gate(Fact(TIMER_ACTIVE), 30.0)), *held.services),
        steps=(first,) if held.services or spec.names_a_place else (),
        probes=(Probe(LAST, dict.fromkeys(nodes, Run(("sh", "-c", _PRINT_LAST, "sh", UNIT, LAST_SUCCESS))),
                      parse_last), active(TIMER_ACTIVE, TIMER, nodes), *held.probes),
        invariants=(
            Invariant(f"the last backup is at most {spec.max_age_hours:g} hours old",
                      OnAny(nodes, Fact(LAST, "age_hours", Test.LE, spec.max_age_hours)), remedy,
                      Severity.WARNING),
            Invariant("the last scheduled backup succeeded on every node that takes them",
                      OnEvery(nodes, Fact(LAST, "result", Test.EQ, "success")), remedy, Severity.WARNING),
            *held.invariants),
        self_tests=(SelfTest("backup", (Fact(LAST, "at_s"),), nodes),))


def leftovers(cluster: Cluster) -> Work:
    """The archives stay, also on a node that no longer gets copies."""
    spec, controllers = cluster.spec(BackupSpec), tuple(node.name for node in cluster.controllers)
    idle = tuple(name for name in controllers if spec is None or (spec.nodes and name not in spec.nodes))
    in_use = {*controllers, *(node.name for node in copies.holders(cluster))}
    others = tuple(node.name for node in cluster.nodes if node.name not in in_use)
    secrets = withdraw("backup", SETTINGS, idle) + withdraw("backup", SIGNING_KEY, idle)
    ended = retire("backup", (TIMER,), idle).then(secrets) if idle else Work()
    return ended + (retire("backup", (copies.UNIT,), others) if others else Work())
