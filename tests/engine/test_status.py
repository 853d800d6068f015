"""``status`` on processes that pass their health checks but cannot work."""

from __future__ import annotations

import json
from dataclasses import replace
from io import StringIO
from pathlib import Path

import pytest
from rich.console import Console

from fournines import api
from fournines.blueprint.snapshot import Absent, Gone, Snapshot
from fournines.engine.status import State, status
from fournines.layers.ceph.health import parse_blocked
from fournines.layers.etcd.health import EtcdStatus
from fournines.layers.haproxy.health import Balancer
from fournines.layers.mariadb.health import DatabaseState, parse_capacity
from fournines.layers.rabbitmq.health import Broker
from fournines.report.cluster.metrics import Metrics
from fournines.report.cluster.poll import Poll
from fournines.report.cluster.tables import show_status

CONTROLLERS = ("ctl1", "ctl2", "ctl3")
BROKER = Broker("ready", members=CONTROLLERS)
HEALTHY = {
    "database.state": DatabaseState(True, "", size=3),
    "database.query": parse_capacity({"stdout": "90\tNONE\n"}),
    "messaging.broker": BROKER,
    "etcd.status": EtcdStatus(1, True, False, ()), "etcd.read": True,
    "loadbalancer.haproxy": Balancer((), (), {}),
    "ovn.switch": "ovs-vswitchd (Open vSwitch) 3.5.0", "ovn.controller": "connected", "ovn.chassis": True,
    "ovn.northd": "Status: active", "ceph.blocked": (),
    "compute.libvirt": True, "compute.nova": True,
}


@pytest.fixture(scope="module")
def cloud():
    """The status of examples/cloud.yaml, for some rows and invariants, with other values on some nodes."""
    opened = api.load(Path(__file__).parents[2] / "examples" / "cloud.yaml")
    whole = opened.blueprint_with_placeholders()
    healthy = {**HEALTHY, "api.hypervisors": frozenset(f"hypervisor {node}" for node in whole.nodes),
               **{each.name: "BACKUP" for each in whole.probes if each.name.startswith("loadbalancer.vrrp")}}

    def evaluate(names, changes=None, nodes=whole.nodes, gone=()):
        blueprint = replace(whole, singletons=(),
                            members=tuple(each for each in whole.members if each.layer in names),
                            invariants=tuple(each for each in whole.invariants
                                             if each.name in names or each.service in names))
        values = {node: {**healthy, **(changes if changes and node in nodes else {})} for node in whole.nodes}
        return status(opened.cluster, blueprint, Snapshot(values, dict.fromkeys(gone, Gone("off"))))

    evaluate.nodes = whole.nodes
    return evaluate


def ceph_health(**checks):
    described = {name: {"severity": "HEALTH_WARN", "summary": {"message": message, "count": 1}}
                 for name, message in checks.items()}
    return {"ceph.blocked": parse_blocked({"stdout": json.dumps({"checks": described, "mutes": []})})}


def screen(state):
    out = StringIO()
    show_status(Console(file=out, markup=False, highlight=False, width=80, color_system=None), state)
    return " ".join(out.getvalue().split())


@pytest.mark.parametrize(("row", "changes", "reason"), [
    ("database", {"database.query": Absent("timed out after 10 s")}, "timed out"),
    ("database", {"database.query": parse_capacity({"stdout": "0\tNONE\n"})}, "free_connections is 0"),
    ("database", {"database.query": parse_capacity({"stdout": "90\tALL\n"})}, "reject_queries is ALL"),
    ("messaging", {"messaging.broker": replace(BROKER, alarms=("disk",))}, "alarms is [disk]"),
    ("etcd", {"etcd.read": Absent("context deadline exceeded")}, "deadline exceeded"),
    ("gateways", {"ovn.chassis": False}, "ovn.chassis is false"),
    ("computes", {"api.hypervisors": frozenset()}, "not registered as up"),
])
def test_members_that_pass_their_health_check_but_cannot_work_are_unhealthy(cloud, row, changes, reason):
    assert cloud([row]).state is State.AVAILABLE
    state = cloud([row], changes)
    (members,) = state.members
    assert (state.state, members.healthy) == (State.OUTAGE, ())
    assert all(reason in each for each in members.unhealthy.values())


def test_a_haproxy_is_unhealthy_if_only_it_reaches_no_server(cloud):
    changes = {"loadbalancer.haproxy": Balancer((), ("keystone",), {})}
    assert cloud(["loadbalancer"], changes, ["ctl2"]).members[0].unhealthy == {
        "ctl2": "HAProxy reaches no server of keystone, although others do"}
    assert cloud(["loadbalancer"], changes).members[0].unhealthy == {}


@pytest.mark.parametrize(("service", "changes", "reason"), [
    ("ceph", ceph_health(OSD_FULL="1 full osd(s)"), "1 full osd(s)"),
    ("ceph", ceph_health(PG_AVAILABILITY="Reduced data availability: 3 pgs inactive"), "3 pgs inactive"),
    ("ceph", ceph_health(OSDMAP_FLAGS="pauserd,pausewr flag(s) set"), "pausewr"),
    ("ovn-northd", {"ovn.northd": "Status: standby"}, "standby"),
])
def test_a_service_that_cannot_work_is_an_outage(cloud, service, changes, reason):
    assert cloud([service]).state is State.AVAILABLE
    state = cloud([service], changes)
    assert not state.serves
    assert screen(state).startswith(f"cloud has an outage: {service} ")
    assert reason in screen(state)


def test_ceph_works_while_it_recovers_or_a_node_is_drained(cloud):
    changes = ceph_health(OSDMAP_FLAGS="noout flag(s) set", PG_DEGRADED="Degraded data redundancy")
    assert cloud(["ceph"], changes).state is State.AVAILABLE


def test_a_failing_invariant_degrades_the_cluster_and_is_shown_with_its_reason(cloud):
    state = cloud(["etcd", "every etcd member serves a read"], {"etcd.read": Absent("too slow")}, ["ctl3"])
    assert (state.state, state.serves) == (State.DEGRADED, True)
    assert screen(state).startswith("cloud is degraded does not hold: every etcd member serves a read "
                                    "ctl3: etcd.read: no answer (too slow) invariants: 1 failing;")
    metrics = Metrics("cloud")
    metrics.record(Poll(1.0, 1.0, state))
    assert {'fournines_available{cluster="cloud"} 1.0', 'fournines_degraded{cluster="cloud"} 1.0'} <= set(
        metrics.as_text().splitlines())


def test_without_any_node_the_state_is_unknown(cloud):
    state = cloud(["etcd", "ceph"], gone=cloud.nodes)
    assert (state.state, state.serves) == (State.UNKNOWN, False)


def test_a_cloud_without_routers_has_no_active_gateway_and_no_outage():
    opened = api.load(Path(__file__).parents[2] / "examples" / "cloud.yaml")
    whole = opened.blueprint_with_placeholders()
    gateway = tuple(role for role in whole.singletons if role.name == "active gateway")
    blueprint = replace(whole, singletons=gateway, members=(), invariants=())
    no_ports = Snapshot({node: {"ovn.gateway": False} for node in whole.nodes}, {})
    found = status(opened.cluster, blueprint, no_ports)
    assert (len(gateway), found.singletons, found.state) == (1, (), State.AVAILABLE)
