"""The bounds that follow from the timers, for each client path."""

from __future__ import annotations

import re
from dataclasses import replace

from fournines.cluster.timers.chain import Branch, Chain, Term
from fournines.cluster.timers.chains import ACTIVE_PASSIVE
from fournines.drills.analysis.predicted_gap import PredictedGap
from fournines.drills.analysis.prediction import CHAIN_PATHS, derivation_of, predicted, predicted_for
from fournines.drills.catalog import DRILLS
from fournines.drills.model import settings
from fournines.drills.model.settings import SQL_NEW, SQL_STANDING, TCP
from report.recorded_runs import kept_run

CHAINS = (Chain("database crash", "SQL new connection", "database",
                (Branch((Term("suspected", ("galera.suspect_timeout",), 1.2, 1.8),), certain=True),)),
          Chain("database hang", "SQL new connection", "database", (Branch((Term("x", (), 0, 9),)),)))


def test_a_path_has_the_bounds_of_its_chain() -> None:
    chain = "database crash: SQL new connection"
    assert predicted(CHAINS, "database crash", lower_holds=True) == {
        SQL_NEW: PredictedGap(1.2, 1.8, chain, "suspected (1.2 s)", "suspected (1.8 s)")}
    assert predicted(CHAINS, "database crash", lower_holds=False) == {
        SQL_NEW: PredictedGap(0.0, 1.8, chain, "", "suspected (1.8 s)")}
    assert predicted(CHAINS, "", lower_holds=True) == {}
    assert SQL_STANDING not in predicted(CHAINS, "database hang", lower_holds=True)
    assert TCP not in predicted(CHAINS, "database hang", lower_holds=True)


def test_every_path_and_every_failure_that_a_drill_names_has_its_chain() -> None:
    spec = kept_run().spec
    found = derivation_of(spec)
    assert found.timers is not None
    unpredicted = {settings.IMAGES, settings.OBJECTS, settings.RPC, *settings.DATA_PLANE}
    assert CHAIN_PATHS.keys() >= settings.PERIOD_S.keys() - settings.CHECKED_ONLY - unpredicted
    for drill in (each for each in DRILLS.values()
                  if each.pattern != ACTIVE_PASSIVE and each.layer != "membership"):
        bounds = predicted(found.chains, drill.chain, lower_holds=drill.lower_holds)
        assert bool(bounds) is bool(drill.chain)
        assert all(each.upper_s <= spec.cluster.recovery.recover_within_s for each in bounds.values())


def test_the_recorded_prediction_is_used() -> None:
    spec = kept_run().spec
    assert predicted_for(spec) == predicted(derivation_of(spec).chains, spec.chain, lower_holds=True)
    assert predicted_for(replace(spec, timers={})) == {}
    written = {SQL_NEW: PredictedGap(1.0, 2.0, "a chain", "a", "b")}
    assert predicted_for(replace(spec, timers={}, predicted=written)) == written


def test_differing_timers_give_no_prediction_and_are_named() -> None:
    spec = kept_run().spec
    other = {**spec.timers, "vrrp.advert_int": "3 s", "no_such.timer": "1 s"}
    found = derivation_of(replace(spec, timers=other))
    assert found.timers is None
    assert found.chains == ()
    assert found.predicted
    assert found.because.endswith("which differ in no_such.timer, vrrp.advert_int")


def test_only_a_few_differing_timers_are_named() -> None:
    spec = kept_run().spec
    found = derivation_of(replace(spec, timers={}))
    assert found.because.count(",") == 5   # four between the five, one in the sentence
    assert re.search(r" and \d+ more$", found.because)


def test_a_cluster_without_derivable_timers_is_reported() -> None:
    spec = kept_run().spec
    found = derivation_of(replace(spec, cluster=replace(spec.cluster, overrides={"vrrp.no_such": "1s"})))
    assert found.timers is None
    assert "vrrp.no_such is not a timer" in found.because
