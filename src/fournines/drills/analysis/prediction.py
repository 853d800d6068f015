"""Predicts each client path's gap from the effective timers.

A run records its prediction. For older runs, and for reports, the timers are derived again from the recorded
cluster. If they differ from the recorded timers, there is no prediction.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from fournines.cluster.timers import Chain, Timers, data_path, derive
from fournines.cluster.timers.chains import AMQP as PUBLISHER
from fournines.cluster.timers.chains import API, ONE_KEYSTONE, VIP
from fournines.cluster.timers.chains import SQL_NEW as NEW
from fournines.cluster.timers.chains import SQL_STANDING as STANDING
from fournines.drills.analysis.predicted_gap import PredictedGap, gap_of_chain
from fournines.drills.analysis.spec import Spec
from fournines.drills.model.settings import (
    AMQP,
    IMAGES,
    KEYSTONE,
    PING,
    SQL_NEW,
    SQL_STANDING,
    TCP,
    VOLUME,
    listing_path,
)
from fournines.errors import ClusterFileError
from fournines.layers.openstack.services import SERVICES

CHAIN_PATHS: Mapping[str, tuple[str, ...]] = {
    SQL_STANDING: (STANDING,), SQL_NEW: (NEW,), AMQP: (PUBLISHER,), KEYSTONE: (API, ONE_KEYSTONE),
    **{listing_path(service.title): (API,) for service in SERVICES if service.listing}, TCP: (VIP,),
    VOLUME: (data_path.VOLUME_WRITE,), IMAGES: (data_path.UPLOAD,), PING: (data_path.FLOATING_IP,)}
"""For each client path, its names in the timer chains. A cluster has at most one of them."""
NAMED = 5   # differing timers to name; the rest are counted


@dataclass(frozen=True, slots=True)
class Derivation:
    """The timers of a recorded cluster, derived again."""

    timers: Timers | None
    """None if they differ from the recorded ones."""
    because: str = ""
    """Why ``timers`` is None."""
    predicted: tuple[Chain, ...] = ()
    """This version's chains for such a cluster, whatever was recorded."""

    @property
    def chains(self) -> tuple[Chain, ...]:
        return self.timers.chains if self.timers is not None else ()


def derivation_of(spec: Spec) -> Derivation:
    """The recorded cluster's timers with their formulas, if they match the recorded values."""
    if spec.outside:
        return Derivation(None, "a tenant cannot see the cloud's timers")
    try:
        timers = derive(spec.cluster)
    except ClusterFileError as problem:
        said = "; ".join(str(finding) for finding in problem.findings)
        return Derivation(None, f"this version cannot derive timers for the recorded cluster: {said}")
    derived = {timer.name: timer.shown for timer in timers.values()}
    # A timer that is newer than the run is no difference.
    other = sorted(name for name in spec.timers or derived if derived.get(name) != spec.timers.get(name))
    if other:
        named = ", ".join(other[:NAMED]) + (f" and {len(other) - NAMED} more" if len(other) > NAMED else "")
        return Derivation(None, "this version derives other timers for the recorded cluster, which differ in "
                                + named, timers.chains)
    return Derivation(timers, "", timers.chains)


def chain_of(path: str, fault: str, chains: Iterable[Chain]) -> Chain | None:
    """The chain for that fault and client path, or None."""
    paths = CHAIN_PATHS.get(path, ())
    return next((chain for chain in chains if chain.fault == fault and chain.path in paths), None)


def predicted(chains: Iterable[Chain], fault: str, *, lower_holds: bool) -> dict[str, PredictedGap]:
    """The prediction for each client path that has a chain for that fault."""
    known = tuple(chains)
    found = {path: chain_of(path, fault, known) for path in CHAIN_PATHS}
    return {path: gap_of_chain(chain, lower_holds=lower_holds)
            for path, chain in found.items() if chain is not None}


def predicted_for(spec: Spec) -> Mapping[str, PredictedGap]:
    """The prediction of a recorded run. It is derived again if the run has none."""
    if spec.predicted is not None:
        return spec.predicted
    return predicted(derivation_of(spec).chains, spec.chain, lower_holds=spec.lower_holds)
