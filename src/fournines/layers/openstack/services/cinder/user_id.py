"""Checks that the controllers can use one another's backups on an NFS share, which knows users by number."""

from __future__ import annotations

from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.reasons import overall
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.findings import Severity
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings

IDS = "api.IDs of the user cinder"


@dataclass(frozen=True, slots=True)
class SameIds:
    """Among the controllers that answer."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        by_node = snapshot.known(IDS)
        if not by_node:
            return Evaluation(None, overall(f"{IDS}: no controller answers"))
        return Evaluation(len(set(by_node.values())) == 1,
                          overall("; ".join(f"{name}: {ids}" for name, ids in by_node.items())))

    def __str__(self) -> str:
        return "the user cinder has the same IDs on every controller"


def parse_ids(reply: JsonValue) -> str:
    """The user's and the group's, as id(1) prints them."""
    return " ".join(replies.words(reply)[:2])


def probes(site: Site) -> tuple[Probe, ...]:
    """None unless the backups are on NFS."""
    backups = settings.spec_of(site.cluster).volume_backups
    if backups is None or not backups.nfs:
        return ()
    return (Probe(IDS, dict.fromkeys(site.controllers, Run(("id", "cinder"))), parse_ids),)


def invariants(site: Site) -> tuple[Invariant, ...]:
    """A warning, because only backups fail."""
    remedy = ("drain the node that differs, change its IDs with groupmod -g and usermod -u, resume it, and "
              "run fournines apply")
    return (Invariant(str(SameIds()), SameIds(), remedy, Severity.WARNING),) if probes(site) else ()
