"""Replacing a member of Corosync and Pacemaker, and a side of the DRBD pair."""

from __future__ import annotations

import os
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from fournines.blueprint.resources import JOIN_PACEMAKER, LOAD_RESOURCES
from fournines.blueprint.snapshot import Snapshot
from fournines.blueprint.volumes import DEVICES
from fournines.engine import graph
from fournines.errors import Refused
from fournines.layers.common.departure import Departure
from fournines.layers.common.layer import Site
from fournines.layers.drbd import departure as storage
from fournines.layers.drbd import health
from fournines.layers.pacemaker import answers, artifacts, departure, nodelist, units
from fournines.operations.context import load

EXAMPLES = Path(__file__).parents[3] / "examples"
ONE, TWO = ("82", "node1", "192.168.42.82", "10.0.42.100"), ("87", "node2", "192.168.42.87", "10.0.42.254")
REPLICA = health.Device(health.METADATA, used=True, filesystem="xfs", connection="WFConnection",
                        role="Primary", peer_role="Unknown", disk="UpToDate", peer_disk="Outdated",
                        current="", base="", history=())


def printed(text: str, *nodes: tuple[str, ...], joined: tuple[str, ...]) -> dict[str, object]:
    keys = [f"nodelist.node.{index}.{key} ({'u32' if key == 'nodeid' else 'str'}) = {value}"
            for index, node in enumerate(nodes)
            for key, value in zip(("nodeid", "name", "ring0_addr", "ring1_addr"), node, strict=True)]
    keys += [f"runtime.members.{node[0]}.status (str) = {'joined' if node[0] in joined else 'left'}"
             for node in nodes]
    return {"stdout": "\n".join((*keys, "---", text))}


@pytest.mark.parametrize(("other", "joined", "edit", "reloads"), [
    (TWO, ("82",), "", False),
    (("50", "node2", "192.168.42.50", TWO[3]), ("82",), "", True),
    ((*TWO[:3], "10.0.42.50"), ("82",), "", True),
    ((*TWO[:3], "10.0.42.50"), ("82", "87"), "", False),
    ((*TWO[:3], "10.0.42.50"), ("82",), "aes256", False),
])
def test_corosync_is_reloaded_only_for_nodes_that_are_not_connected(
        guide_site: Site, other: tuple[str, ...], joined: tuple[str, ...], edit: str, reloads: bool) -> None:
    text = artifacts.corosync_text(guide_site).replace(TWO[3], other[3]).replace(TWO[2], other[2])
    seen = nodelist.parse_nodelist(printed(text.replace(edit, ""), ONE, other, joined=joined))
    change = nodelist.live_change(replace(guide_site, joining=frozenset({"node2"})))

    assert change.applies.evaluate(Snapshot({"node1": {nodelist.RUNNING: seen}}, {}),
                                   "node1").truth is reloads


def test_the_reload_first_leaves_the_joining_node_out(guide_site: Site, tmp_path: Path) -> None:
    conf = tmp_path / "corosync.conf"
    conf.write_text(artifacts.corosync_text(guide_site))
    for tool, script in (("cfgtool", f"grep -c 'name: node' {conf}"), ("cmapctl", "exit 1")):
        (tmp_path / f"corosync-{tool}").write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / f"corosync-{tool}").chmod(0o755)
    (request,) = nodelist.live_change(replace(guide_site, joining=frozenset({"node2"}))).load

    done = subprocess.run([*request.argv[:-1], conf], input=request.stdin, text=True, capture_output=True,
                          check=True, env={"PATH": f"{tmp_path}:{os.environ['PATH']}"})

    assert done.stdout.split() == ["1", "2"]
    assert "two_node: 1" in request.stdin
    assert conf.read_text() == artifacts.corosync_text(guide_site)


