"""``rotate node``: what the examples' nodes hold, and its rotations in turn on fake nodes."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest

import fournines.layers
from cli.test_apply import file as file
from cli.test_apply import run
from fake_compute import add_compute
from fournines import api
from fournines.blueprint.contribution import Exchange, SecretKind, SecretNeed, SqlAccount
from fournines.blueprint.files import NodeFile
from fournines.cluster.fernet import FernetKeys
from fournines.cluster.secrets import generate
from fournines.layers.openstack.services.keystone import FERNET_SECRET
from fournines.layers.rabbitmq import artifacts, cookie
from fournines.operations import running
from fournines.operations.rotate import node_rotation
from rotation.test_password_stages import EXAMPLES, sites
from rotation.test_rotate_keys import Killed
from store_cluster import FRONT, NODES, STORE, World, front

PASSWORDS = ("front.database", "api.drills", "compute.migration", "fixed.key")
KINDS = {**dict.fromkeys(PASSWORDS, SecretKind.PASSWORD), FERNET_SECRET: SecretKind.FERNET_KEYS,
         artifacts.COOKIE_SECRET: SecretKind.ERLANG_COOKIE}


def with_secrets(site):
    files = (NodeFile("/etc/front.conf", " ".join(map(site.secret, KINDS)).encode(), secret=True),
             artifacts.cookie_file(site))
    return replace(front(site), files=dict.fromkeys(NODES, files))


def derived(site):
    return (NodeFile("/etc/key", site.secret("compute.migration")[::-1].encode(), secret=True),)


@pytest.fixture
def opened(file: Path, world: World, monkeypatch: pytest.MonkeyPatch) -> api.Opened:
    asked = Exchange(sql_accounts=(SqlAccount("front", "front", PASSWORDS[0]),),
                     secrets=tuple(SecretNeed(name, kind) for name, kind in KINDS.items()))
    monkeypatch.setattr("fournines.layers.LAYERS", (
        STORE, replace(FRONT, exchange=lambda cluster, timers: asked, contribute=with_secrets)))
    add_compute(file, world, monkeypatch, derived)
    monkeypatch.setattr("fournines.operations.rotate.rotation.LAYERS", fournines.layers.LAYERS)
    for node in world.nodes.values():
        node.script(lambda request: "set_cookie" in request.describe(), {"rc": 0, "stdout": "", "stderr": ""})
    world.changes()
    return api.load(file)


def stored(opened: api.Opened) -> dict[str, str]:
    store = opened.store()
    return {name: store.get(name) for name in KINDS}


def changed(opened: api.Opened, old: dict[str, str]) -> set[str]:
    return {name for name, value in stored(opened).items() if value != old[name]}


def test_a_controller_keeps_only_what_the_result_names(opened, capsys):
    old = stored(opened)
    capsys.readouterr()
    assert run("rotate", "node", "ctl2", "--yes", "--json") == 0
    out, err = capsys.readouterr()
    assert changed(opened, old) == KINDS.keys() - {"fixed.key"}
    assert json.loads(out.splitlines()[-1])["result"]["not_rotated"] == ["fixed.key"]
    assert not [key for key in FernetKeys.from_json(old[FERNET_SECRET]).keys
                if key in stored(opened)[FERNET_SECRET]]
    assert not [each for each in (*old.values(), *stored(opened).values()) if each in out + err]
    assert run("plan") == 0


def test_a_compute_that_is_off_loses_its_derived_key_and_nothing_else_changes(opened, world):
    old, key = stored(opened), world.nodes["cmp1"].files["/etc/key"].content
    world.nodes["cmp1"].unreachable = "powered off"
    assert run("rotate", "node", "cmp1", "--yes") == 1
    assert changed(opened, old) == {"compute.migration"}
    assert world.nodes["cmp1"].files["/etc/key"].content == key


def test_a_preview_a_missing_confirmation_and_an_unknown_node_change_nothing(opened, world, capsys):
    before = opened.secrets_file.read_bytes()
    assert run("rotate", "node", "ctl1", "--dry-run") == 2
    said = "".join(capsys.readouterr())
    assert "rotate cookie: generate a new cookie" in said
    assert "which are not rotated: fixed.key" in said
    assert run("rotate", "node", "ctl1") == 1
    assert run("rotate", "node", "ctl9", "--yes") == 1
    assert "has no node ctl9" in capsys.readouterr().err
    assert (world.changes(), opened.secrets_file.read_bytes()) == ([], before)


@pytest.mark.parametrize("applies", [1, 5, 7])
def test_a_killed_run_is_finished_and_repeats_no_rotation(opened, applies):
    old, apply, calls = stored(opened), running.apply_connected, []

    async def apply_or_die(*arguments, **keywords):
        if len(calls) == applies:
            raise Killed
        calls.append(None)
        return await apply(*arguments, **keywords)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(running, "apply_connected", apply_or_die)
        with pytest.raises(Killed):
            run("rotate", "node", "ctl1", "--yes")
    halfway, begun = stored(opened), changed(opened, old)
    assert run("rotate", "node", "ctl1", "--yes") == 0
    assert changed(opened, old) == KINDS.keys() - {"fixed.key"}
    assert changed(opened, halfway) & begun <= {FERNET_SECRET}
    assert run("plan") == 0


def test_the_brokers_get_both_cookies_outside_the_command_line():
    site = sites("everything")[0]
    (step,) = cookie.switch(site, "former").steps
    for setting, write in step.do.values():
        assert setting.stdin.split() == ["former", write.content.decode()]
        assert write.content.decode() not in setting.describe() + write.describe()


def staying(node: str) -> tuple[list[str], set[str]]:
    site = sites("everything")[0]
    own_key = generate(SecretNeed("instances.authkey", SecretKind.COROSYNC_KEY))   # not Corosync's
    site = replace(site, secrets={**site.secrets, "instances.authkey": own_key})
    held = node_rotation.held_by(api.load(EXAMPLES / "everything.yaml"), site, node)
    parts = node_rotation.rotations(site, held, node)
    left = held.difference(*(covered for covered, _ in parts))
    return [each.name for _, each in parts], left


def test_what_stays_of_a_compute_and_of_a_controller():
    """A new secret needs a rotation, or a row under "What is not rotated" in the manual."""
    assert staying("cmp1") == (
        ["rotate passwords", "rotate shared-keys", "rotate the computes' CAs",
         "rotate ceph-keys --only instances"], set())
    assert staying("ctl1")[1] == {"fencing.bmc", "fencing.pdu", "swift.hash-prefix", "swift.hash-suffix"}


def test_a_compute_that_had_a_certificate_of_the_cluster_s_ca_gets_that_one_replaced():
    parts = node_rotation.rotations(sites("everything")[0], {"tls.chassis.cmp1", "tls.node.cmp1"}, "cmp1")
    assert [operation.name for _, operation in parts] == ["rotate ca"]


@pytest.mark.parametrize(("example", "secret", "rotation"), [
    ("two-node-arbitrator", "membership.arbitrator", "rotate the arbitrator's certificates"),
    ("three-node-active-passive-zed", "network.metadata", "rotate shared-keys")])
def test_the_secrets_of_an_arbitrator_and_of_zed_have_a_rotation(example, secret, rotation):
    parts = node_rotation.rotations(sites(example)[0], {secret}, "node1")
    assert [operation.name for _, operation in parts] == [rotation]
