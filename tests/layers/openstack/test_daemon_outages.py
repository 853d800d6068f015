"""What ``status`` says when a kind of daemon is lost on some nodes, or on all."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from pathlib import Path

import pytest

from fournines import api
from fournines.blueprint import drained
from fournines.blueprint.snapshot import Absent, Gone, Skipped, Snapshot
from fournines.engine.status import State, status
from fournines.engine.verify import exit_code, verify
from fournines.layers.common.service_registry import USAGE_FIELDS
from fournines.layers.openstack.services import chosen

EXAMPLES = Path(__file__).parents[3] / "examples"
CONTROLLERS, COMPUTES = ("ctl1", "ctl2", "ctl3"), ("cmp1", "cmp2")
NOVA, CINDER, HYPERVISORS, AGENTS = ("api.nova_services", "api.cinder_services", "api.hypervisors",
                                     "api.network_agents")


@pytest.fixture(scope="module")
def example():
    """The cloud example, with only the invariants about its daemons."""
    opened = api.load(EXAMPLES / "cloud.yaml")
    blueprint = opened.blueprint_with_placeholders()
    about_daemons = re.compile(r"at least one|is enabled in Nova|an ovn-northd is active|"
                               r"(scheduler|conductor|volume|backup|worker)\.service runs on every")
    invariants = tuple(each for each in blueprint.invariants if about_daemons.search(each.name))
    members = tuple(each for each in blueprint.members if each.layer == "computes")
    return opened.cluster, replace(blueprint, invariants=invariants, members=members, singletons=(),
                                   storage=(), stuck=(), self_tests=())


class Cloud:
    """A healthy cloud as its probes see it. ``lists`` has the items that its APIs return."""

    def __init__(self, cluster, blueprint):
        self.cluster, self.blueprint, self.gone = cluster, blueprint, {}
        units = {f"api.unit.{unit}": True for service in chosen(cluster) for unit in service.daemons}
        compute = {"compute.libvirt": True, "compute.nova": True, "compute.metadata": True,
                   "ovn.switch": "ovs-vswitchd (Open vSwitch) 3.5.0", "ovn.controller": "connected"}
        self.values = {node: {**units, "ovn.northd": "Status: active"} for node in CONTROLLERS}
        self.values |= {node: dict(compute) for node in COMPUTES}
        self.lists = {NOVA: [], CINDER: [], HYPERVISORS: [], AGENTS: []}
        up = {"state": "up", "status": "enabled"}
        for node in CONTROLLERS:
            for program in ("nova-scheduler", "nova-conductor"):
                self.lists[NOVA].append({"binary": program, "host": node, **up})
            for program, host in (("cinder-scheduler", node), ("cinder-volume", f"{node}@ceph"),
                                  ("cinder-backup", node)):
                self.lists[CINDER].append({"binary": program, "host": host, **up})
        for node in COMPUTES:
            self.lists[HYPERVISORS].append({"hypervisor_hostname": f"{node}.example.org", **up})
            self.lists[AGENTS].append({"binary": "neutron-ovn-metadata-agent", "host": node, "alive": True})

    def set(self, nodes, probe, value):
        for node in nodes:
            self.values[node][probe] = value

    def record(self, probe, program, **fields):
        for item in self.lists[probe]:
            if item.get("binary") == program:
                item.update(fields)

    def snapshot(self):
        for probe in self.blueprint.probes:
            if probe.name == HYPERVISORS:
                lines = [json.dumps([item.get(field) for field in USAGE_FIELDS])
                         for item in self.lists[HYPERVISORS]]
                self.set(CONTROLLERS, probe.name, probe.parse({"stdout": "\n".join(lines)}))
            elif probe.name in self.lists:
                fields = json.loads(probe.requests["ctl1"].stdin)["lists"]["rows"]["fields"]
                rows = [[item.get(field) for field in fields] for item in self.lists[probe.name]]
                self.set(CONTROLLERS, probe.name, probe.parse({"stdout": json.dumps({"rows": rows})}))
        reachable = {node: seen for node, seen in self.values.items() if node not in self.gone}
        return Snapshot(reachable, self.gone)

    def status(self):
        return status(self.cluster, self.blueprint, self.snapshot())

    def outages(self):
        found = self.status()
        failing = {each.name: each.reason for each in found.services if each.holds is False}
        assert found.serves is not bool(failing), found.services
        return failing


@pytest.fixture
def cloud(example):
    return Cloud(*example)


def test_a_healthy_cloud_is_available(cloud):
    found = cloud.status()
    assert (found.state, found.unmet, found.warnings) == (State.AVAILABLE, (), ())


@pytest.mark.parametrize("program", ["nova-scheduler", "nova-conductor", "cinder-scheduler", "cinder-volume",
                                     "cinder-backup"])
def test_the_last_stopped_daemon_is_an_outage_before_its_heartbeats_are_missed(cloud, program):
    service, probe = program.partition("-")[0], f"api.unit.{program}.service"
    cloud.set(CONTROLLERS[:2], probe, False)
    assert cloud.status().state is State.DEGRADED

    cloud.set(CONTROLLERS, probe, False)

    assert list(cloud.outages()) == [service]
    assert f"{program}.service is not running" in cloud.outages()[service]
    assert exit_code(verify(cloud.blueprint, cloud.snapshot())) == 1


def test_daemons_that_run_without_heartbeats_are_an_outage(cloud):
    cloud.record(NOVA, "nova-conductor", state="down")
    assert "nova-conductor is not registered as up" in cloud.outages()["nova"]


def test_an_unreachable_controller_may_serve_until_its_heartbeats_are_missed(cloud):
    cloud.gone["ctl3"] = Gone("off")
    cloud.set(CONTROLLERS, "api.unit.nova-scheduler.service", False)
    assert cloud.status().state is State.UNKNOWN
    cloud.record(NOVA, "nova-scheduler", state="down")
    assert list(cloud.outages()) == ["nova"]


@pytest.mark.parametrize(("program", "failing"), [
    ("cinder-volume", ["cinder"]), ("cinder-backup", ["cinder"]), ("cinder-scheduler", [])])
def test_disabled_daemons_are_an_outage_if_cinder_heeds_that(cloud, program, failing):
    cloud.record(CINDER, program, status="disabled")
    assert list(cloud.outages()) == failing


def test_the_loss_of_a_background_daemon_only_degrades(cloud):
    cloud.set(CONTROLLERS, "api.unit.neutron-ovn-maintenance-worker.service", False)
    assert cloud.status().state is State.DEGRADED


@pytest.mark.parametrize(("nodes", "probe", "value", "service"), [
    (COMPUTES, "compute.metadata", False, "nova-metadata"),
    (COMPUTES, "compute.nova", False, "nova"),
    (COMPUTES, "ovn.controller", Absent("cannot connect to the control socket"), "ovn-controller"),
    (COMPUTES, "ovn.switch", Absent("cannot connect to the control socket"), "ovn-controller"),
    (CONTROLLERS, "ovn.northd", Absent("cannot connect to the control socket"), "ovn-northd"),
])
def test_the_daemons_of_other_layers_count_too(cloud, nodes, probe, value, service):
    cloud.set(nodes[1:], probe, value)
    assert cloud.outages() == {}
    cloud.set(nodes, probe, value)
    assert list(cloud.outages()) == [service]


def test_a_disabled_compute_is_named_and_is_no_spare(cloud):
    cloud.lists[HYPERVISORS][1]["status"] = "disabled"
    found = cloud.status()
    (computes,) = found.members
    assert (computes.margin, computes.unhealthy) == (0, {"cmp2": "hypervisor is disabled"})
    assert [loss.what for loss in found.losses if loss.stops] == ["node cmp1", "rack r1"]
    assert found.serves
    assert [each.reason for each in found.warnings] == ["cmp2: hypervisor is disabled"]

    cloud.set(["cmp2"], drained.PROBE, drained.FULLY)

    assert (cloud.status().members[0].margin, cloud.status().warnings) == (0, ())


def test_nova_has_an_outage_while_every_compute_is_disabled(cloud):
    for hypervisor in cloud.lists[HYPERVISORS]:
        hypervisor["status"] = "disabled"
    assert list(cloud.outages()) == ["nova"]
    assert exit_code(verify(cloud.blueprint, cloud.snapshot())) == 1


def test_a_run_that_skips_every_compute_does_not_wait_for_them(cloud):
    cloud.lists[HYPERVISORS], cloud.lists[AGENTS] = [], []
    cloud.gone = dict.fromkeys(COMPUTES, Skipped("skipped"))
    assert exit_code(verify(cloud.blueprint, cloud.snapshot())) == 0


def test_every_daemon_of_every_service_counts_unless_it_is_declared_as_background():
    opened = api.load(EXAMPLES / "everything.yaml")
    blueprint = opened.blueprint_with_placeholders()
    remedies = " ".join(each.remedy for each in blueprint.invariants if each.service)
    through_public_vip = {each.service for each in blueprint.invariants if "public VIP" in each.name}
    uncounted = set()
    for service in chosen(opened.cluster):
        requested = {each.unit for each in service.frontends if each.name in through_public_vip}
        uncounted |= {unit for unit in service.daemons if unit not in remedies and unit not in requested}
    assert uncounted == {"neutron-periodic-workers.service", "neutron-ovn-maintenance-worker.service",
                         "swift-object-expirer.service", "designate-producer.service",
                         "fournines-polling-guard.service"}
