"""Calls written for a released version still give the results that they gave then."""

from __future__ import annotations

from ipaddress import IPv4Address
from pathlib import Path
from types import SimpleNamespace

import pytest

from fournines.blueprint.snapshot import Snapshot
from fournines.cli import lab as lab_commands
from fournines.cli import lab_faults
from fournines.findings import Finding, Place, Severity
from fournines.inventory import variables
from fournines.inventory.ansible import Group, Inventory, read_inventory
from fournines.inventory.deployment import Deployment, Endpoint, Host, Option
from fournines.inventory.kolla_config import read_overrides
from fournines.inventory.translate import translate
from fournines.inventory.variables import Tagged, Variable, Variables
from fournines.lab.keys import ssh_config
from fournines.layers.ceph import health as ceph_health
from fournines.layers.loadbalancer.node import handover
from fournines.layers.messaging.active_passive.health import probes
from lab_cluster import small_cluster

pytestmark = pytest.mark.filterwarnings("ignore:fournines.* is deprecated:DeprecationWarning")
HERE = Place("globals.yml", 1)


def write(folder: Path, files: dict[str, str]) -> list[Path]:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return [folder / name for name in files]


def controllers() -> list[Host]:
    return [Host(f"ctl{number}", ["controller"], f"10.0.0.{number}") for number in (1, 2, 3)]


def test_an_inventory_is_read_by_keyword_and_built_by_position(tmp_path):
    hosts, _ = write(tmp_path, {"hosts": "[control]\nctl[1:2]\n", "group_vars/control.yml": "user: admin\n"})
    assert read_inventory(path=hosts).variables()["ctl2"]["user"].value == "admin"
    built = Inventory({"control": Group({"a": None})}, {"a": {}}, {"a": HERE})
    assert (built.members("control"), built.places["a"]) == (["a"], HERE)


def test_later_variable_files_win(tmp_path):
    read = variables.read_all(write(tmp_path, {"a.yml": "x: 1\ny: {1: 2}\n", "b.yml": "x: 3\n"}))
    assert (read["x"].value, variables.mapping(read["y"].value), variables.mapping(3)) == (3, {"1": 2}, {})


def test_unused_variables_are_noted_once():
    values = {"used": "1", "plain": "2", "vault": Tagged(), "computed": "{{ a + b }}"}
    scope = Variables({name: Variable(value, HERE) for name, value in values.items()})
    assert scope.text("used") == "1"
    assert [name for name, _ in scope.unused()] == ["plain", "vault", "computed"]
    deployment = Deployment("mine")
    deployment.skip(HERE, "this", "do that")
    deployment.skip_unused([scope, scope])
    assert [(each.summary, each.remedy, each.where) for each in deployment.notes] == [
        ("this", "do that", HERE), ("plain", "", HERE), ("vault is encrypted or has a YAML tag", "", HERE),
        ("computed is a template", "", HERE)]


@pytest.mark.parametrize("known", [True, False], ids=["with hosts", "alone"])
def test_overrides_are_read_with_one_scope(tmp_path, known):
    _, config = write(tmp_path, {"keystone.conf": "[token]\nexpiration = {{ life }}\nx = a\nx = b\n",
                                 "glance/ceph.conf": "[global]\n"})
    deployment = Deployment("x", controllers(), services=["keystone", "glance"]) if known else Deployment("x")
    read_overrides(deployment, tmp_path, cloud=Variables({"life": Variable(60, HERE)}))
    assert [(each.service, each.name, each.value, each.host) for each in deployment.options] == [
        ("keystone", "expiration", "60", ""), ("keystone", "x", ["a", "b"], "")]
    assert (deployment.ceph_config, deployment.notes) == (config, [])


def test_an_override_names_its_host(tmp_path):
    write(tmp_path, {"keystone/ctl2/keystone.conf": "[DEFAULT]\ndebug = true\n"})
    deployment = Deployment("mine", controllers(), services=["keystone"])
    read_overrides(deployment, tmp_path, Variables({}))
    assert [each.host for each in deployment.options] == ["ctl2"]


