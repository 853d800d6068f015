"""Parsing a broker's status, and when a broker may be restarted."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from fournines.blueprint.predicate import holders
from fournines.blueprint.scripts import FOLDER
from fournines.blueprint.snapshot import Absent, Snapshot, Unreadable
from fournines.engine import graph
from fournines.engine.compile import compile
from fournines.engine.steps.decide import DecisionKind, decide
from fournines.engine.verify import verify_one
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq import LAYER, health
from fournines.layers.rabbitmq.spec import MessagingSpec

# As erl_call printed it on a node of the lab, RabbitMQ 3.10.8.
READY = ('{"alarms":[],"cluster":"demo","guest":false,"incomplete":[],"leads":1,"members":["rabbit@ctl3",'
         '"rabbit@ctl2","rabbit@ctl1"],"partitions":[],"quorum_queues":1,"running":["rabbit@ctl2","rabbit@ctl3",'
         '"rabbit@ctl1"],"silent":[],"state":"ready"}')
BOOTING = '{"state": "booting"}'
MEMBERS = ("ctl1", "ctl2", "ctl3")


def seen(text: str = READY, /, **changed: object) -> health.Broker:
    return health.parse_broker({"rc": 0, "stdout": json.dumps({**json.loads(text), **changed}), "stderr": ""})


def snapshot(**brokers: object) -> Snapshot:
    found = {name: brokers.get(name, seen()) for name in MEMBERS}
    return Snapshot({name: {health.BROKER: value, health.WATCHDOG: True} for name, value in found.items()},
                    {})


def broken(site: Site, state: Snapshot) -> set[str]:
    evaluated = [verify_one(item, state) for item in LAYER.contribute(site).invariants]
    return {item.invariant.name for item in evaluated if item.evaluation.truth is not True}


def test_a_ready_broker_is_parsed() -> None:
    assert seen() == health.Broker("ready", "demo", MEMBERS, MEMBERS, quorum_queues=1, leads=1)


def test_a_booting_broker_reports_only_its_state() -> None:
    assert seen(BOOTING) == health.Broker("booting")


@pytest.mark.parametrize("reply", [
    None, {"rc": 0, "stdout": ""}, {"rc": 0, "stdout": "{error, nodedown}"}, {"rc": 0, "stdout": "[]"},
    {"rc": 0, "stdout": '{"state": "ready"}'},
    {"rc": 0, "stdout": '{"state": "ready", "cluster": 1, "members": 3}'}])
def test_other_output_is_unreadable(reply: object) -> None:
    with pytest.raises(Unreadable):
        health.parse_broker(reply)  # type: ignore[arg-type]


def test_the_query_checks_the_boot_state_first() -> None:
    """Reading anything else during the boot deadlocks it permanently."""
    question = (FOLDER / "rabbitmq" / "status.erl").read_text(encoding="utf-8")
    code = [line for line in question.splitlines() if not line.startswith("%%")]
    assert code[:2] == ["case rabbit_boot_state:get() of", "    ready ->"]


def test_brokers_waiting_for_a_lost_peer_get_a_force_boot_hint(site: Site) -> None:
    """After a total power loss they wait forever, even as a majority."""
    state = snapshot(ctl1=seen(BOOTING), ctl2=seen(BOOTING), ctl3=Absent("no answer"))
    remedies = [item.remedy for item in LAYER.contribute(site).invariants
                if item.holds.evaluate(state, "").truth is False]
    assert any("rabbitmqctl force_boot" in remedy for remedy in remedies)


def test_a_healthy_cluster_satisfies_every_invariant(site: Site) -> None:
    assert broken(site, snapshot()) == set()


@pytest.mark.parametrize(("changed", "name"), [
    ({"running": ["rabbit@ctl1", "rabbit@ctl2"]}, "every broker sees all others running"),
    ({"members": ["rabbit@ctl1"]}, "the brokers are one cluster"),
    ({"partitions": ["rabbit@ctl3"]}, "no broker has seen a partition"),
    ({"incomplete": ["/ q"]}, "every quorum queue has all its replicas"),
    ({"silent": ["/ q"]}, "every quorum queue replica is serving"),
    ({"alarms": ["memory"]}, "no broker has a resource alarm"),
    ({"guest": True}, "no broker has the guest account"),
    ({"cluster": "other"}, "the broker cluster has this cluster's name")])
def test_each_defect_breaks_its_invariant(site: Site, changed: dict[str, object], name: str) -> None:
    assert broken(site, snapshot(ctl2=seen(**changed))) == {name}


def test_only_healthy_brokers_count_as_members(site: Site) -> None:
    members = health.members(site)
    state = snapshot(ctl2=seen(BOOTING), ctl3=Absent("refused"))
    assert holders(members.healthy, state, members.nodes) == ("ctl1",)
    assert members.needs == 2


@pytest.mark.parametrize(("other", "allowed"), [
    (seen(), True), (seen(BOOTING), False), (seen(silent=["/ q"]), False),
    (seen(partitions=["rabbit@ctl1"]), False), (seen(incomplete=["/ q"]), False), (Absent("refused"), None)])
def test_a_broker_restarts_only_while_all_others_are_healthy(
        site: Site, other: object, allowed: bool | None) -> None:
    service = next(item for item in LAYER.contribute(site).services if item.unit == "rabbitmq-server.service")
    assert service.others_ok is not None
    assert service.others_ok.evaluate(snapshot(ctl3=other), "ctl1").truth is allowed


def test_a_broker_that_waits_for_its_own_restart_does_not_block_it(site: Site) -> None:
    service = next(item for item in LAYER.contribute(site).services if item.unit == "rabbitmq-server.service")
    assert service.others_ok is not None
    assert service.others_ok.evaluate(snapshot(ctl1=seen(BOOTING)), "ctl1").truth is True


COMPLETE, RESTART = "messaging: complete the quorum queues", "messaging: restart rabbitmq-server.service"


def test_queues_are_completed_before_a_broker_is_restarted(site: Site) -> None:
    cluster = replace(site.cluster, layers={"messaging": MessagingSpec()})
    blueprint = compile(cluster, site.timers, site.secrets, (replace(LAYER, after=()),))
    assert COMPLETE in blueprint.needs[RESTART]
    assert RESTART not in graph.ancestors(blueprint.needs, COMPLETE)
    assert "systemctl stop rabbitmq-server.service" in blueprint.step(RESTART).refusal


@pytest.mark.parametrize(("own", "allowed"), [
    (seen(BOOTING), True),   # not serving, and it can take no replica before its restart
    (seen(incomplete=["/ q"]), False), (Absent("refused"), False)])
def test_a_missing_replica_blocks_the_restart_of_a_serving_broker(
        site: Site, own: object, allowed: bool) -> None:
    few = seen(incomplete=["/ q"])
    evaluated = health.others_enough(site).evaluate(snapshot(ctl1=own, ctl2=few, ctl3=few), "ctl1")
    assert evaluated.truth is allowed
    if not allowed:
        assert "too few replicas: / q (fournines apply adds them; if it cannot, rabbitmq-queues grow" in (
            evaluated.because)


@pytest.mark.parametrize(("ctl2", "ctl3", "chosen", "over"), [
    (seen(incomplete=["/ q"]), seen(), "ctl1", False),
    (seen(), seen(), "", True),
    (seen(incomplete=["/ q"]), seen(BOOTING), "ctl1", True),   # the restart's precondition handles this
    (seen(incomplete=["/ q"]), Absent("refused"), "ctl1", True)])
def test_adding_replicas_does_not_wait_for_a_broker_that_is_down(
        site: Site, ctl2: object, ctl3: object, chosen: str, over: bool) -> None:
    (step,) = [each for each in LAYER.contribute(site).steps if each.name == COMPLETE]
    state = snapshot(ctl2=ctl2, ctl3=ctl3)
    (decision,) = decide(step, state)
    assert (decision.node if decision.verdict is DecisionKind.ACT else "") == chosen
    assert step.until is not None
    assert step.until.holds.evaluate(state, "ctl1").truth is over


def test_a_hung_broker_is_not_chosen_to_add_replicas(site: Site) -> None:
    (step,) = [each for each in LAYER.contribute(site).steps if each.name == COMPLETE]
    (decision,) = decide(step, snapshot(ctl1=Absent("no answer")))
    assert (decision.node, decision.verdict) == ("ctl2", DecisionKind.ACT)


def test_adding_replicas_is_not_refused_when_no_broker_responds(site: Site) -> None:
    """The brokers may have just started, or another query may hold the lock. The gate waits, and the restart
    has its own precondition."""
    (step,) = [each for each in LAYER.contribute(site).steps if each.name == COMPLETE]
    (decision,) = decide(step, snapshot(**dict.fromkeys(MEMBERS, Absent("no answer"))))
    assert step.only_if is not None
    assert step.only_if.evaluate(snapshot(**dict.fromkeys(MEMBERS, Absent("no answer"))),
                                 "ctl1").truth is True
    assert (decision.node, decision.verdict) == ("ctl1", DecisionKind.ACT)


def test_a_single_broker_needs_no_replica_step(site: Site) -> None:
    alone = replace(site, cluster=replace(site.cluster, nodes=site.cluster.nodes[:1]))
    part = LAYER.contribute(alone)
    assert COMPLETE not in {each.name for each in part.steps}
    service = next(item for item in part.services if item.unit == "rabbitmq-server.service")
    assert service.others_ok is not None
    assert service.before_change == ()
    assert service.others_ok.evaluate(snapshot(ctl1=Absent("no answer")), "ctl1").truth is True
