"""What the layers do when nodes join or depart. Replies are as the packaged programs give them."""

from __future__ import annotations

import base64
import json
import os
import subprocess
from collections.abc import Iterable
from dataclasses import replace
from ipaddress import IPv4Address
from pathlib import Path

import pytest

from fournines.blueprint.operation import Work
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Absent, Snapshot, Unreadable
from fournines.blueprint.steps import Step
from fournines.engine import graph
from fournines.engine.compile import Blueprint, compile, exchange
from fournines.engine.observe import consulted, consulted_by
from fournines.layers import LAYERS
from fournines.layers.ceph import lost_osds
from fournines.layers.common.departure import Departure
from fournines.layers.common.layer import Site
from fournines.layers.etcd import departure as etcd
from fournines.layers.etcd import joining
from fournines.layers.etcd.health import STATUS, EtcdStatus
from fournines.layers.glusterfs import departure as bricks
from fournines.layers.glusterfs import health as images
from fournines.layers.glusterfs import procedures
from fournines.layers.openstack.lifecycle import departure as api
from fournines.layers.rabbitmq import departure as messaging
from fournines.layers.rabbitmq.health import BROKER, Broker
from fournines.operations.context import Opened, load, placeholder
from fournines.operations.nodes import members
from fournines.operations.nodes.stopping import stop_services
from fournines.operations.operation import Context

EXAMPLES = Path(__file__).parents[2] / "examples"


def cloud(controllers: int = 3) -> Opened:
    """The cloud example, with further controllers like its third."""
    opened = load(EXAMPLES / "cloud.yaml")
    third = opened.cluster.node("ctl3")
    more = (replace(third, name=f"ctl{number}",
                    addresses={name: at + number - 3 for name, at in third.addresses.items()})
            for number in range(4, controllers + 1))
    return replace(opened, cluster=replace(opened.cluster, nodes=(*opened.cluster.nodes, *more)))


def site_of(opened: Opened, *entering: str) -> Site:
    asked = exchange(opened.cluster, opened.timers, LAYERS)
    secrets = {need.name: placeholder(need) for need in asked.secrets}
    return Site(opened.cluster, opened.timers, secrets, asked, frozenset(entering))


def blueprint_of(site: Site) -> Blueprint:
    return compile(site.cluster, site.timers, site.secrets, LAYERS, site.joining)


def departing(before: Opened, *names: str, returns: bool) -> tuple[Site, Work]:
    staying = [node for node in before.cluster.nodes if node.name not in names]
    smaller = replace(before, cluster=replace(before.cluster, nodes=tuple(staying)))
    site = site_of(before if returns else smaller)
    context = Context(before, {})
    context.site = site
    return site, members.departing(
        context, Departure(before.cluster, names, tuple(node.name for node in staying), returns))


def commands(steps: Iterable[Step]) -> str:
    return "\n".join(request.describe() for step in steps for request in next(iter(step.do.values())))


def printed(value: object) -> dict[str, object]:
    return {"rc": 0, "stdout": value if isinstance(value, str) else json.dumps(value)}


@pytest.mark.parametrize(("controllers", "names", "returns"), [
    (3, ("ctl1",), True), (3, ("cmp1",), True), (3, ("cmp2",), False), (5, ("ctl4", "ctl5"), False),
    (5, ("ctl1",), False), (7, ("ctl2", "ctl7"), True)])
def test_only_staying_nodes_are_asked_and_only_with_probes_that_exist(controllers, names, returns) -> None:
    site, work = departing(cloud(controllers), *names, returns=returns)
    known = {(node, probe.name) for probe in (*blueprint_of(site).probes, *work.probes)
             for node in probe.requests if node not in names}
    gates = {pair for step in work.steps if step.until for node in step.do
             for pair in consulted([step.until.holds], node, ())}
    required = consulted((each.holds for each in work.requires), "", ())
    assert consulted_by(work.steps, ()) | gates | required <= known
    assert all(step.do and set(step.do).isdisjoint(names) for step in work.steps)


