"""``rotate data-keys`` on fake nodes, whose one row per service must stay readable on all of them."""

from __future__ import annotations

import json
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

import pytest

from cli.test_apply import file as file
from cli.test_apply import run
from fournines import api
from fournines.blueprint.contribution import Exchange, SecretKind, SecretNeed
from fournines.blueprint.files import NodeFile, digest
from fournines.blueprint.requests import Failed, Run, RunInUnit, WriteFile
from fournines.cluster.fernet import FernetKeys, former_of
from fournines.cluster.rotation import KeyOwner
from fournines.cluster.secrets import fernet_key
from fournines.layers.openstack.data_keys import BARBICAN, DATA_KEYS, KEYSTONE, DataKeys
from fournines.layers.openstack.services import keystone
from fournines.layers.openstack.services.keystone import credential_keys
from fournines.operations import running
from rotation.test_rotate_keys import Killed
from store_cluster import FRONT, NODES, STORE, World, front

KEKS = "/etc/front.conf"
ROTATE = ("rotate", "data-keys", "--yes")
NEEDS = tuple(SecretNeed(name, SecretKind.FERNET_KEYS)
              for name in (keystone.FERNET_SECRET, KEYSTONE.secret, BARBICAN.secret))


def with_keys(site):
    """Keystone's real key files and their guard. The other service has its keys in one file."""
    keks = " ".join(FernetKeys.from_json(site.secret(BARBICAN.secret)).keys)
    files = (*keystone.keys(site), NodeFile(KEKS, keks.encode(), secret=True))
    return replace(front(site), files=dict.fromkeys(NODES, files), probes=(credential_keys.probe(site),),
                   checks=(credential_keys.check(site),))


@dataclass
class Cloud:
    opened: api.Opened
    world: World
    row_keys: dict[str, str] = field(default_factory=dict)
    """By secret: the key that the service's row is encrypted with."""
    unreadable: list[str] = field(default_factory=list)
    stray: str = ""

    def stored(self, keys: DataKeys) -> tuple[str, ...]:
        return FernetKeys.from_json(self.opened.store().get(keys.secret)).keys

    def key_files(self, node: str) -> dict[str, bytes]:
        return {path: item.content for path, item in sorted(self.world.nodes[node].files.items())
                if path.startswith(f"{keystone.CREDENTIAL_KEYS}/")}

    def installed(self, node: str, keys: DataKeys) -> list[str]:
        """With the primary key last."""
        if keys is BARBICAN:
            return self.world.nodes[node].files[KEKS].content.decode().split()
        return [content.decode() for content in self.key_files(node).values()]

    def note_unreadable(self, _request: object = None) -> bool:
        """Every node must read the row, and what any other node would write. It matches no request."""
        for keys in DATA_KEYS.values():
            needed = {self.row_keys[keys.secret], *(self.installed(node, keys)[-1] for node in NODES)}
            self.unreadable += [node for node in NODES if not needed <= set(self.installed(node, keys))]
        return False

    def encrypt(self, node: str, request: RunInUnit):
        keys = DATA_KEYS[request.user]
        self.row_keys[keys.secret] = self.installed(node, keys)[-1]
        return {}

    def answer(self, node: str, request: Run):
        for keys in DATA_KEYS.values():
            if keys.query in request.argv:
                ids = [] if request.env["FERNET_KEY"] == self.row_keys[keys.secret] else ["row-1"]
                return {"stdout": json.dumps({"count": len(ids), "ids": ids})}
        if "-maxdepth" in request.argv:
            return {"stdout": self.stray}
        digests = [f"{digest(content)} {path}\n" for path, content in self.key_files(node).items()]
        return {"stdout": "".join(digests)}

    def assert_replaced(self, former: dict[str, tuple[str, ...]]) -> None:
        self.note_unreadable()
        assert self.unreadable == []
        for name, old in former.items():
            keys = DATA_KEYS[name]
            assert not [key for key in old if key in str(dict(self.opened.store().contents.held))]
            assert [self.installed(node, keys) for node in NODES] == [list(self.stored(keys))] * len(NODES)
            assert self.row_keys[keys.secret] == self.stored(keys)[-1]
            assert self.opened.store().get(former_of(keys.secret)) is None
        assert run("plan") == 0

    def every_key(self) -> dict[str, tuple[str, ...]]:
        return {name: self.stored(keys) for name, keys in DATA_KEYS.items()}


def is_about_keys(request: object) -> bool:
    return isinstance(request, Run) and ("FERNET_KEY" in request.env
                                         or keystone.CREDENTIAL_KEYS in " ".join(request.argv))


@pytest.fixture
def cloud(file: Path, world: World, monkeypatch: pytest.MonkeyPatch) -> Cloud:
    layer = replace(FRONT, exchange=lambda cluster, timers: Exchange(secrets=NEEDS), contribute=with_keys)
    monkeypatch.setattr("fournines.layers.LAYERS", (STORE, layer))
    monkeypatch.setattr("fournines.layers.openstack.settings.own_database", lambda *_: {})
    cloud = Cloud(api.load(file), world)
    for name, node in world.nodes.items():
        node.script(is_about_keys, partial(cloud.answer, name))
        node.script(RunInUnit, partial(cloud.encrypt, name))
    assert run("apply") == 0
    cloud.row_keys = {keys.secret: cloud.stored(keys)[-1] for keys in DATA_KEYS.values()}
    for node in world.nodes.values():
        node.script(cloud.note_unreadable, {})   # it runs before every request
    world.changes()
    return cloud


