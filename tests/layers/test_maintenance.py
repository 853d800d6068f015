"""The layers' steps for drain and resume, and what a drained node means for their invariants."""

from __future__ import annotations

from pathlib import Path

import pytest

from fake_node import FakeNode
from fournines import api
from fournines.blueprint import drained
from fournines.blueprint.snapshot import Snapshot
from fournines.engine import graph
from fournines.engine.observe import consulted, consulted_by
from fournines.engine.planner import make_plan
from fournines.engine.verify import verify_one
from fournines.findings import Severity
from fournines.layers.haproxy import health
from fournines.layers.ovn.maintenance import parse_routers
from fournines.on_node.openstack import errands
from fournines.operations import staging
from fournines.operations.nodes import maintenance
from fournines.operations.nodes.batches import Batch
from fournines.operations.operation import Context, SideBySide, Steps
from fournines.operations.power_cut.shutting_down import shutdown
from fournines.operations.power_cut.starting import start
from fournines.operations.side_by_side import joined

EXAMPLES = Path(__file__).parents[2] / "examples"


@pytest.fixture
def context_of(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr("fournines.operations.location.choice.provided_secrets",
                        lambda *_: {"lab.switches": "a-bmc-password"})

    def make(example: str) -> Context:
        (tmp_path / example).write_text((EXAMPLES / example).read_text())
        return Context(api.load(tmp_path / example), {})

    return make


@pytest.mark.parametrize(("example", "node", "layers"), [
    ("three-controllers.yaml", "ctl1", "loadbalancer host loadbalancer api messaging host"),
    ("cloud.yaml", "ctl1", "loadbalancer host loadbalancer api ovn messaging ceph host"),
    ("cloud.yaml", "cmp1", "host compute host"),
    ("guide-two-node.yaml", "node2", "host membership host"),
])
def test_the_steps_run_in_order_and_have_their_probes(context_of, example, node, layers) -> None:
    context = context_of(example)
    (drain,) = maintenance.drain_stages(context, Batch((node,)))
    (resume,) = maintenance.resume_stages(context, Batch((node,)))
    for stage in (resume, drain):
        blueprint = staging.blueprint_of(context, stage, stage.work)
        conditions = [(each, name) for step in blueprint.steps for name in step.do
                      for each in (step.unless, step.only_if, step.until and step.until.holds)]
        conditions += [(each.holds, "") for each in stage.work.requires]
        asked = {pair for each, name in conditions for pair in consulted((each,), name, blueprint.nodes)}
        assert asked <= {(name, probe.name) for probe in blueprint.probes for name in probe.requests}
        shown = " ".join(each.describe() for step in blueprint.steps for requests in step.do.values()
                         for each in requests)
        assert context.store.mask(shown) == shown
    order = [name.partition(":")[0] for (name,) in graph.levels(blueprint.needs)]
    assert [name for at, name in enumerate(order) if order[at - 1:at] != [name]] == layers.split()


def test_a_resume_outwaits_the_warm_up_after_a_boot(context_of) -> None:
    (resume,) = maintenance.resume_stages(context_of("three-controllers.yaml"), Batch(("ctl1",)))
    assert resume.healthy_within_s > errands.WARM_UP_S


@pytest.mark.parametrize(("example", "node", "scripts"), [
    ("three-controllers.yaml", "ctl1",
     {"broker_guard.py", "errands.py", "galera_health.py", "haproxy_alive"}),
    ("cloud.yaml", "cmp1", {"ovn_chassis.py"})])
def test_the_scripts_on_the_nodes_read_the_mark(context_of, example, node, scripts) -> None:
    files = context_of(example).blueprint.files[node]
    assert {Path(each.path).name for each in files if drained.MARK.encode() in each.content} == scripts


@pytest.mark.parametrize(("example", "node"), [("cloud.yaml", "cmp1"), ("guide-two-node.yaml", "node2")])
def test_a_drained_node_whose_services_are_stopped_needs_no_step(context_of, example, node) -> None:
    context = context_of(example)
    (stage,) = maintenance.drain_stages(context, Batch((node,)))
    blueprint = staging.blueprint_of(context, stage, stage.work)

    def steps(state: str) -> int:
        return len(make_plan(blueprint, Snapshot({node: {drained.PROBE: state}}, {}), str).steps)

    assert steps(drained.FULLY) == 0
    assert steps(drained.PARTLY) > 1


def test_only_the_servers_of_a_drained_node_may_be_down() -> None:
    def holds(*down: str) -> bool | None:
        seen = Snapshot({"ctl1": {health.HAPROXY: health.Balancer(down, (), {})},
                         "ctl2": {drained.PROBE: drained.FULLY}}, {})
        return health.SeesAllUp(("ctl1", "ctl2", "ctl3")).evaluate(seen, "ctl1").truth

    assert (holds(), holds("database/ctl2", "keystone/ctl2")) == (True, True)
    assert holds("database/ctl2", "keystone/ctl3") is False


def test_a_stopped_replica_is_only_a_warning_while_a_node_is_drained(context_of) -> None:
    invariants = {each.name: each for each in context_of("guide-two-node.yaml").blueprint.invariants}

    def severity(name: str, state: str) -> Severity:
        return verify_one(invariants[name], Snapshot({"node2": {drained.PROBE: state}}, {})).finding.severity

    assert severity("both replicas of mysql are up to date", drained.NO) is Severity.ERROR
    assert severity("both replicas of mysql are up to date", drained.FULLY) is Severity.WARNING
    assert severity("at most one node is primary of mysql", drained.FULLY) is Severity.ERROR


def test_routers_are_counted_on_the_own_chassis() -> None:
    assert parse_routers({"stdout": "aaaa\nbbbb\n\naaaa\n\naaaa\n"}) == 2
    assert parse_routers({"stdout": "aaaa\nbbbb\n"}) == 0


@pytest.mark.parametrize("example", ["cloud.yaml", "three-node-active-passive.yaml",
                                     "two-node-arbitrator.yaml"])
@pytest.mark.parametrize("operation", [shutdown, start])
async def test_the_steps_of_a_power_cut_have_their_probes(context_of, example, operation) -> None:
    context = context_of(example)
    context.nodes = {node.name: FakeNode(node.name) for node in context.opened.cluster.nodes}
    names = []
    for stage in await operation().stages(context):
        if isinstance(stage, SideBySide):
            stage = Steps(stage.title, joined(stage.works)[0])
        if isinstance(stage, Steps):
            blueprint = staging.blueprint_of(context, stage, staging.work_of(context, stage))
            asked = consulted_by(blueprint.steps, blueprint.nodes)
            assert asked <= {(name, probe.name) for probe in blueprint.probes for name in probe.requests}
            names += [name for level in graph.levels(blueprint.needs) for name in level]
    in_order = {(shutdown, True): ["membership: stop all resources", "membership: suspend fencing"],
                (start, True): ["membership: resume fencing", "membership: let resources start"],
                (shutdown, False): ["compute: shut the guests down (cmp1)", "ceph: stop the services"],
                (start, False): ["ceph: unset noout for all nodes", "compute: start nova-compute (cmp1)"]}
    expected = in_order[operation, example != "cloud.yaml"]
    assert [name for name in names if name in expected] == expected