def test_a_reinstalled_controller_is_forgotten_by_every_quorum_and_keeps_its_records_and_osds() -> None:
    _, work = departing(cloud(), "ctl1", returns=True)
    text = commands(work.steps)
    for command in ("rabbitmq-queues shrink rabbit@ctl1", "forget_cluster_node rabbit@ctl1", "member remove",
                    "cluster/kick OVN_Northbound ssl:192.168.52.11:", "cluster/kick OVN_Southbound",
                    "ceph mon remove ctl1"):
        assert command in text
    assert not any(word in text for word in ("purge", "chassis-del", "host_records"))


@pytest.mark.parametrize(("node", "own"), [
    ("cmp2", ["compute.cmp2", "compute-alt.cmp2", "compute.cmp2.example.org"]),
    ("ctl5", ["conductor.ctl5", "cinder-backup.ctl5", "cinder-volume.ctl5@ceph.ctl5"])])
def test_only_the_queues_of_a_removed_node_are_deleted(node: str, own: list[str], tmp_path: Path) -> None:
    others = ["compute", "compute.cmp1", "compute.cmp20", "compute.cmp2-b", "my-compute.cmp2", "jobs.ctl5",
              "cinder-volume.ctl1@ceph.ctl1"]
    tool = tmp_path / "rabbitmqctl"
    tool.write_text('#!/bin/sh\nif [ "$3" = delete_queue ]; then echo "$4"; else echo "$QUEUES"; fi\n')
    tool.chmod(0o755)
    env = {"PATH": f"{tmp_path}:{os.defpath}", "QUEUES": "\n".join(own + others)}
    _, removal = departing(cloud(5), node, returns=False)
    _, replacement = departing(cloud(5), node, returns=True)
    (step,) = (step for step in removal.steps if "delete_queue" in commands([step]))

    assert subprocess.check_output(step.do["ctl1"][0].argv, env=env, text=True).split() == own
    assert "delete_queue" not in commands(replacement.steps)


def test_a_removed_storage_node_is_emptied_before_it_is_purged() -> None:
    _, work = departing(cloud(5), "ctl5", returns=False)
    before = graph.ancestors({step.name: step.needs for step in work.steps}, "ceph: purge the OSDs of ctl5")
    assert "ceph: move the data off ctl5" in before
    assert "ceph: remove the monitor of ctl4" in before   # four controllers have three monitors


def test_an_interrupted_removal_gives_the_weights_back() -> None:
    _, work = departing(cloud(5), "ctl5", returns=False)
    assert "host_weight.py empty ctl5" in commands(work.steps)
    assert "host_weight.py restore ctl5" in commands(work.undo)
    assert "Ceph has room for its data without ctl5" in [each.name for each in work.requires]


def test_an_exchanged_storage_node_must_be_dead_and_nothing_waits_for_its_data() -> None:
    before, four = cloud(), cloud(4)
    site = site_of(replace(four, cluster=replace(four.cluster, nodes=tuple(
        node for node in four.cluster.nodes if node.name != "ctl3"))))
    context = Context(before, {})
    context.site = site
    work = members.departing(context, Departure(before.cluster, ("ctl3",), ("ctl1", "ctl2", "cmp1"), False))
    names = [step.name for step in work.steps]
    assert "ceph: purge the OSDs of ctl3" in names
    assert "ceph: move the data off ctl3" not in names
    [dead] = [each.holds for each in work.requires if "OSDs of ctl3 are down" in each.name]
    for down, expected in (((), False), (("osd.2",), True)):
        host = {lost_osds.host_name("ctl3"): lost_osds.CrushHost(True, ("osd.2",), down)}
        assert dead.evaluate(Snapshot({"ctl1": host, "ctl2": host}, {}), "").truth is expected


