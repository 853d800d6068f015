"""The record of the computes that are out for repair, and the servers that are down with a compute.

A dead compute cannot keep a mark as a drained node does. So every controller keeps this record, and the
highest serial number is valid.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Evaluation, Fact
from fournines.blueprint.reasons import of_nodes, overall
from fournines.blueprint.requests import ReadFile, WriteFile
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.blueprint.steps import On, Step
from fournines.findings import Severity

FILE, PROBE = "/var/lib/fournines/out-for-repair.json", "compute.out_for_repair"
NAME = "no compute is out for repair"


@dataclass(frozen=True, slots=True)
class DownServer:
    """A server that should run, on a compute that is dead or cut off from its disks."""

    id: str
    name: str
    project: str
    """The ID."""
    project_name: str
    node: str
    reason: str
    """Why an evacuation leaves it there. Empty if nothing is known against one."""

    def __str__(self) -> str:
        named = f"server {self.name!r} ({self.id}) of project {self.project_name or self.project!r}"
        return f"{named}: {self.reason}" if self.reason else named


@dataclass(frozen=True, slots=True)
class Repair:
    """What the return of one compute must undo."""

    blocklisted: tuple[str, ...] = ()
    """Its addresses in Ceph's blocklist."""
    running: tuple[str, ...] = ()
    """The IDs of the servers that ran when it died."""


@dataclass(frozen=True, slots=True)
class Record:
    """The file's content."""

    serial: int = 0
    computes: Mapping[str, Repair] = field(default_factory=dict)

    def including(self, node: str, repair: Repair) -> Record:
        """The record that follows this one, or this one if it has all that. An entry only grows."""
        known = self.computes.get(node, Repair())
        merged = Repair(tuple(sorted({*known.blocklisted, *repair.blocklisted})),
                        tuple(sorted({*known.running, *repair.running})))
        if merged == self.computes.get(node):
            return self
        return Record(self.serial + 1, {**self.computes, node: merged})

    def excluding(self, *nodes: str) -> Record:
        """The record that follows this one."""
        kept = {name: repair for name, repair in self.computes.items() if name not in nodes}
        return Record(self.serial + 1, kept)


@replies.file
def _parse(stored: bytes | None) -> Record:
    if stored is None:
        return Record()
    with replies.or_unreadable(f"{FILE} is damaged"):
        data = json.loads(stored)
        computes = {name: Repair(tuple(entry["blocklisted"]), tuple(entry["running"]))
                    for name, entry in data["computes"].items()}
        return Record(int(data["serial"]), computes)


def probe(controllers: Iterable[str]) -> Probe:
    """Its value is a ``Record``."""
    return Probe(PROBE, dict.fromkeys(controllers, ReadFile(FILE)), _parse)


def newest(snapshot: Snapshot) -> Record:
    """Of the controllers that have answered."""
    copies = [copy for copy in snapshot.known(PROBE).values() if isinstance(copy, Record)]
    return max(copies, key=lambda copy: copy.serial, default=Record())


def written(record: Record, controllers: Iterable[str], title: str, why: str) -> Work:
    """Write the record on these controllers."""
    request = WriteFile(FILE, json.dumps(asdict(record)).encode() + b"\n")
    return Work((Step(f"compute: {title}", On.EACH, dict.fromkeys(controllers, (request,)), why,
                      unless=Fact(PROBE, "serial", desired=record.serial)),))


@dataclass(frozen=True, slots=True)
class NoneIsOut:
    """No compute is known to be out for repair. It is never unknown."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        if computes := newest(snapshot).computes:
            return Evaluation(False, of_nodes(dict.fromkeys(computes, "is out for repair")))
        return Evaluation(True, overall(NAME))

    def __str__(self) -> str:
        return NAME


def contribution(controllers: Iterable[str]) -> Contribution:
    """A reminder, because the other invariants leave such a compute out."""
    reminder = Invariant(NAME, NoneIsOut(), "once it is repaired and on: fournines node resume NODE",
                         Severity.WARNING)
    return Contribution(probes=(probe(controllers),), invariants=(reminder,))
