"""The warning that a password rotation has begun and not ended."""

from __future__ import annotations

from dataclasses import dataclass

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Judgement
from fournines.blueprint.snapshot import Snapshot
from fournines.cluster.rotation import Stage
from fournines.findings import Severity
from fournines.layers.layer import Site


@dataclass(frozen=True, slots=True)
class _Unfinished:
    """Always false: the secret store knows this, not the nodes."""

    stage: Stage

    def judge(self, snapshot: Snapshot, node: str) -> Judgement:
        return Judgement(False, f"it is at the stage {self.stage}, so the old passwords may still work")

    def __str__(self) -> str:
        return "the rotation has ended"


def invariants(site: Site) -> tuple[Invariant, ...]:
    """None between rotations."""
    if (stage := site.rotation.stage) is None:
        return ()
    return (Invariant("the password rotation is finished", _Unfinished(stage), "fournines rotate passwords",
                      Severity.WARNING),)
