"""``rotate accounts``: on fake nodes, and what its passwords change in the examples."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from cli.test_apply import file as file
from cli.test_apply import run
from fournines import api
from fournines.blueprint.contribution import Exchange, SecretKind, SecretNeed
from fournines.blueprint.files import NodeFile
from fournines.cluster.rotation import FixedAccounts
from fournines.layers.mariadb.artifacts import ACCOUNTS_SCRIPT, SST_SECRET
from fournines.layers.openstack.services.keystone import records
from fournines.operations.rotate.rotation import FIXED_ACCOUNTS, fixed_accounts
from rotation.test_password_stages import blueprint, sites
from rotation.test_rotate_keys import Killed
from store_cluster import FRONT, NODES, STORE, World, front

NAMES, LOGIN = ("api.drills", "api.heat.identity"), "/etc/front.conf"


def with_passwords(site):
    content = " ".join(map(site.secret, NAMES)).encode()
    return replace(front(site), files=dict.fromkeys(NODES, (NodeFile(LOGIN, content, secret=True),)))


@pytest.fixture
def opened(file: Path, world: World, monkeypatch: pytest.MonkeyPatch) -> api.Opened:
    asked = Exchange(secrets=tuple(SecretNeed(name, SecretKind.PASSWORD) for name in NAMES))
    layers = (STORE, replace(FRONT, exchange=lambda cluster, timers: asked, contribute=with_passwords))
    monkeypatch.setattr("fournines.layers.LAYERS", layers)
    monkeypatch.setattr("fournines.operations.rotate.rotation.LAYERS", layers)
    assert run("apply") == 0
    world.changes()
    return api.load(file)


def installed(world: World) -> list[str]:
    (content,) = {world.nodes[node].files[LOGIN].content for node in NODES}
    return content.decode().split()


@pytest.mark.parametrize(("only", "changed"), [((), [True, True]), (("--only", "drills"), [True, False])])
def test_every_node_gets_the_chosen_passwords_and_no_output_has_one(opened, world, capsys, only, changed):
    old = installed(world)
    assert run("rotate", "accounts", "--yes", *only) == 0
    new, said = installed(world), "".join(capsys.readouterr())
    assert [one != other for one, other in zip(old, new, strict=True)] == changed
    assert not [each for each in (*old, *new) if each in said]
    assert run("plan") == 0


def test_a_preview_a_missing_confirmation_and_a_missing_service_change_nothing(opened, world, capsys):
    stored = opened.secrets_file.read_bytes()
    assert run("rotate", "accounts", "--dry-run") == 2
    assert "stacks that are in progress fail" in "".join(capsys.readouterr())
    assert run("rotate", "accounts") == 1
    assert run("rotate", "accounts", "--yes", "--only", "telemetry") == 1
    assert "has no account of telemetry" in capsys.readouterr().err
    assert (world.changes(), opened.secrets_file.read_bytes()) == ([], stored)


def test_a_killed_run_is_finished_with_the_same_passwords(opened, world):
    def die(*arguments, **keywords):
        raise Killed

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("fournines.operations.running.apply_connected", die)
        with pytest.raises(Killed):
            run("rotate", "accounts", "--yes")
    stored = [opened.store().get(name) for name in NAMES]
    assert run("rotate", "accounts", "--yes") == 0
    assert installed(world) == stored


def test_running_members_get_the_sst_password_before_any_restart(opened, world, monkeypatch):
    asked = Exchange(secrets=tuple(SecretNeed(name, SecretKind.PASSWORD) for name in (*NAMES, SST_SECRET)))

    def with_sst(site):
        files = (NodeFile(LOGIN, site.secret(SST_SECRET).encode(), secret=True),)
        return replace(front(site), files=dict.fromkeys(NODES, files))

    def note(request):
        world.events.append(request.stdin)
        return {}

    layers = (STORE, replace(FRONT, exchange=lambda cluster, timers: asked, contribute=with_sst))
    monkeypatch.setattr("fournines.layers.LAYERS", layers)
    monkeypatch.setattr("fournines.operations.rotate.rotation.LAYERS", layers)
    assert run("apply") == 0
    world.events.clear()
    for node in world.nodes.values():
        node.script(lambda request: ACCOUNTS_SCRIPT in request.describe(), note)
    assert run("rotate", "accounts", "--only", "galera", "--yes") == 0
    (password,) = installed(world)
    assert [password in event for event in world.events] == [True] * 3 + [False] * 3


def test_the_command_offers_every_kind():
    assert set(FixedAccounts) == set(FIXED_ACCOUNTS)


def test_keystone_gets_the_passwords_and_only_their_users_restart():
    site = sites("everything")[0]
    names = [name for each in fixed_accounts(site).values() for name in each]
    assert names == [name for each in FIXED_ACCOUNTS.values() for name in each]
    after = replace(site, secrets={**site.secrets, **{name: f"New{name}End" for name in names}})
    given = records.apply_request(after, site.cluster.controllers[0]).stdin
    assert [name for name in names if name.startswith("api.") and f"New{name}End" not in given] == []
    old, new = blueprint(site), blueprint(after)
    units = {new.step(step).unit for step, stamps in new.stamps.items() if stamps != old.stamps[step]}
    assert {unit.partition("-")[0] for unit in units} == {"aodh", "ceilometer", "heat", "fournines",
                                                          "mariadb.service"}
