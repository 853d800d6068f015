"""What must hold before storage nodes are removed. The apply that follows takes them out of the rings."""

from __future__ import annotations

from dataclasses import dataclass

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Either, Fact, Not, OnAny, OnEvery, Test
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.cluster.topology import STORAGE
from fournines.layers.common.departure import Departure
from fournines.layers.common.layer import Site
from fournines.layers.swift import artifacts, health

SHARE, LEFT = "swift.share", "swift.handoffs of removed nodes"


@dataclass(frozen=True, slots=True)
class Share:
    """What the rings have on some nodes."""

    nodes: tuple[str, ...]
    """Those of them that have a device in the rings."""
    replicas: int
    """The most replicas of one partition."""


def prepare(site: Site, departure: Departure) -> Work:
    """Checked before their services stop. A reinstalled node stays in the rings, and is filled again."""
    leaving = departure.split(departure.before.with_role(STORAGE)).names
    if departure.returns or not leaving:
        return Work()
    controllers = departure.split(departure.before.controllers).staying
    running = tuple(name for name in leaving if name in departure.running)
    share = Run((*site.release.python, artifacts.RINGS_SCRIPT, "share", *leaving), timeout_s=300.0)
    return Work(
        probes=(Probe(SHARE, dict.fromkeys(controllers, share), health.report(Share)),
                health.handoffs_probe(LEFT, running, site.release.python)),
        requires=(
            Invariant(f"every Swift partition keeps two replicas without {name_list(leaving)}",
                      OnEvery(controllers, Fact(SHARE, "replicas", Test.LE, 1)),
                      "remove one node or rack at a time, or put them back in the file with weight 0 first"),
            *(Invariant(f"{name} has handed all of Swift's data over",
                        Either((Not(OnAny(controllers, Fact(SHARE, "nodes", Test.HAS, name))),
                                OnAny((name,), Fact(LEFT, "partitions", desired=0)))),
                        "wait for its replicators; see journalctl -u 'swift-*-replicator' there")
              for name in running)))
