"""The arithmetic against published results, closed forms and enumeration."""

from __future__ import annotations

import math
import random
from itertools import combinations, product

import pytest

from fournines.drills.views.budget import YEAR_S
from fournines.report.availability.arithmetic import failover_cost_s, probability_of_any, times_a_year
from fournines.report.availability.rates import HOUR_S, Rate


def hours(mttf, mttr):
    return Rate(mttf * HOUR_S, mttr * HOUR_S)


def test_the_eucalyptus_front_end_of_dantas_et_al():
    """A series of hardware, operating system and four programs (SMC 2012): MTTF 180.72 h, MTTR 0.967 h.

    In their model nothing fails while the system is down, so it has 0.2% less downtime.
    """
    parts = dict(enumerate([hours(8760, 100 / 60), hours(2893, 0.25), *[hours(788.4, 1)] * 4]))
    down = probability_of_any([frozenset({name}) for name in parts],
                              {name: rate.unavailability for name, rate in parts.items()})
    assert down == pytest.approx(0.967 / (180.72 + 0.967), rel=3e-3)
    assert 8766 / sum(rate.failures_a_year for rate in parts.values()) == pytest.approx(180.72, rel=2e-3)


@pytest.mark.parametrize(("cuts", "failed", "published"), [
    pytest.param(["mg", "mr"], {"m": 0.03, "g": 0.02, "r": 0.05}, 0.00207, id="Theatre"),
    pytest.param(["vw", "vq", "pw", "pq"], {"v": 0.5, "w": 0.5, "p": 0.7, "q": 0.7}, 0.7225, id="TwoTrain"),
    pytest.param("abcdefghijkl", dict.fromkeys("abcdefghijkl", 1e-6), 1.19999340e-5, id="Lift")])
def test_the_fault_trees_of_scram(cuts, failed, published):
    """The sums of their cuts' probabilities are 0.0021, 1.44 and 1.2e-5."""
    assert probability_of_any(map(frozenset, cuts), failed) == pytest.approx(published, rel=1e-8)


@pytest.mark.parametrize(("coverage", "published"),
                         [(0.9, 0.999989071), (0.95, 0.999992232), (0.99, 0.999994762), (1.0, 0.999995394)])
def test_the_two_cpus_of_heimann_mittal_and_trivedi(coverage, published):
    """Their Markov model has one repair crew, which doubles the time with both processors down."""
    rate = hours(5000, 4)
    failovers_s = 2 * rate.failures_a_year * failover_cost_s(30, coverage, 600)
    both = probability_of_any([frozenset("ab")], dict.fromkeys("ab", rate.unavailability))
    assert failovers_s / YEAR_S + 2 * both == pytest.approx(1 - published, rel=2e-3)


@pytest.mark.parametrize(("needed", "nodes", "minutes"),
                         [(1, 1, 1049.8), (1, 2, 2.10), (2, 3, 6.28), (3, 5, 0.0417)])
def test_k_of_n_nodes(needed, nodes, minutes):
    cuts = map(frozenset, combinations(range(nodes), nodes - needed + 1))
    down = probability_of_any(cuts, dict.fromkeys(range(nodes), hours(2000, 4).unavailability))
    assert down * YEAR_S / 60 == pytest.approx(minutes, rel=3e-3)


@pytest.mark.parametrize("seed", range(20))
def test_random_cut_sets_agree_with_enumeration(seed):
    draw = random.Random(seed)  # noqa: S311
    failed = {part: draw.random() for part in range(7)}
    cuts = [frozenset(draw.sample(range(7), draw.randint(1, 3))) for _ in range(draw.randint(0, 8))]
    expected = sum(math.prod(failed[part] if down else 1 - failed[part] for part, down in enumerate(state))
                   for state in product((False, True), repeat=7)
                   if any(all(state[part] for part in cut) for cut in cuts))
    assert probability_of_any(cuts, failed) == pytest.approx(expected)


def test_a_hundred_storage_nodes_in_three_racks_have_a_closed_form():
    cuts = [frozenset(pair) for pair in combinations(range(102), 2) if pair[0] % 3 != pair[1] % 3]
    rack = 1 - 0.998 ** 34
    assert probability_of_any(cuts, dict.fromkeys(range(102), 0.002)) == pytest.approx(
        3 * rack ** 2 * (1 - rack) + rack ** 3)


def test_a_pair_fails_when_one_fails_during_the_repair_of_the_other():
    one, other = hours(2000, 4), hours(50000, 8)
    assert times_a_year([one]) == pytest.approx(one.failures_a_year)
    assert times_a_year([one, other]) == pytest.approx(one.failures_a_year * other.unavailability
                                                       + other.failures_a_year * one.unavailability)
