"""Replace the disk of an OSD, and wipe a used disk."""

from __future__ import annotations

import json
from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Either, Fact, FirstKnown, Not, OnEvery, Predicate, Test
from fournines.blueprint.replies import Completed
from fournines.blueprint.requests import NODE_PYTHON, Run, RunInUnit
from fournines.blueprint.scripts import run_once, source
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.layers.ceph import departure, health, lost_osds, procedures
from fournines.layers.ceph.artifacts import SETUP
from fournines.layers.ceph.existing_data import HAS_STORE
from fournines.layers.ceph.topology import Topology

USED_DISK, _UUID, _MAY_STOP = "ceph.used disk", "ceph.osd uuid", "ceph.osd may stop"
_DB_FITS = "ceph.db fits"
_WIPE = "wipe_disk.py"


@dataclass(frozen=True, slots=True)
class UsedDisk:
    """A disk that is to be wiped."""

    content: str
    """Its size, serial number and signatures, in words."""
    clusters: tuple[str, ...]
    """The fsid of each OSD on it."""
    in_use: str
    """Why it must not be wiped, or empty."""


def used_disk_probe(node: str, device: str) -> Probe:
    """The script is not installed, so that a disk can be wiped before the first apply."""
    request = Run((*NODE_PYTHON, "-", "describe", device), stdin=source("ceph", _WIPE),
                  timeout_s=procedures.COMMAND_S)
    return Probe(USED_DISK, {node: request}, replies.record(UsedDisk))


def _others_have_the_data(holds: Predicate) -> Invariant:
    return Invariant("every Ceph object is on an OSD that is up", holds,
                     "bring more OSDs back first, and keep this disk; see ceph health detail")


def wipe(ceph: Topology, node: str, device: str, disk: UsedDisk) -> Work:
    """An OSD of this cluster is wiped only if the others have its data, or if the monitors are gone too."""
    run = run_once("ceph", _WIPE, "wipe", device, disk.content, timeout_s=procedures.START_S)
    work = Work((Step(f"ceph: wipe {device}", On.EACH, {node: run},
                      "only a blank device becomes an OSD"),),
                destroys=(f"everything on {device} of {node}: {disk.content}",))
    if ceph.fsid not in disk.clusters:
        return work
    spare = Either((lost_osds.all_active(ceph.monitors), OnEvery(ceph.monitors, Not(HAS_STORE))))
    return work + Work(probes=(lost_osds.inactive_probe(ceph.monitors),),
                       requires=(_others_have_the_data(spare),))


@replies.command
def _parse_uuid(done: Completed) -> str:
    if "does not exist" in done.stderr:
        return ""
    with replies.or_unreadable("not the output of ceph osd info"):
        return str(json.loads(done.stdout)["uuid"])


def replace(ceph: Topology, node: str, osd: str, device: str) -> Work:
    """``osd`` is an entry of ``Disks.osds``. The new OSD gets the weight and class of its own disk."""
    number, uuid = osd.split()

    def monitors(*words: str, check: bool = False) -> Run:
        return Run(("ceph", "--connect-timeout=10", "osd", *words), check=check,
                   timeout_s=procedures.COMMAND_S if check else health.QUERY_TIMEOUT_S)

    purged = FirstKnown(ceph.monitors, Fact(_UUID, test=Test.NE, desired=uuid))
    replaced = Not(Fact(health.DISKS, "osds", Test.HAS, osd))
    has_data = Either((purged, lost_osds.all_active(ceph.monitors)))
    may_stop = Either((purged, FirstKnown(ceph.monitors, Fact(_MAY_STOP, "ok", reason="reason"))))
    stop = Step(f"ceph: stop osd.{number}", On.EACH,
                {node: (Run((*NODE_PYTHON, SETUP, "stop-osd", number, uuid), timeout_s=procedures.START_S),)},
                "systemd would restart it without end", unless=replaced)
    purge = Step(f"ceph: purge osd.{number}", On.FIRST,
                 dict.fromkeys(ceph.monitors, (monitors("down", number, check=True),
                                               monitors("purge", number, "--force", check=True))),
                 "the other OSDs have its data", unless=purged,
                 only_if=All((health.IN_QUORUM, Fact(_UUID, desired=uuid))),
                 refusal="bring back a majority of the monitors", until=Gate(purged, procedures.COMMAND_S),
                 needs=(stop.name,))
    create = Step(f"ceph: create an OSD on {device}", On.EACH,
                  {node: (RunInUnit(procedures.CREATE_UNIT,
                                    (*NODE_PYTHON, SETUP, "replace-osd", number, uuid, ceph.fsid, device,
                                     *health.db_arguments(ceph, node)),
                                    timeout_s=procedures.FORMAT_S),)},
                  f"it takes the place of osd.{number}", unless=replaced, needs=(purge.name,))
    work = Work(
        (stop, purge, create),
        (lost_osds.inactive_probe(ceph.monitors),
         Probe(_UUID, dict.fromkeys(ceph.monitors, monitors("info", number, "--format=json")), _parse_uuid),
         Probe(_MAY_STOP, dict.fromkeys(ceph.monitors, monitors("ok-to-stop", number)),
               departure.parse_safe)),
        (_others_have_the_data(has_data),
         Invariant(f"Ceph serves all data without osd.{number}", may_stop,
                   "wait until it has recovered: ceph status")),
        (f"osd.{number} on {node}, whose data are rebuilt on {device} from the other replicas",))
    if not ceph.spec.db_devices_of(node):
        return work
    check = Run((*NODE_PYTHON, SETUP, "check-db", number, uuid, ceph.fsid, device,
                 *health.db_arguments(ceph, node)), check=False, timeout_s=procedures.COMMAND_S)
    fits = Either((purged, OnEvery((node,), Fact(_DB_FITS, "ok", reason="reason"))))
    return work + Work(probes=(Probe(_DB_FITS, {node: check}, departure.parse_safe, costly=True),),
                       requires=(Invariant("the new OSD can get a DB", fits,
                                           "correct the DB devices, db_size or --device"),))


def refill(ceph: Topology, node: str) -> Work:
    """Wait for the new OSD and for its data."""
    first, running = ceph.monitors[:1], OnEvery((node,), health.OSDS_READY)
    filled = All((running, Fact(health.CLUSTER, "clean", reason="placement_groups")))
    return Work((Step(lost_osds.RECOVERED, On.FIRST, dict.fromkeys(first, ()),
                      "the cluster tolerates another failure only when every object has all its replicas",
                      unless=filled, until=Gate(filled, lost_osds.RECOVERY_S, health.recovery(first))),))
