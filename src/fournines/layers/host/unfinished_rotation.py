"""The warning that a rotation of the passwords or of the CA has begun and not ended."""

from __future__ import annotations

from dataclasses import dataclass

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.reasons import overall
from fournines.blueprint.snapshot import Snapshot
from fournines.cluster.needs import TLS_AUTHORITY
from fournines.cluster.tls import replacement
from fournines.findings import Severity
from fournines.layers.common.layer import Site


@dataclass(frozen=True, slots=True)
class _Unfinished:
    """Always false: the secret store knows this, not the nodes."""

    stage: str
    old: str

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        because = f"it is at the stage {self.stage}, so the old {self.old} may still work"
        return Evaluation(False, overall(because))

    def __str__(self) -> str:
        return "the rotation has ended"


def invariants(site: Site) -> tuple[Invariant, ...]:
    """None between rotations."""
    stages = (("password", "passwords", site.rotation.stage),
              ("CA", "CA", replacement.stage(site.secrets.get(TLS_AUTHORITY, ""))))
    return tuple(Invariant(f"the {what} rotation is finished", _Unfinished(stage, old),
                           f"fournines rotate {old.lower()}", Severity.WARNING)
                 for what, old, stage in stages if stage)
