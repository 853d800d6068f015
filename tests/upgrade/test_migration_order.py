"""While old servers run, schemas are only expanded, and only with the new code."""

from __future__ import annotations

from pathlib import Path

import pytest

from fournines import api
from fournines.engine import graph
from fournines.engine.compile import compile, exchange
from fournines.layers import LAYERS
from fournines.layers.common.layer import Site
from fournines.layers.openstack.lifecycle import rolling_upgrade
from fournines.operations.context import placeholder


@pytest.fixture(scope="module")
def site():
    opened = api.load(Path(__file__).parents[2] / "examples" / "everything.yaml")
    asked = exchange(opened.cluster, opened.timers, LAYERS)
    secrets = {need.name: placeholder(need) for need in asked.secrets}
    return Site(opened.cluster, opened.timers, secrets, asked)


@pytest.fixture(scope="module")
def blueprint(site):
    return compile(site.cluster, site.timers, site.secrets, LAYERS)


def migrations(site, blueprint, node):
    return {step.name.rpartition(" ")[2]: step.do
            for step in rolling_upgrade.expanding(site, node, blueprint.steps)
            if "the schema of" in step.name}


def test_the_upgraded_controller_expands_before_its_servers_start(site, blueprint):
    found = migrations(site, blueprint, "ctl2")
    assert {node for each in found.values() for node in each} == {"ctl2"}
    assert {name: [run.argv[-1] for run in found[name]["ctl2"]]
            for name in ("keystone", "glance", "neutron", "cinder")} == {
        "keystone": ["--expand"], "glance": ["expand", "migrate"], "neutron": ["--expand"],
        "cinder": ["sync"]}
    before_start = graph.ancestors(blueprint.needs, "api: start keystone.service")
    assert "api: migrate the schema of keystone" in before_start


def test_a_compute_migrates_nothing(site, blueprint):
    assert not any(migrations(site, blueprint, "cmp1").values())


def test_only_the_schemas_invariants_are_suspended(site, blueprint):
    suspended = [each for each in blueprint.invariants if not rolling_upgrade.holds_meanwhile(each)]
    assert len(suspended) == len(migrations(site, blueprint, "ctl1"))


def test_three_services_have_online_data_migrations(site):
    assert {step.do["ctl1"][0].argv[-3] for step in rolling_upgrade.online_migrations(site).steps} == {
        "nova-manage", "cinder-manage", "placement-manage"}
