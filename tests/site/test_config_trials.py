"""When and where a service loads the operator's options before they take effect."""

from __future__ import annotations

from fournines.blueprint.snapshot import Snapshot
from fournines.engine import graph
from fournines.engine.steps.desired_state import FILES, UNITS, UnitState

RATIO = "config: {nova: {DEFAULT: {cpu_allocation_ratio: 2.0}}}"
ON_CONTROLLER, ON_COMPUTE = (f"config: load the new /etc/nova/{name}.conf"
                             for name in ("nova", "nova-compute"))


def trials(blueprint):
    return {step.name: list(step.do) for step in blueprint.steps if step.vital}


def test_one_node_loads_each_set_of_options(site):
    own = ("name: cmp2,", "name: cmp2, config: {nova: {DEFAULT: {debug: true}}},")
    assert trials(site.blueprint()) == {}
    assert trials(site.blueprint(RATIO, own)) == {ON_CONTROLLER: ["ctl1"], ON_COMPUTE: ["cmp1", "cmp2"]}


def test_it_precedes_the_controllers_and_is_only_for_a_running_daemon(site):
    blueprint = site.blueprint(RATIO)
    assert ON_COMPUTE in graph.ancestors(blueprint.needs, "api: restart nova-scheduler.service")
    for state, is_skipped in (("active", False), ("inactive", True)):
        units = {"nova-compute.service": UnitState(state, "enabled")}
        snapshot = Snapshot({"cmp1": {FILES: {}, UNITS: units}}, {})
        assert blueprint.step(ON_COMPUTE).unless.evaluate(snapshot, "cmp1").truth is is_skipped