def test_a_deployment_built_by_hand_is_translated(tmp_path):
    mine = Finding(Severity.WARNING, "my note", "")
    deployment = Deployment(
        "mine", controllers(), {}, {"internal": Endpoint(IPv4Address("10.0.0.9"))}, ["keystone", "glance"],
        True, ceph_config=tmp_path / "my.conf",
        options=[Option("keystone", "token", "expiration", "60", HERE)], notes=[mine])
    deployment.options += [Option("keystone", "DEFAULT", "debug", ["true"], HERE, "ctl2"),
                           Option("keystone", "DEFAULT", "lost", "1", HERE, host="ctl9")]
    outline = translate(deployment, lambda name: None, tmp_path)
    assert outline.settings["config"] == {"keystone": {"token": {"expiration": "60"}}}
    assert [node.get("config") for node in outline.settings["nodes"]] == [
        None, {"keystone": {"DEFAULT": {"debug": ["true"]}}}, None]
    assert outline.settings["layers"]["ceph"]["external"]["config"] == "my.conf"
    assert mine in outline.skipped
    assert any(each.summary.startswith("lost is for") for each in outline.skipped)


@pytest.mark.parametrize(("size", "ready"), [(3, True), (2, False)])
def test_a_pool_is_ready_with_our_sizes_and_rule(size, ready):
    state = ceph_health.ClusterState(True, True, "", True, "", {"vms": f"size {size}, min_size 2, rule ours"},
                                     (), {}, ())
    seen = Snapshot({"ctl1": {ceph_health.CLUSTER: state}}, {})
    assert ceph_health.pool_ready(SimpleNamespace(rule="ours"), "vms").judge(seen, "ctl1").truth is ready


def test_the_ssh_config_of_a_cluster():
    cluster, paths = small_cluster(), (Path("/ns"), Path("/key"), Path("/known"))
    text = ssh_config(cluster, *paths)
    assert all(f"Host {node.name}\n    HostName {node.management}\n" in text for node in cluster.nodes)
    assert ssh_config(cluster=cluster, namespace=paths[0], key=paths[1], known_hosts=paths[2]) == text


def test_the_brokers_probes_for_node_names():
    found = probes(nodes=("a", "b"), files={"a": (), "b": ()})
    assert {tuple(probe.requests) for probe in found} == {("a", "b")}


@pytest.mark.parametrize("flags", ["syn", "syn | psh"])
def test_a_handover_prepares_and_moves_while_clients_are_held(monkeypatch, flags):
    events = []
    monkeypatch.setattr(handover, "nft", lambda table="": events.append(table or "release") or True)
    monkeypatch.setattr(handover, "is_quiet", lambda settings: True)
    settings = handover.Settings(["10.0.0.9"], ["10.0.0.1"], {"keystone": 5000}, {})
    handover.when_quiet(settings, flags, lambda: events.append("prepare"), lambda: events.append("move"))
    assert events[-3:] == ["prepare", "move", "release"]
    assert handover.hold_rules(settings, flags).endswith(events[-4])


def test_the_bmc_command_takes_the_cluster_file_second(monkeypatch):
    monkeypatch.setattr(lab_faults, "open_cluster", lambda path: {}[path])
    for arguments in ((None, Path("my.yaml"), True), (None, "", "", "", Path("my.yaml"))):
        with pytest.raises(KeyError, match=r"my\.yaml"):
            lab_commands.bmc(*arguments)


def test_a_callers_own_predicate_may_have_the_released_method():
    from fournines.blueprint.predicate import Judgement, Not
    from fournines.blueprint.snapshot import Snapshot

    class Never:
        def judge(self, snapshot, node):
            return Judgement(False, "never")

    assert Not(Never()).judge(Snapshot({}, {}), "ctl1") == Judgement(True, "never")
