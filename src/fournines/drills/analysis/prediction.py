"""Prediction: what the timers in force say that a client waits after a fault. Pure.

A run writes it down. For one of before that was done, and for its report, the timers are derived anew from
the cluster that it did write down. Where the values that were in force are not those that this version
derives, nothing follows from them: the chains would be of another cluster.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from fournines.cluster.timers import Chain, Timers, derive
from fournines.cluster.timers.chains import AMQP as PUBLISHER
from fournines.cluster.timers.chains import API, ONE_KEYSTONE, VIP
from fournines.cluster.timers.chains import SQL_NEW as NEW
from fournines.cluster.timers.chains import SQL_STANDING as STANDING
from fournines.drills.analysis.predicted_gap import Foreseen, foreseen_by
from fournines.drills.analysis.spec import Spec
from fournines.drills.model.settings import (
    AMQP,
    KEYSTONE,
    SQL_NEW,
    SQL_STANDING,
    TCP,
    listing_path,
)
from fournines.errors import ClusterFileError
from fournines.layers.api.services import SERVICES

CHAIN_PATHS: Mapping[str, tuple[str, ...]] = {
    SQL_STANDING: (STANDING,), SQL_NEW: (NEW,), AMQP: (PUBLISHER,), KEYSTONE: (API, ONE_KEYSTONE),
    **{listing_path(service.title): (API,) for service in SERVICES if service.listing}, TCP: (VIP,)}
"""Path of a client -> paths of the chains, of which a cluster has one at most."""
NAMED = 5   # timers that are not as derived, before the others are only counted


@dataclass(frozen=True, slots=True)
class Derivation:
    """``timers`` is None where there is no derivation for what was in force; ``because`` then says why.
    ``foreseen`` are the failures that this version knows for such a cluster, whatever was in force."""

    timers: Timers | None
    because: str = ""
    foreseen: tuple[Chain, ...] = ()

    @property
    def chains(self) -> tuple[Chain, ...]:
        return self.timers.chains if self.timers is not None else ()


def derivation_of(spec: Spec) -> Derivation:
    """The timers of the recorded cluster with their formulas, if they are those that were in force."""
    try:
        timers = derive(spec.cluster)
    except ClusterFileError as problem:
        said = "; ".join(str(finding) for finding in problem.findings)
        return Derivation(None, f"this version cannot derive timers for the recorded cluster: {said}")
    derived = {timer.name: timer.shown for timer in timers.values()}
    other = sorted(name for name in derived.keys() | spec.timers.keys()
                   if derived.get(name) != spec.timers.get(name))
    if other:
        named = ", ".join(other[:NAMED]) + (f" and {len(other) - NAMED} more" if len(other) > NAMED else "")
        return Derivation(None, "this version derives other timers for the recorded cluster, which differ in "
                                + named, timers.chains)
    return Derivation(timers, "", timers.chains)


def chain_of(path: str, fault: str, chains: Iterable[Chain]) -> Chain | None:
    """What the fault, as the chains call it, means for the path of a client; None where no chain says."""
    paths = CHAIN_PATHS.get(path, ())
    return next((chain for chain in chains if chain.fault == fault and chain.path in paths), None)


def predicted(chains: Iterable[Chain], fault: str, *, lower_holds: bool) -> dict[str, Foreseen]:
    """client path -> what is foreseen for it after the fault of that name, where there is a chain for it."""
    known = tuple(chains)
    found = {path: chain_of(path, fault, known) for path in CHAIN_PATHS}
    return {path: foreseen_by(chain, lower_holds=lower_holds)
            for path, chain in found.items() if chain is not None}


def predicted_for(spec: Spec) -> Mapping[str, Foreseen]:
    """For a recorded run: as it wrote it down, or derived anew for one that did not."""
    if spec.predicted is not None:
        return spec.predicted
    return predicted(derivation_of(spec).chains, spec.chain, lower_holds=spec.lower_holds)
