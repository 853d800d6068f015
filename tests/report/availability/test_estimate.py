"""Estimates for the example clusters, and what recorded runs contribute to them."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from fournines.drills.catalog import DRILLS
from fournines.drills.model.operation import Outcome
from fournines.drills.model.settings import AMQP
from fournines.drills.store.reader import read_run
from fournines.operations.context import open_cluster
from fournines.report.availability.estimate import DOUBLE, SINGLE, estimate
from fournines.report.availability.measurements import Failure, Measurement, measurements_of
from report.recorded_runs import BROKEN, KEPT

EXAMPLES = Path(__file__).resolve().parents[3] / "examples"
CONTROLLER = frozenset({"controller"})
POWER_OFF = DRILLS["power-off-vip-holder"]
NODE_LOSS = "controller node loss"
NODE_FAILURES = 3 * 8766 / 2004


def three_nodes(**changes):
    """Three controllers with redundant switches and no shared failure domain."""
    cluster = open_cluster(EXAMPLES / "three-controllers.yaml").cluster
    return replace(cluster, nodes=tuple(replace(node, domains={}) for node in cluster.nodes),
                   networks={name: replace(network, switch="a+b")
                             for name, network in cluster.networks.items()}, **changes)


def measured(gap_s, drill="one", failure=Failure.NODE, subjects=(), roles=CONTROLLER):
    return Measurement("run", drill, "the database", failure, subjects, roles, gap_s)


def service(cluster, *measurements, name="the database"):
    return next(each for each in estimate(cluster, measurements).services if each.name == name)


def causes(found):
    return {each.cause: each.downtime_s for each in found.contributions}


def test_with_only_node_failures_the_database_is_two_of_three():
    never = {f"{kind}.mttf": 1e18 for kind in ("link", "switch")}
    largest = service(three_nodes(availability=never)).largest
    assert (largest.kind, largest.cause) == (DOUBLE, "two failures at once, such as ctl1 and ctl2")
    assert largest.downtime_s / 60 == pytest.approx(6.28, rel=2e-3)


def test_a_gap_costs_the_mean_of_the_worst_drill_for_each_failure():
    found = service(three_nodes(), measured(2.0), measured(6.0), measured(3.0, "other"))
    assert causes(found)[NODE_LOSS] == pytest.approx(NODE_FAILURES * 4.0)


def test_a_failed_failover_costs_a_manual_recovery():
    found = service(three_nodes(availability={"manual_recovery": 600.0}), measured(4.0), measured(None))
    assert found.largest.cause == NODE_LOSS
    assert found.largest.downtime_s == pytest.approx(NODE_FAILURES * 302.0)
    assert found.meets_target is False


def test_the_target_is_met_only_once_every_gap_is_known():
    runs = [measured(3.0), measured(3.0, "cut", Failure.LINK),
            *(measured(1.0, "kill", Failure.PROCESS, (name,))
              for name in ("the database", "the address of clients"))]
    partial, complete = service(three_nodes(), *runs[:-1]), service(three_nodes(), *runs)
    assert [each.cause for each in partial.unknown] == ["process failure in the VIP"]
    assert (partial.meets_target, partial.as_data()["availability"]) == (None, None)
    assert complete.meets_target is True
    assert complete.as_data()["downtime_s"] == pytest.approx(sum(causes(complete).values()))


def test_few_runs_give_a_much_higher_figure_at_the_confidence_bound():
    found = service(three_nodes(), *[measured(3.0)] * 20)
    assert found.coverage_bound == pytest.approx(0.861, abs=5e-4)
    assert found.known_at_bound_s - found.known_s == pytest.approx(NODE_FAILURES * 0.139 * 3600, rel=2e-3)


def test_a_run_counts_only_for_its_network_and_for_the_roles_of_its_target():
    found = causes(service(three_nodes(), measured(3.0, "cut", Failure.LINK, ("management",)),
                           measured(0.0, roles=frozenset({"compute"}))))
    assert found["management link loss (controller node)"] is not None
    assert found["replication link loss (controller node)"] is None
    assert found[NODE_LOSS] is None


def test_a_single_point_of_failure_is_an_outage_and_no_failover():
    cluster = three_nodes()
    cluster = replace(cluster, nodes=tuple(replace(node, domains={"power": "pdu"}) for node in cluster.nodes))
    found = service(cluster, measured(1.0))
    assert (found.largest.kind, found.largest.cause) == (SINGLE, "power pdu fails")
    assert found.largest.downtime_s == pytest.approx(8766 / 25002 * 7200, rel=1e-3)
    assert causes(found)[NODE_LOSS] == pytest.approx(NODE_FAILURES)


def test_data_loss_adds_a_manual_recovery_to_the_repair():
    cluster = three_nodes()
    cluster = replace(cluster, nodes=tuple(replace(node, domains={"room": "b1"}) for node in cluster.nodes))
    assert causes(service(cluster))["room b1 fails"] == pytest.approx(8766 / 200008 * 9 * 3600, rel=1e-3)


@pytest.mark.parametrize("example", ["cloud", "guide-two-node", "three-node-shared-disk"])
def test_without_runs_no_example_meets_the_target(example):
    found = estimate(open_cluster(EXAMPLES / f"{example}.yaml").cluster, ())
    assert found.services
    assert all(each.unknown and each.known_s > 0 and not each.meets_target for each in found.services)


def gaps_of(run, drill=POWER_OFF):
    found, left_out = measurements_of(run, drill)
    return {each.service: each.gap_s for each in found}, [each.reason for each in left_out]


def with_unknown_amqp(run):
    rows = tuple(replace(row, truth=None) if row.path == AMQP else row for row in run.result.rows)
    return replace(run, result=replace(run.result, rows=rows))


def without_amqp_during_the_fault(run):
    start_s, end_s = run.timeline.injected_s, run.timeline.healed_s + 1
    operations = tuple(replace(item, outcome=Outcome.FAIL)
                       if item.path == AMQP and start_s < item.intended_s < end_s else item
                       for item in run.history.operations)
    return replace(run, history=replace(run.history, operations=operations))


def test_the_gap_after_the_undo_counts_too():
    gaps, left_out = gaps_of(read_run(KEPT))
    assert gaps["the database"] >= 2.58 + 3.16
    assert gaps["messaging"] == pytest.approx(1.03, abs=0.01)
    assert not left_out


def test_an_unknown_verdict_is_left_out_unless_its_gap_is_too_long():
    gaps, left_out = gaps_of(with_unknown_amqp(read_run(KEPT)))
    assert "messaging" not in gaps
    assert left_out == ["the gap is unknown for AMQP publish"]
    assert gaps_of(with_unknown_amqp(read_run(BROKEN)))[0]["messaging"] == pytest.approx(5.37, abs=0.01)


def test_a_gap_that_only_the_undo_ended_is_a_failed_failover():
    run = without_amqp_during_the_fault(read_run(KEPT))
    assert gaps_of(run)[0]["messaging"] is None
    assert "messaging" not in gaps_of(replace(run, result=replace(run.result, recover_within_s=60.0)))[0]


def test_an_unconfirmed_fault_measures_nothing():
    run = read_run(KEPT)
    verdicts = (replace(run.result.verdicts[0], truth=None), *run.result.verdicts[1:])
    assert gaps_of(replace(run, result=replace(run.result, verdicts=verdicts))) == (
        {}, ["its fault is not confirmed"])


@pytest.mark.parametrize("drill", ["power-off-two", "stop-broker", "kill-broker-guard", "partial-partition"])
def test_other_faults_are_left_out(drill):
    gaps, left_out = gaps_of(read_run(KEPT), DRILLS[drill])
    assert (gaps, len(left_out)) == ({}, 1)


@pytest.mark.parametrize(("drill", "failure", "subjects"), [
    ("freeze-vip-holder", Failure.NODE, ()), ("cut-replication-of-writer", Failure.LINK, ("replication",)),
    ("partition-halves", Failure.PARTITION, ()), ("hang-broker", Failure.PROCESS, ("messaging",)),
    ("kill-keystone", Failure.PROCESS, ("keystone",)),
    ("kill-ovn-controller-on-gateway", Failure.PROCESS, ("floating IPs",))])
def test_the_failure_that_a_drill_measures(drill, failure, subjects):
    found, _ = measurements_of(read_run(KEPT), DRILLS[drill])
    assert {(each.failure, each.subjects) for each in found} == {(failure, subjects)}
