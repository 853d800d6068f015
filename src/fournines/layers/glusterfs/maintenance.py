"""What must hold before a node with a brick is drained. The brick itself keeps running."""

from __future__ import annotations

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact, Not, OnAny, Surely, Test
from fournines.layers.common.layer import Site
from fournines.layers.glusterfs import health


def drain(site: Site, node: str) -> Work:
    """Files that its brick has yet to heal on others may have no other good copy."""
    if node not in site.controllers:
        return Work()
    healed = Not(Surely(OnAny((node,), Fact(health.VOLUME, "pending", Test.GE, 1))))
    return Work(requires=(Invariant(f"no image depends on the brick of {node}", healed,
                                    "wait for self-heal: gluster volume heal images info"),))
