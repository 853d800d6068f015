"""Keep the local disks of evacuated instances when their compute returns. Nova has no option for that."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.operation import Work, wait_for
from fournines.blueprint.preconditions import first_entry, no_entry
from fournines.blueprint.predicate import All, Fact, FirstKnown, OnEvery
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.scripts import run_once
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.blueprint.steps import Gate, On, Step
from fournines.findings import Severity
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker_remote import health
from fournines.layers.pacemaker_remote.artifacts import RECORDS
from fournines.on_node.pacemaker_remote import keep_disks

INSTANCES = "/var/lib/nova/instances"
HELD, KEPT = f"{INSTANCES}/{keep_disks.HELD}", f"{INSTANCES}/{keep_disks.KEPT}"
EVACUATIONS, HOLDS, KEEPS = "instances.evacuations", "instances.held_disks", "instances.kept_disks"
_CLEANED_UP_S = 300.0


def _are_local(site: Site) -> bool:
    return site.cluster.specs.compute.disks == "local"


def _parse_count(reply: JsonValue) -> int:
    printed = replies.stripped(reply)
    if not printed.isdigit():
        raise Unreadable("not a number of evacuations")
    return int(printed)


def kept_during(site: Site, node: str, returning: Work) -> Work:
    """``returning`` lets nova-compute start. The links stay until Nova's records show that it has deleted
    all that it will."""
    if not _are_local(site):
        return returning
    evacuations = f"{EVACUATIONS} from {node}"   # the controllers are asked about a batch of computes
    cleaned_up = FirstKnown(site.controllers, Fact(evacuations, desired=0))
    count = Run((RECORDS, "evacuations", node), timeout_s=60.0)
    hold = Step(f"instances: hold the local disks on {node}", On.EACH,
                {node: run_once("pacemaker_remote", "keep_disks.py", "hold", INSTANCES)},
                "nova-compute deletes those of evacuated instances when it starts", unless=cleaned_up)
    wait = wait_for(f"instances: wait until Nova has cleaned up {node}", node, cleaned_up, _CLEANED_UP_S,
                    why="nova-compute does so only when it starts")
    release = replace(hold, name=f"instances: keep the disks of the instances evacuated from {node}",
                      do={node: run_once("pacemaker_remote", "keep_disks.py", "release", INSTANCES)},
                      why=f"they stay in {KEPT}", unless=All((cleaned_up, no_entry(HOLDS))),
                      only_if=cleaned_up, refusal="Nova's API must answer; see fournines verify",
                      until=Gate(no_entry(HOLDS), 30.0))
    probes = (Probe(evacuations, dict.fromkeys(site.controllers, count), _parse_count),
              first_entry(HOLDS, (node,), HELD))
    return Work((hold,), probes).then(returning).then(Work((wait,))).then(Work((release,)))


def probes(site: Site) -> tuple[Probe, ...]:
    """Whether each compute has kept disks."""
    return (first_entry(KEEPS, health.names(site), KEPT),) * _are_local(site)


def invariants(site: Site) -> tuple[Invariant, ...]:
    """A reminder, because Nova's scheduler does not know of their space."""
    return (Invariant("no compute keeps the former disks of evacuated instances",
                      OnEvery(health.names(site), no_entry(KEEPS)),
                      f"copy what their owners need, then delete the folders in {KEPT}",
                      Severity.WARNING),) * _are_local(site)