def test_no_former_key_is_left_and_none_is_shown(cloud, capsys):
    seen = []
    for _ in range(2):   # with two keys, and then with three
        former = cloud.every_key()
        assert run(*ROTATE, "--verbose") == 0
        cloud.assert_replaced(former)
        seen += [key for keys in (*former.values(), *cloud.every_key().values()) for key in keys]
    journals = [path.read_text() for path in cloud.opened.state.rglob("*.jsonl")]
    assert journals
    commands = [request.describe() for request in cloud.world.changes()]
    shown = "".join((*capsys.readouterr(), *journals, *commands))
    assert [key for key in seen if key in shown] == []


def test_only_the_chosen_keys_change(cloud):
    former = cloud.every_key()
    assert run(*ROTATE, "--only", "keystone") == 0
    assert cloud.stored(BARBICAN) == former.pop("barbican")
    cloud.assert_replaced(former)
    assert set(KeyOwner) == {*DATA_KEYS, "heat"}


def test_a_longer_repository_with_a_row_under_its_oldest_key_is_replaced(cloud):
    for keys in DATA_KEYS.values():
        longer = FernetKeys(cloud.stored(keys)).with_secondary([fernet_key() for _ in range(3)])
        cloud.opened.store().put({keys.secret: (SecretKind.FERNET_KEYS, longer.as_json())})
    assert run("apply") == 0
    cloud.unreadable.clear()   # a restore makes this change on blank nodes
    cloud.row_keys[KEYSTONE.secret] = cloud.stored(KEYSTONE)[1]
    former = cloud.every_key()
    assert run(*ROTATE) == 0
    cloud.assert_replaced(former)


@pytest.mark.parametrize("applies", [False, True])
@pytest.mark.parametrize("stages_done", [2, 4, 5, 8, 10])
def test_a_killed_run_is_finished_with_or_without_an_apply(cloud, stages_done, applies):
    former, run_stage, begun = cloud.every_key(), running._Run._stage, []

    async def die_later(self, stage):
        if len(begun) == stages_done:
            raise Killed
        begun.append(stage)
        return await run_stage(self, stage)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(running._Run, "_stage", die_later)
        with pytest.raises(Killed):
            run(*ROTATE)
    new = set(cloud.stored(KEYSTONE)).difference(former["keystone"])
    if applies:
        assert run("apply") == 0
    assert run(*ROTATE) == 0
    cloud.assert_replaced(former)
    assert new <= set(cloud.stored(KEYSTONE))


def test_no_round_begins_until_every_node_has_the_last_ones_keys(cloud):
    former, is_full = cloud.every_key(), True
    cloud.world.nodes["ctl3"].script(
        lambda request: is_full and isinstance(request, WriteFile) and request.path.endswith("keys/2"),
        Failed("no space left on device"))
    assert run(*ROTATE) == 1
    after_one_round = cloud.every_key()
    assert run(*ROTATE) == 1
    assert cloud.every_key() == after_one_round
    is_full = False
    assert run(*ROTATE) == 0
    cloud.assert_replaced(former)


def test_a_key_stays_if_the_command_succeeds_and_leaves_a_row(cloud, monkeypatch, capsys):
    monkeypatch.setattr("fournines.layers.openstack.data_keys._COUNT_S", 0.1)
    cloud.world.nodes["ctl1"].script(lambda request: "rewrap_pkek" in request.describe(), {})
    assert run(*ROTATE) == 1
    assert "row-1" in "".join(capsys.readouterr())
    assert cloud.row_keys[BARBICAN.secret] in cloud.stored(BARBICAN)
    assert cloud.unreadable == []


def test_no_key_is_promoted_without_proof(cloud, monkeypatch, capsys):
    async def skipped(*_):
        return running.ActionOutcome.PARTIAL

    former = cloud.every_key()
    monkeypatch.setattr("fournines.operations.staging.run_steps", skipped)
    first = cloud.world.nodes["ctl1"]
    first.script(lambda request: BARBICAN.query in request.describe(), Failed("timed out"))
    assert run(*ROTATE) == 1
    assert "Barbican's project KEKs may still need a former key" in capsys.readouterr().err
    assert cloud.every_key() == former


def test_a_preview_and_each_refusal_change_nothing(cloud, monkeypatch, capsys):
    stored = cloud.opened.secrets_file.read_bytes()
    assert run("rotate", "data-keys", "--dry-run") == 2
    assert "(3 of 3)" in capsys.readouterr().out
    assert run("rotate", "data-keys") == 1
    cloud.stray = f"{keystone.CREDENTIAL_KEYS}/7"
    assert run(*ROTATE) == 1
    assert cloud.stray in "".join(capsys.readouterr())
    del cloud.world.nodes["ctl2"].files[f"{keystone.FERNET_KEYS}/0"]
    assert run(*ROTATE) == 1
    assert "the nodes differ from the cluster file" in capsys.readouterr().err
    monkeypatch.setattr("fournines.layers.LAYERS", (STORE, FRONT))
    assert run(*ROTATE, "--only", "barbican") == 1
    assert "has no data keys of barbican" in capsys.readouterr().err
    assert cloud.opened.secrets_file.read_bytes() == stored
