"""``rotate passwords`` on fake nodes: its stages, its refusals, and continuing after a kill at any point."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest

from cli.test_apply import file as file
from fake_compute import add_compute
from fournines import api, cli
from fournines.blueprint.contribution import Exchange, SecretKind, SecretNeed, SqlAccount
from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Failed
from fournines.cluster.rotation import SECRET, Rotation
from fournines.cluster.secrets import SecretStore
from fournines.errors import Refused
from fournines.operations.rotate.rotation import rotate_passwords
from fournines.operations.running import operate
from store_cluster import FRONT, FRONT_UNIT, NODES, STORE, World, front

NAME, LOGIN, ACCEPTED = "front.database", "/etc/front.conf", "/etc/front.accepted"


def with_account(site):
    login = site.login("front", NAME)
    accepted = " ".join(f"{each.user}:{each.password}" for each in site.logins("front", NAME))
    return replace(front(site), files=dict.fromkeys(NODES, (
        NodeFile(LOGIN, f"{login.user}:{login.password}".encode(), secret=True),
        NodeFile(ACCEPTED, accepted.encode(), secret=True))))


@pytest.fixture
def opened(file: Path, world: World, monkeypatch: pytest.MonkeyPatch) -> api.Opened:
    asked = Exchange(sql_accounts=(SqlAccount("front", "front", NAME),),
                     secrets=(SecretNeed(NAME, SecretKind.PASSWORD),))
    layers = (STORE, replace(FRONT, exchange=lambda cluster, timers: asked, contribute=with_account))
    monkeypatch.setattr("fournines.layers.LAYERS", layers)
    monkeypatch.setattr("fournines.operations.rotate.rotation.LAYERS", layers)
    opened = api.load(file)
    assert api.apply(opened).outcome == "done"
    world.events.clear()
    world.changes()
    return opened


def text(world: World, node: str, path: str) -> str:
    return world.nodes[node].files[path].content.decode()


def every_login_works(world: World) -> bool:
    return all(text(world, client, LOGIN) in text(world, server, ACCEPTED).split()
               for client in NODES for server in NODES)


def test_each_service_restarts_once_and_no_output_has_a_password(opened, world, capsys):
    old = opened.store().get(NAME)
    assert cli.run(["rotate", "passwords", "--json"]) == 0
    out, err = capsys.readouterr()
    new = opened.store().get(NAME)
    assert new != old
    assert [text(world, node, ACCEPTED) for node in NODES] == [f"front-alt:{new}"] * 3
    assert world.events == [f"{node} restart {FRONT_UNIT}" for node in NODES]
    assert json.loads(out.splitlines()[-1])["result"] == {"users": {"database": {"front": "front-alt"}}}
    journals = "".join(path.read_text() for path in opened.state.rglob("*.jsonl"))
    assert journals
    assert not [each for each in (old, new) if each in out + err + journals]
    assert old not in opened.store().get(SECRET)
    assert cli.run(["plan"]) == 0


def test_a_dead_compute_is_skipped_and_catches_up_with_the_next_apply(opened, world, monkeypatch, capsys):
    compute = add_compute(opened.file, world, monkeypatch, lambda site: with_account(site).files["ctl1"][:1])
    compute.unreachable = "powered off"
    assert cli.run(["rotate", "passwords"]) == 1
    assert "unreachable, and skipped: cmp1" in capsys.readouterr().err
    assert text(world, "cmp1", LOGIN) != text(world, "ctl1", LOGIN) == text(world, "ctl1", ACCEPTED)
    assert Rotation.from_json(opened.store().get(SECRET)).stage is None
    compute.unreachable = ""
    assert cli.run(["apply"]) == 0
    assert text(world, "cmp1", LOGIN) == text(world, "ctl1", ACCEPTED)


def test_a_dry_run_names_the_users_and_the_restarts(opened, world, capsys):
    stored = opened.secrets_file.read_bytes()
    assert cli.run(["rotate", "passwords", "--dry-run"]) == 2
    out, err = capsys.readouterr()
    assert "front -> front-alt" in err
    assert "restarting front on one node at a time" in out
    assert (world.changes(), opened.secrets_file.read_bytes()) == ([], stored)


class Killed(BaseException):
    pass


@pytest.mark.parametrize("write", range(3))
@pytest.mark.parametrize("with_apply", [False, True])
def test_a_rotation_killed_after_any_write_of_the_store_is_finished(opened, world, write, with_apply):
    put, writes = SecretStore.put, iter(range(9))

    def put_then_die(store, values):
        put(store, values)
        if next(writes) == write:
            raise Killed

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(SecretStore, "put", put_then_die)
        with pytest.raises(Killed):
            operate(opened, rotate_passwords())
    if with_apply:
        assert api.apply(opened).outcome == "done"
    seen = []
    ended = operate(opened, rotate_passwords(), on_event=lambda _: seen.append(every_login_works(world)))
    assert (ended.outcome, all(seen)) == ("done", True)
    assert text(world, "ctl3", ACCEPTED) == f"front-alt:{opened.store().get(NAME)}"
    assert len(world.events) == 3


def test_the_old_accounts_stay_while_a_service_has_not_switched(opened, world):
    failures = [Failed("out of memory")]
    world.nodes["ctl2"].script(lambda request: bool(failures) and getattr(request, "act", "") == "restart",
                               lambda request: failures.pop())
    assert operate(opened, rotate_passwords()).outcome == "failed"
    assert every_login_works(world)
    assert Rotation.from_json(opened.store().get(SECRET)).stage == "switch"
    assert operate(opened, rotate_passwords()).outcome == "done"


def test_unapplied_changes_are_refused(opened, world, capsys):
    opened.file.write_text(opened.file.read_text().replace("size = 1", "size = 2"))
    assert cli.run(["rotate", "passwords"]) == 1
    assert "Run fournines apply" in capsys.readouterr().err
    assert (world.changes(), opened.store().get(SECRET)) == ([], None)


@pytest.mark.parametrize(("argv", "message"), [
    (["passwords", "--only", "broker"], "has a broker account"), (["corosync"], "does not run Corosync")])
def test_what_the_cluster_lacks_is_refused(opened, capsys, argv, message):
    assert cli.run(["rotate", *argv]) == 1
    assert message in capsys.readouterr().err


def test_a_lab_does_not_rotate_the_passwords_of_real_hosts(opened, monkeypatch):
    monkeypatch.setattr("fournines.operations.location.ssh.OverSsh.owns_store", False)
    (opened.state / "fernet_keys.json").write_text('{"ssh": "digest"}')
    with pytest.raises(Refused, match="shares its secret store"):
        operate(opened, rotate_passwords())
