"""``rotate data-keys --only heat`` on fake nodes with one row, and the keys that a restore brings back."""

from __future__ import annotations

import json
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from cli.test_apply import file as file
from cli.test_apply import run
from fournines import api
from fournines.blueprint.contribution import Exchange, SecretKind, SecretNeed
from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Failed, Run, Unit
from fournines.layers.openstack.services import heat
from fournines.operations import running
from fournines.operations.rotate import spare_heat_keys
from fournines.operations.rotate.spare_heat_keys import FORMER, NEXT
from rotation.test_rotate_keys import Killed
from store_cluster import FRONT, NODES, STORE, World, front

ROTATE = ("rotate", "data-keys", "--only", "heat", "--yes")
UNITS = (heat.UNIT, heat.CFN_UNIT, heat.ENGINE_UNIT)
KEY = heat.KEY_SECRET


def with_heat(site):
    plain = front(site)
    config = NodeFile(heat.CONFIG, site.secret(KEY).encode(), secret=True)
    services = tuple(replace(plain.services[0], unit=unit, files=(heat.CONFIG,)) for unit in UNITS)
    return replace(plain, files=dict.fromkeys(NODES, (config,)), packages=dict.fromkeys(NODES, ("heat",)),
                   services=services)


@dataclass
class Cloud:
    opened: api.Opened
    world: World
    row_key: str = ""
    commits: bool = True
    wrong_starts: int = 0

    def script(self, request: Run):
        key, other_keys = request.env["HEAT_KEY"], json.loads(request.env["HEAT_OTHER_KEYS"])
        is_former = self.row_key != key and self.row_key in other_keys
        if request.argv[-1] == "encrypt" and is_former and self.commits:
            assert self.engines() == {("inactive", "disabled")}
            self.row_key = key
        return {"stdout": json.dumps({"former": int(is_former), "unreadable": 0, "rows": []})}

    def engines(self) -> set[tuple[str, str]]:
        units = [self.world.nodes[node].units[heat.ENGINE_UNIT] for node in NODES]
        return {(unit.active, unit.enabled) for unit in units}

    def watch(self, node: str) -> None:
        def note(request: object) -> bool:
            if isinstance(request, Unit) and request.act in ("start", "restart") and request.unit in UNITS:
                configured = self.world.nodes[node].files[heat.CONFIG].content.decode()
                self.wrong_starts += configured != self.row_key
            return False

        self.world.nodes[node].script(note, {})

    def assert_replaced(self, former: str) -> None:
        held = self.opened.store().contents.held
        assert self.row_key == held[KEY][1] != former
        assert spare_heat_keys.others(held) == {}
        assert (self.engines(), self.wrong_starts) == ({("active", "enabled")}, 0)
        assert run("plan") == 0


@pytest.fixture
def cloud(file: Path, world: World, monkeypatch: pytest.MonkeyPatch) -> Cloud:
    asked = Exchange(secrets=(SecretNeed(KEY, SecretKind.PASSWORD),))
    layer = replace(FRONT, exchange=lambda cluster, timers: asked, contribute=with_heat)
    monkeypatch.setattr("fournines.layers.LAYERS", (STORE, layer))
    monkeypatch.setattr("fournines.layers.openstack.settings.own_database", lambda *_: {})
    cloud = Cloud(api.load(file), world)
    for node in world.nodes.values():
        node.brings = {**node.brings, "heat": UNITS}
        node.script(lambda request: isinstance(request, Run) and "reset-failed" in request.argv, {"rc": 0})
        node.script(lambda request: isinstance(request, Run) and "HEAT_KEY" in request.env, cloud.script)
    assert run("apply") == 0
    cloud.row_key = cloud.opened.store().get(KEY)
    for name in NODES:
        cloud.watch(name)
    world.changes()
    return cloud


def test_the_key_is_replaced_and_never_shown(cloud, capsys):
    former, stored = cloud.row_key, cloud.opened.secrets_file.read_bytes()
    assert run(*ROTATE, "--dry-run") == 2
    assert (cloud.world.changes(), cloud.opened.secrets_file.read_bytes()) == ([], stored)
    assert run(*ROTATE, "--verbose") == 0
    cloud.assert_replaced(former)
    journals = [path.read_text() for path in cloud.opened.state.rglob("*.jsonl")]
    commands = [request.describe() for request in cloud.world.changes()]
    shown = "".join((*capsys.readouterr(), *journals, *commands))
    assert "Heat stops on all controllers" in shown
    assert [key for key in (former, cloud.row_key) if key in shown] == []


@pytest.mark.parametrize("applies", [False, True])
@pytest.mark.parametrize("stages_done", [1, 2, 3, 4])
def test_a_killed_run_is_finished_and_no_apply_starts_heat_with_the_wrong_key(cloud, stages_done, applies):
    former, run_stage, begun = cloud.row_key, running._Run._stage, []

    async def die_later(self, stage):
        if len(begun) == stages_done:
            raise Killed
        begun.append(stage)
        return await run_stage(self, stage)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(running._Run, "_stage", die_later)
        with pytest.raises(Killed):
            run(*ROTATE)
    if applies:
        assert run("apply") == int(stages_done in (2, 3))
    assert run(*ROTATE) == 0
    cloud.assert_replaced(former)


def test_the_former_key_stays_while_a_row_needs_it(cloud):
    former, cloud.commits = cloud.row_key, False
    assert run(*ROTATE) == 1
    assert cloud.opened.store().get(FORMER) == former
    cloud.commits = True
    assert run(*ROTATE) == 0
    cloud.assert_replaced(former)


def test_heat_keeps_running_if_the_script_cannot_read_its_rows(cloud):
    cloud.world.nodes["ctl1"].script(lambda request: "HEAT_KEY" in getattr(request, "env", ()), Failed("no"))
    assert run(*ROTATE) == 1
    assert cloud.engines() == {("active", "enabled")}
    assert run("plan") == 0


def test_nothing_is_encrypted_while_an_engine_may_run(cloud):
    former = cloud.row_key
    cloud.world.nodes["ctl3"].script(lambda request: getattr(request, "act", "") == "stop", Failed("hangs"))
    assert run(*ROTATE) == 1
    assert cloud.row_key == former == cloud.opened.store().get(FORMER)


def held(keys: dict[str, str]):
    return {name: (SecretKind.PASSWORD, key) for name, key in keys.items()}


@pytest.mark.parametrize(("present", "saved"), [
    ({KEY: "new"}, {KEY: "old"}), ({KEY: "new", FORMER: "old"}, {KEY: "old"}),
    ({KEY: "newest"}, {KEY: "old", NEXT: "new"}), ({KEY: "new", FORMER: "old"}, {KEY: "new", FORMER: "old"})])
def test_a_restore_gives_heat_the_key_of_the_backup_and_loses_none(present, saved):
    after = spare_heat_keys.for_restore(held(present), held(saved))
    assert after[KEY][1] == saved[KEY]
    assert {key for _, key in after.values()} == {*present.values(), *saved.values()}
    assert after.keys().isdisjoint((NEXT, FORMER))
    assert spare_heat_keys.for_restore(after, held(saved)) == {}


def test_a_rotation_takes_the_rows_from_a_key_that_a_restore_kept(cloud):
    store = cloud.opened.store()
    former, cloud.row_key = cloud.row_key, "the key of a rotation that the backup interrupted"
    store.put(spare_heat_keys.for_restore(store.contents.held, held({KEY: former, NEXT: cloud.row_key})))
    assert run(*ROTATE) == 0
    cloud.assert_replaced(former)
