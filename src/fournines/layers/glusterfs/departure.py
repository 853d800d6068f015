"""Take bricks out of the images volume, and their nodes out of glusterd's pool.

Every acknowledged write is on a majority of the bricks. So if a majority stays, one of them has it.
"""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Answers, Fact, OnEvery
from fournines.blueprint.requests import Run
from fournines.blueprint.scripts import run_once
from fournines.blueprint.snapshot import Probe
from fournines.layers.common.departure import Departure
from fournines.layers.common.layer import Site
from fournines.layers.glusterfs import artifacts, health
from fournines.layers.glusterfs.procedures import BRICKS_SCRIPT

FORMER, BRICK_RUNS = "images.former peers", "images.brick"
# glusterd knows a peer by name if its address has one.
_PEERS = Run(("sh", "-c", "grep -rh ^hostname1= /var/lib/glusterd/peers | cut -d= -f2 | "
                          'while read -r peer; do case $peer in *[!0-9.]*) getent ahostsv4 "$peer" || :;; '
                          '*) echo "$peer";; esac; done'))


@replies.text
def parse_peers(printed: str) -> frozenset[str]:
    """The addresses of glusterd's peers, each at the start of a line."""
    return frozenset(line.split()[0] for line in printed.splitlines() if line.strip())


def forget(site: Site, departure: Departure) -> Work:
    """The next apply gives the volume its third brick again."""
    former = artifacts.copies(departure.before)
    members = departure.split(former)
    if not members.leaving:
        return Work()
    kept = [str(address) for node in departure.before.controllers if node.name not in members.names
            for address in dict.fromkeys((node.replication, node.management))]
    step = members.step(
        f"images: remove the brick of {name_list(members.names)}",
        "glusterd accepts neither a new identity for a peer nor an empty directory for a brick",
        lambda _: run_once("glusterfs", BRICKS_SCRIPT, artifacts.VOLUME, "keep", *kept, timeout_s=600.0),
        done=OnEvery(members.staying, Fact(FORMER, desired=())), healthy=Answers(health.DAEMON))
    serves = All((Answers(health.DAEMON), Fact(BRICK_RUNS), health.usable(len(former))))
    return Work(
        (step,),
        (Probe(FORMER, dict.fromkeys(members.staying, _PEERS),
               lambda reply: tuple(sorted(parse_peers(reply).difference(kept)))),
         Probe(BRICK_RUNS, dict.fromkeys(members.staying, Run(("pidof", "glusterfsd"), check=False)),
               replies.succeeded)),
        (members.majority("the volume of the images", serves),))
