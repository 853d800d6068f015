"""Which release a node gets from apply, and how upgrade moves a cluster."""

from __future__ import annotations

import asyncio
import base64
import dataclasses
import json
import subprocess
from pathlib import Path

import pytest

from fournines.api import load
from fournines.blueprint.snapshot import Absent, Gone, Snapshot
from fournines.distros import ceph as release
from fournines.engine.steps.decide import DecisionKind, decide_for, precondition_holds
from fournines.layers.ceph import health, keys, trees
from fournines.layers.ceph.existing_data import DATA, CephData
from fournines.on_node.ceph import ceph_query
from fournines.operations.operation import Context, Local
from fournines.operations.staging import work_of
from fournines.operations.upgrading import ceph_upgrade

CLUSTER = Path(__file__).parents[2] / "lab" / "clusters" / "virtual-machine.yaml"
SERVERS, TREE = ("ctl1", "ctl2", "ctl3", "vm1"), release.lock().tree
MONITOR, OSD = (CephData(((kind, "/var/lib/ceph/x", "fsid"),)) for kind in ("monitor", "OSD"))
HAS_BCRYPT = "ceph: hide bcrypt from Debian's manager"


def on_tree(tree=TREE, kinds=trees.KINDS):
    return trees.Trees(installed=(tree,), links=dict.fromkeys(kinds, tree))


def node(data, has=None):
    return {DATA: data, trees.TREES: has or trees.Trees(installed=(TREE,))}


EMPTY, DEBIAN, MOVED = node(CephData()), node(MONITOR), node(MONITOR, on_tree())


@pytest.fixture(scope="module")
def blueprint():
    return load(CLUSTER).blueprint_with_placeholders()


def outcome(blueprint, name, *states):
    """What the step does on ctl1."""
    values = dict(zip(SERVERS, states, strict=True))
    snapshot = Snapshot({name: each for name, each in values.items() if each},
                        {name: Gone("no route") for name, each in values.items() if not each})
    step = blueprint.step(name)
    decision = decide_for(step, "ctl1", snapshot)
    if decision.verdict is DecisionKind.NOTHING:
        return "nothing"
    runs = decision.verdict is DecisionKind.ACT and precondition_holds(step, decision, snapshot)
    return "runs" if runs else "refused"


@pytest.mark.parametrize(("states", "expected"), [
    pytest.param((EMPTY, EMPTY, EMPTY, EMPTY), "runs", id="a new cluster"),
    pytest.param((EMPTY, MOVED, MOVED, node(OSD, on_tree())), "runs", id="joining a moved cluster"),
    pytest.param((EMPTY, *[node(MONITOR, on_tree("20.2.1-0"))] * 2, EMPTY), "runs", id="an earlier lock"),
    pytest.param((DEBIAN, DEBIAN, DEBIAN, node(OSD)), "nothing", id="a deployed cluster"),
    pytest.param((EMPTY, DEBIAN, DEBIAN, node(OSD)), "nothing", id="joining it"),
    pytest.param((EMPTY, EMPTY, EMPTY, node(OSD)), "nothing", id="restoring it"),
    pytest.param((EMPTY, MOVED, DEBIAN, node(OSD)), "nothing", id="joining it while its monitors move"),
    pytest.param((DEBIAN, MOVED, MOVED, node(OSD)), "nothing", id="its last monitor"),
    pytest.param((node(CephData(), trees.Trees("aarch64")), EMPTY, EMPTY, EMPTY), "nothing", id="no x86-64"),
    pytest.param((EMPTY, None, EMPTY, EMPTY), "refused", id="a monitor is unreachable"),
    pytest.param((EMPTY, node(Absent("timed out")), EMPTY, EMPTY), "refused", id="its data are unknown"),
    pytest.param((EMPTY, *[node(MONITOR, on_tree("22.2.0-0"))] * 2, EMPTY), "refused", id="another major"),
])
def test_apply_gives_a_node_only_the_major_release_of_its_cluster(blueprint, states, expected):
    assert outcome(blueprint, trees.SELECT, *states) == expected


def test_only_a_manager_of_debian_s_packages_gets_the_empty_bcrypt(blueprint):
    assert outcome(blueprint, HAS_BCRYPT, EMPTY, DEBIAN, DEBIAN, node(OSD)) == "runs"
    assert outcome(blueprint, HAS_BCRYPT, EMPTY, EMPTY, EMPTY, EMPTY) == "nothing"
    assert outcome(blueprint, HAS_BCRYPT, MOVED, MOVED, MOVED, node(OSD)) == "nothing"


def test_the_probe_leaves_out_an_unfinished_tree_and_a_broken_link(tmp_path):
    for folder in (f"{TREE}/usr", "20.2.9-0.partial/root/usr"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "mon").symlink_to(TREE)
    (tmp_path / "osd").symlink_to("20.2.1-0")
    probe = trees.probe(["ctl1"], str(tmp_path))
    done = subprocess.run(probe.requests["ctl1"].argv, capture_output=True, text=True, check=True)
    found = probe.parse({"stdout": done.stdout})
    assert (found.installed, found.links) == ((TREE,), {"mon": TREE})