@pytest.mark.parametrize(("example", "first"), [
    ("guide-two-node", "storage: write the metadata of mysql"),
    ("three-node-shared-disk", "san: record the UUID of mysql"),
    ("three-node-active-passive", "membership: load the services' resources"),
    ("two-node-arbitrator", "membership: give the members their certificate for the arbitrator"),
])
def test_a_joining_node_starts_only_when_it_can_run_every_resource(example: str, first: str) -> None:
    opened = replace(load(EXAMPLES / f"{example}.yaml"), joining=frozenset({"node1"}))
    blueprint = opened.blueprint_with_placeholders()

    assert {first, nodelist.PURGE, LOAD_RESOURCES} <= graph.ancestors(blueprint.needs, units.JOIN_COROSYNC)
    assert units.JOIN_COROSYNC in graph.ancestors(blueprint.needs, JOIN_PACEMAKER)
    for unit in ("corosync", "pacemaker"):
        assert "node1" not in blueprint.step(f"membership: start {unit}.service").do


def replaced(site: Site, *names: str) -> Departure:
    return Departure(site.cluster, names, tuple(each for each in site.controllers if each not in names), True)


@pytest.mark.parametrize(("state", "quorate", "refused"), [
    ("offline", True, []),
    ("unclean", True, ["Pacemaker knows that the former node2 is off"]),
    ("online", True, ["Pacemaker knows that the former node2 is off"]),
    ("offline", False, ["Pacemaker has quorum without node2"]),
])
def test_the_former_node_must_be_fenced(
        guide_site: Site, state: str, quorate: bool, refused: list[str]) -> None:
    view = answers.Pacemaker(quorate, "node1", {"node1": "online", "node2": state}, (), (), {})
    seen = Snapshot({"node1": {answers.QUORUM: answers.Quorum(quorate, 2, 1, 1),
                               answers.PACEMAKER: view}}, {})
    work = departure.forget(guide_site, replaced(guide_site, "node2"))

    assert [each.name for each in work.requires if not each.holds.evaluate(seen, "").truth] == refused


@pytest.mark.parametrize(("connected", "left"), [
    ({"81", "82", "83"}, True), ({"81", "82", "83", "84"}, False), (None, None)])
def test_a_removal_waits_until_the_member_has_left(guide_site, connected, left) -> None:
    first = guide_site.cluster.controllers[0]
    network = guide_site.cluster.networks["management"].cidr
    nodes = tuple(replace(first, name=f"node{number}", addresses={"management": network[80 + number]})
                  for number in (1, 2, 3, 4))
    site = replace(guide_site, cluster=replace(guide_site.cluster, nodes=nodes[:3]))
    removal = Departure(replace(site.cluster, nodes=nodes), ("node4",), site.controllers, False, ("node4",))
    without = nodelist.Nodelist(frozenset(), frozenset({"81", "82", "83"}), "", "")
    seen = {name: {nodelist.RUNNING: without} for name in ("node1", "node2")}
    if connected:
        seen["node3"] = {nodelist.RUNNING: replace(without, connected=frozenset(connected))}

    (wait,) = departure.forget(site, removal).steps

    assert wait.until.holds.evaluate(Snapshot(seen, {}), "node1").truth is left


@pytest.mark.parametrize("disk", ["UpToDate", "Consistent", "Outdated", "Inconsistent", "Diskless"])
def test_only_an_up_to_date_replica_is_the_source(guide_site: Site, disk: str) -> None:
    seen = Snapshot({"node1": {DEVICES: {"mysql": replace(REPLICA, disk=disk), "rabbitmq": REPLICA}}}, {})
    work = storage.forget(guide_site, replaced(guide_site, "node2"))

    assert [each.holds.evaluate(seen, "").truth for each in work.requires] == [disk == "UpToDate", True]


def test_both_sides_cannot_be_replaced(guide_site: Site) -> None:
    for forget in (storage.forget, departure.forget):
        with pytest.raises(Refused) as refusal:
            forget(guide_site, replaced(guide_site, "node1", "node2"))
        assert "restore" in refusal.value.hint