def test_a_running_node_gives_up_the_vips_first_and_keeps_its_network() -> None:
    before = cloud(5)
    site, _ = departing(before, "ctl4", "ctl5", returns=False)
    steps = stop_services(site, Departure(before.cluster, ("ctl4", "ctl5"), (), False, ("ctl4",))).steps
    text = commands(steps)
    order = [text.index(unit) for unit in ("keepalived", "keystone", "haproxy", "rabbitmq", "mariadb")]
    assert order == sorted(order)
    assert "openvswitch" not in text
    assert {node for step in steps for node in step.do} == {"ctl4"}


def test_a_compute_with_an_instance_is_refused() -> None:
    _, work = departing(cloud(), "cmp2", returns=False)
    (required,) = work.requires
    probe = next(each for each in work.probes if each.name == "api.instances on cmp2")
    for rows, truth in (([], True), ([["4f1c"]], False)):
        answers = {probe.name: probe.parse(printed({"rows": rows}))}
        assert required.holds.evaluate(Snapshot(dict.fromkeys(probe.requests, answers), {}),
                                       "").truth is truth
    assert required.holds.evaluate(Snapshot({}, {}), "").truth is None


def test_records_are_matched_by_whole_host_names() -> None:
    rows = [["ctl4@ceph"], ["cmp10.example.org"], ["cmp2.example.org"]]
    assert api.parse_hosts(("ctl4", "cmp1", "cmp2"), printed({"rows": rows})) == ("ctl4", "cmp2")


@pytest.mark.parametrize(("replicas", "classic", "leaving", "truth"), [
    ("123", "", "1", True), ("12", "", "1", False), ("12345", "", "45", True), ("345", "", "45", False),
    ("123", "1", "1", False), ("123", "2", "1", True)])
def test_no_queue_may_lose_its_majority_or_its_only_messages(replicas, classic, leaving, truth) -> None:
    def rows(numbers: str) -> list[object]:
        return [{"nodes": [f"rabbit@ctl{each}" for each in numbers], "queue": "/ q"}] if numbers else []

    found = messaging.parse_placement(printed({"replicated": rows(replicas), "unreplicated": rows(classic)}))
    survive = messaging.queues_survive(tuple(f"ctl{each}" for each in leaving))
    assert survive.evaluate(Snapshot({"ctl3": {messaging.PLACEMENT: found}}, {}), "ctl3").truth is truth


@pytest.mark.parametrize("entering", [("ctl1",), ("ctl4", "ctl5"), ("cmp2",)])
def test_joining_changes_no_file(entering) -> None:
    assert blueprint_of(site_of(cloud(5), *entering)).files == blueprint_of(site_of(cloud(5))).files


def test_keepalived_starts_on_a_joining_node_after_the_holder_knows_of_it() -> None:
    blueprint = blueprint_of(site_of(cloud(5), "ctl4", "ctl5"))
    late = "loadbalancer: start keepalived.service on the joining nodes"
    assert list(blueprint.step(late).do) == ["ctl4", "ctl5"]
    assert list(blueprint.step("loadbalancer: start keepalived.service").do) == ["ctl1", "ctl2", "ctl3"]
    assert "loadbalancer: restart keepalived.service" in graph.ancestors(blueprint.needs, late)


@pytest.mark.parametrize(("controllers", "entering", "grown"), [
    (5, ("ctl4", "ctl5"), "ctl1 all,ctl2 all,ctl3 all,ctl4 all,ctl5 all"),
    (6, ("ctl2",), "ctl2 even,ctl1 even,ctl3 even,ctl4 even,ctl5 even,ctl6 even")])
def test_queues_grow_to_five_replicas(controllers, entering, grown) -> None:
    step = blueprint_of(site_of(cloud(controllers), *entering)).step("messaging: complete the quorum queues")
    assert [line.partition("grow rabbit@")[2] for line in commands([step]).split("\n")] == grown.split(",")