def cluster_state(**fields):
    blank = dict.fromkeys((field.name for field in dataclasses.fields(health.ClusterState)), ())
    return health.ClusterState(**{**blank, **fields})


OLD = cluster_state(osd_release="reef", service_cipher="", 
                    daemon_keys=("mon. weak 0", "osd.0 weak 1", "osd.1 weak 2", "osd.3 strong 3"))
NEW = cluster_state(osd_release=release.NAME, service_cipher=keys.STRONG)


@pytest.fixture
def upgraded(tmp_path):
    """Runs the stages that are no plans, and returns the steps of the others."""
    def steps(has, state):
        (tmp_path / "cluster.yaml").write_text(CLUSTER.read_text())
        values = {name: {trees.TREES: has, health.CLUSTER: state,
                         health.OSDS: health.LocalOsds(1, True, working=(str(number),))}
                  for number, name in enumerate(SERVERS)}

        async def observe(*_):
            return Snapshot(values, {})

        async def run():
            context, found = Context(load(tmp_path / "cluster.yaml"), {}), []
            context.observe = observe
            for stage in await ceph_upgrade.stages(context):
                if isinstance(stage, Local):
                    await stage.run(context)
                else:
                    found += work_of(context, stage).steps
            return found

        return asyncio.run(run())

    return steps


def commands(steps):
    return [request.describe() for step in steps for requests in step.do.values() for request in requests]


def test_the_daemons_move_in_upstream_s_order_and_the_tickets_change_last(upgraded):
    run = commands(upgraded(trees.Trees(), OLD))
    order = ("send ", "restart ceph-mon.target", "restart ceph-mgr.target", "osd set noout",
             "restart ceph-osd.target", "require-osd-release tentacle", "auth rotate mon.", "keys.py mgr",
             "stop ceph-osd@0", "start ceph-osd@0", "stop ceph-osd@1", "osd unset noout", "service_cipher")
    first = [next(at for at, each in enumerate(run) if words in each) for words in order]
    assert first == sorted(first)
    assert not [each for each in run if "stop ceph-osd@3" in each]


def test_an_osd_and_the_monitors_get_the_same_new_key_and_only_on_stdin(upgraded):
    steps = upgraded(trees.Trees(), OLD)
    stored, registered = (next(step for step in steps if words in step.name).do["ctl1"][-1].stdin
                          for words in ("stop the OSDs of ctl1", "register the keys of the OSDs of ctl1"))
    key = json.loads(stored)["0"]
    assert registered.startswith(f"[osd.0]\n\tkey = {key}\n\tcaps ")
    assert (base64.b64decode(key)[0], len(base64.b64decode(key))) == (2, 44)
    assert key not in " ".join(commands(steps))


@pytest.mark.parametrize(("weak", "expected"), [
    (("osd.1 weak 2",), ["stop the OSDs of ctl2 and replace their keys",
                         "register the keys of the OSDs of ctl2", "start the OSDs of ctl2"]),
    ((), ["start the OSDs of ctl2"])])
def test_a_run_that_was_killed_while_osds_were_stopped_continues_with_their_keys(upgraded, weak, expected):
    state = dataclasses.replace(OLD, daemon_keys=weak)
    values = {name: {trees.TREES: on_tree(), health.CLUSTER: state,
                     health.OSDS: health.LocalOsds(int(name != "ctl2"), name != "ctl2")} for name in SERVERS}
    acting = [step.name.removeprefix("ceph: ") for step in upgraded(on_tree(), state)
              if ("OSDs of ctl2" in step.name or "ceph-osd.target" in step.name)
              and decide_for(step, "ctl2", Snapshot(values, {})).verdict is DecisionKind.ACT]
    assert acting == expected


def test_the_operator_s_noout_stays(upgraded):
    run = commands(upgraded(trees.Trees(), dataclasses.replace(OLD, flags=("noout",))))
    assert not [each for each in run if "noout" in each]


@pytest.mark.parametrize(("has", "state", "moves"), [
    (on_tree(), NEW, False), (on_tree("20.2.1-0"), NEW, True), (on_tree(), OLD, True),
    (on_tree("20.99.0-0"), NEW, False), (trees.Trees("aarch64"), OLD, False)])
def test_upgrade_brings_a_point_release_and_finishes_after_a_restore_but_never_goes_back(
        upgraded, has, state, moves):
    assert bool(upgraded(has, state)) is moves


@pytest.mark.parametrize(("kind", "is_explained"), [(1, False), (2, True)])
def test_a_key_that_the_clients_cannot_read_is_named(tmp_path, monkeypatch, kind, is_explained):
    monkeypatch.setattr(ceph_query, "CONFIG", tmp_path / "ceph.conf")
    key = base64.b64encode(bytes([kind]) + bytes(27)).decode()
    (tmp_path / "ceph.client.nova.keyring").write_text(f"[client.nova]\n\tkey = {key}\n")
    assert ("--key-type=aes" in ceph_query._cause("nova")) is is_explained
