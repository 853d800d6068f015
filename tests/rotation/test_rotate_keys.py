"""``rotate fernet`` and ``rotate certificates`` as operations, on fake nodes."""

from __future__ import annotations

from dataclasses import make_dataclass, replace
from pathlib import Path

import pytest

from cli.test_apply import file as file
from cli.test_apply import run
from fournines import api
from fournines.blueprint.contribution import Contribution, Exchange, SecretKind, SecretNeed
from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Failed
from fournines.cluster.secrets import SecretStore
from fournines.layers.common import tls
from fournines.layers.common.layer import Layer
from fournines.layers.openstack.services.keystone import FERNET_SECRET
from fournines.layers.pacemaker.arbitrator import OWN_SECRET
from fournines.layers.pacemaker.fencing import KEY_SECRET
from fournines.operations.rotate.rotation import rotate_corosync_key
from store_cluster import ACCOUNT, FRONT, NODES, READ_BY_RULES, STORE, World, front

KEYS = "/etc/front.keys"
RENEWS = {"fernet": "rotate_fernet_keys", "certificates": "renew_certificates"}


def exchange(cluster, timers) -> Exchange:
    return Exchange(secrets=(SecretNeed(FERNET_SECRET, SecretKind.FERNET_KEYS), *tls.needs(cluster)))


def with_keys(site):
    content = "".join(site.secret(need.name) for need in exchange(site.cluster, site.timers).secrets)
    plain = front(site)
    return replace(plain, files={node: (*plain.files[node], NodeFile(KEYS, content.encode(), secret=True))
                                 for node in NODES})


@pytest.fixture
def opened(file: Path, world: World, monkeypatch: pytest.MonkeyPatch) -> api.Opened:
    needed = (Layer(name, make_dataclass(name, (), frozen=True, namespace=READ_BY_RULES), (),
                    lambda cluster, timers: Exchange(), lambda site: Contribution())
              for name in ("host", "loadbalancer"))
    layers = (*needed, STORE, replace(FRONT, exchange=exchange, contribute=with_keys))
    monkeypatch.setattr("fournines.layers.LAYERS", layers)
    monkeypatch.setattr("fournines.layers.SPECS", {layer.name: layer.spec for layer in layers})
    file.write_text(file.read_text().replace("release: zed", "release: 2025.1")
                    + "  host: {}\n  loadbalancer: {}\ntls: {}\n")
    assert run("apply") == 0
    world.changes()
    return api.load(file)


def on_nodes(world: World) -> set[bytes]:
    return {world.nodes[node].files[KEYS].content for node in NODES}


@pytest.mark.parametrize("what", RENEWS)
def test_by_default_only_the_store_changes(opened, world, capsys, what):
    before = on_nodes(world)
    assert run("rotate", what) == 0
    assert "fournines apply" in capsys.readouterr().err
    assert on_nodes(world) == before
    assert run("plan") == 2


@pytest.mark.parametrize("what", RENEWS)
def test_a_dry_run_or_a_missing_confirmation_changes_nothing(opened, world, what):
    stored = opened.secrets_file.read_bytes()
    assert run("rotate", what, "--dry-run") == 2
    assert run("rotate", what, "--apply") == 1
    assert (world.changes(), opened.secrets_file.read_bytes()) == ([], stored)


@pytest.mark.parametrize("what", RENEWS)
def test_with_apply_every_node_gets_the_new_keys(opened, world, what):
    seen = on_nodes(world)
    for _ in range(2):
        assert run("rotate", what, "--apply", "--yes") == 0
        (now,) = on_nodes(world)
        assert now not in seen
        seen.add(now)
    assert run("plan") == 0


@pytest.mark.parametrize("what", RENEWS)
def test_with_apply_it_brings_no_other_change(opened, world, capsys, what):
    stored = opened.secrets_file.read_bytes()
    del world.nodes["ctl2"].files[KEYS]
    assert run("rotate", what, "--apply", "--yes") == 1
    assert "the nodes differ from the cluster file" in capsys.readouterr().err
    assert opened.secrets_file.read_bytes() == stored


@pytest.mark.parametrize("what", RENEWS)
def test_an_unanswered_probe_is_not_reported_as_a_difference(opened, world, capsys, what):
    stored = opened.secrets_file.read_bytes()
    for node in world.nodes.values():
        node.script(ACCOUNT, Failed("timed out"))
    assert run("rotate", what, "--apply", "--yes") == 1
    error = capsys.readouterr().err
    assert "it is unknown whether the nodes match the cluster file" in error
    assert "timed out" in error
    assert (world.changes(), opened.secrets_file.read_bytes()) == ([], stored)


class Killed(BaseException):
    pass


@pytest.mark.parametrize("what", RENEWS)
def test_a_run_that_was_killed_is_finished_without_a_second_rotation(opened, world, what):
    renew = getattr(SecretStore, RENEWS[what])

    def renew_then_die(*arguments):
        renew(*arguments)
        raise Killed

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(SecretStore, RENEWS[what], renew_then_die)
        with pytest.raises(Killed):
            run("rotate", what, "--apply", "--yes")
    stored = opened.secrets_file.read_bytes()
    assert run("rotate", what, "--apply", "--yes") == 0
    assert opened.secrets_file.read_bytes() == stored
    assert run("plan") == 0


def test_the_arbitrators_certificates_change_after_corosyncs_key_and_each_only_once(file, world, monkeypatch):
    needs = (SecretNeed(KEY_SECRET, SecretKind.PASSWORD), SecretNeed(OWN_SECRET, SecretKind.PASSWORD))

    def contribute(site):
        content = " ".join(site.secret(need.name) for need in needs)
        return Contribution(files=dict.fromkeys(NODES, (NodeFile(KEYS, content.encode(), secret=True),)))

    def installed() -> list[bytes]:
        (content,) = on_nodes(world)
        return content.split()

    spec = make_dataclass("membership", (), frozen=True, namespace={"fencing": (), "arbitrator": ""})
    layers = (STORE, FRONT, Layer("membership", spec, (), lambda *_: Exchange(secrets=needs), contribute))
    monkeypatch.setattr("fournines.layers.LAYERS", layers)
    opened = api.load(file)
    specs = {**opened.cluster.layers, "membership": spec()}
    opened = replace(opened, cluster=replace(opened.cluster, layers=specs))
    monkeypatch.setattr("fournines.operations.applying.refuse_unsafe", lambda _: None)
    assert api.apply(opened).outcome == "done"
    key, certificates = installed()

    def die_before_the_second_apply(event):
        if "wait for the vote" in getattr(event, "title", ""):
            raise Killed

    with pytest.raises(Killed):
        api.operate(opened, rotate_corosync_key(), on_event=die_before_the_second_apply)
    new_key, unchanged = installed()
    assert (new_key != key, unchanged) == (True, certificates)
    generated = opened.store().get(OWN_SECRET).encode()
    assert api.operate(opened, rotate_corosync_key()).outcome == "done"
    assert installed() == [new_key, generated] != [new_key, certificates]