def test_queues_are_completed_for_a_broker_that_is_still_booting_when_the_plan_is_made() -> None:
    step = blueprint_of(site_of(cloud(), "ctl1")).step("messaging: complete the quorum queues")
    pair = {BROKER: Broker("ready", members=("ctl2", "ctl3"))}
    snapshot = Snapshot({"ctl1": {BROKER: Broker("booting")}, "ctl2": pair, "ctl3": pair}, {})
    assert step.unless.evaluate(snapshot, "ctl2").truth is False


@pytest.mark.parametrize(("has_data", "other_runs", "joins"), [
    (False, True, True), (True, True, False), (False, False, False)])
def test_etcd_adds_a_member_without_data_only_to_a_running_cluster(has_data, other_runs, joins) -> None:
    status = EtcdStatus(1, True, True, ()) if other_runs else Absent("refused")
    snapshot = Snapshot({"ctl1": {joining.HAS_DATA: has_data}, "ctl2": {STATUS: status}}, {})
    assert joining.step(site_of(cloud())).unless.evaluate(snapshot, "ctl1").truth is not joins


def test_an_etcd_member_that_never_started_is_found_by_its_address() -> None:
    listed = ("23284278a2d8a0e6, started, e2, http://127.0.0.2:2380, http://127.0.0.2:2379, false\n"
              "724092a9163cbab1, unstarted, , https://127.0.0.4:2382, , false\n")
    assert etcd.parse_addresses(printed(listed)) == ("127.0.0.2", "127.0.0.4")


def test_the_first_controller_gets_its_brick_from_the_second_and_only_if_it_is_empty() -> None:
    opened = load(EXAMPLES / "three-controllers.yaml")
    step = blueprint_of(site_of(opened, "ctl1")).step(procedures.ADD)
    info = b"type=2\nbrick-0=10.0.42.12:-srv-brick\nbrick-1=10.0.42.13:-srv-brick\n"
    bricks = images.parse_bricks({"content": base64.b64encode(info).decode()})
    assert list(step.do) == ["ctl2"]
    for entry, truth in (("nothing", True), ("/srv/brick/image", False)):
        snapshot = Snapshot({"ctl1": {images.BRICK_FILES: entry}, "ctl2": {images.BRICKS: bricks}}, {})
        assert step.unless.evaluate(snapshot, "ctl2").truth is False
        assert step.only_if.evaluate(snapshot, "ctl2").truth is truth


def test_a_brick_is_removed_by_its_former_address() -> None:
    before = load(EXAMPLES / "three-controllers.yaml")
    first, *others = before.cluster.nodes
    moved = replace(first, addresses={**first.addresses, "replication": IPv4Address("10.0.42.51")})
    site = site_of(replace(before, cluster=replace(before.cluster, nodes=(moved, *others))))
    work = bricks.forget(site, Departure(before.cluster, ("ctl1",), ("ctl2", "ctl3"), returns=True))
    command = work.steps[0].do["ctl2"][-1]
    assert isinstance(command, Run)
    assert command.argv[-5:] == ("keep", "10.0.42.12", "192.168.42.12", "10.0.42.13", "192.168.42.13")
    assert work.probes[0].parse(printed("10.0.42.11  STREAM ctl1\n10.0.42.13  STREAM\n")) == (
        "10.0.42.11",)


def test_placement_groups_that_cannot_serve_are_found() -> None:
    states = ("active+clean", "active+undersized+degraded", "undersized+peered", "stale+active+clean")
    reply = printed({"pg_summary": {"num_pg_by_state": [{"name": each} for each in states]}})
    assert lost_osds.parse_inactive(reply) == states[2:]
    with pytest.raises(Unreadable, match="has not heard"):
        lost_osds.parse_inactive(printed({"pg_summary": {"num_pg_by_state": [{"name": "unknown"}]}}))
