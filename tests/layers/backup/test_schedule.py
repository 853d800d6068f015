"""The layer backup: its settings, its check of the last backup, and its script with real commands."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from itertools import chain
from pathlib import Path
from types import SimpleNamespace

import pytest

from fournines.blueprint.snapshot import Snapshot
from fournines.blueprint.steps import On
from fournines.errors import ClusterFileError
from fournines.findings import Severity
from fournines.layers.backup import copies, schedule
from fournines.layers.backup.spec import BackupSpec
from fournines.on_node.backup import scheduled_backup
from fournines.operations import checking
from fournines.operations.backup import restoring
from fournines.operations.backup.archive import read_archive
from fournines.operations.backup.unpacking import unpack
from fournines.operations.context import Opened, load
from fournines.operations.operation import Context
from tls_cluster import EXAMPLES, OWN, cluster_file, write_own

NOW_S = 1_800_000_000


def scheduled(folder: Path, settings: str = "{}", example: str = "three-controllers") -> Opened:
    text = re.sub(r"(?m)^  backup:.*\n", "", (EXAMPLES / f"{example}.yaml").read_text())
    (folder / "cluster.yaml").write_text(text.replace("layers:\n", f"layers:\n  backup: {settings}\n"))
    return load(folder / "cluster.yaml")


@pytest.mark.parametrize(("settings", "example", "said"), [
    ("{at: []}", "cloud", "no time"), ('{at: ["24:00"]}', "cloud", "time of day"),
    ("{directory: /a/../etc}", "cloud", "absolute path"), ("{keep: 0}", "cloud", "1 or more"),
    ("{copy: [rsync, 'vault:']}", "cloud", "has no {}"), ("{warn_after_hours: 24}", "cloud", "25 or more"),
    ("{nodes: [cmp1]}", "cloud", "not a controller"), ("{images: false}", "cloud", "no layer images"),
    ("{copy_to: [ctl1]}", "cloud", "is a controller"), ("{copy_to: [cmp9]}", "cloud", "not a node"),
    ("{nodes: [node1]}", "guide-two-node", "active-passive")])
def test_wrong_settings_are_refused(tmp_path, settings, example, said):
    with pytest.raises(ClusterFileError) as raised:
        scheduled(tmp_path, settings, example).blueprint_with_placeholders()
    assert said in raised.value.findings[0].as_lines()


def test_the_allowed_age_follows_the_longest_interval():
    assert BackupSpec().max_age_hours == 36
    assert BackupSpec(at=("22:00", "06:00", "12:00")).max_age_hours == 15
    assert BackupSpec(warn_after_hours=30).max_age_hours == 30


@pytest.mark.parametrize(("last", "result", "truths"), [
    (f"{NOW_S - 35 * 3600} a", "success", [True, True]), (f"{NOW_S - 37 * 3600} a", "success", [False, True]),
    ("", "success", [False, True]), (NOW_S, "success", [False, True]),
    (f"{NOW_S} a", "exit-code", [True, False])])
def test_verify_warns_about_an_old_or_failed_backup(tmp_path, last, result, truths):
    invariants = [each for each in scheduled(tmp_path).blueprint_with_placeholders().invariants
                  if "backup" in each.name]
    printed = {"ctl1": f"success\n{NOW_S}\n", "ctl2": f"{result}\n{NOW_S}\n{last}\n", "ctl3": "success\n1\n"}
    snapshot = Snapshot({node: {schedule.LAST: schedule.parse_last({"stdout": text})}
                         for node, text in printed.items()}, {})
    assert [each.holds.evaluate(snapshot, "").truth for each in invariants] == truths
    assert {each.severity for each in invariants} == {Severity.WARNING}


@pytest.fixture
def settings(tmp_path: Path) -> dict:
    """Those of a cloud's first node with its own certificate and a policy, and local commands as dumps."""
    write_own(tmp_path)
    (tmp_path / "nova.yaml").write_text('"os_compute_api:servers:create": "role:member"\n')
    file = cluster_file(tmp_path, OWN)
    file.write_text(file.read_text().replace("layers:\n", "layers:\n  backup: {keep: 2}\n")
                    + "policies: {nova: nova.yaml}\n")
    opened = load(file)
    first, second = (next(item for item in opened.blueprint(opened.store()).files["ctl1"]
                          if item.path == schedule.SETTINGS) for _ in range(2))
    assert first == second
    assert (first.mode, first.secret, b"AGE-SECRET-KEY" in first.content) == (0o600, True, False)
    made = json.loads(first.content)
    [key] = (item for item in opened.blueprint(opened.store()).files["ctl1"]
             if item.path == made["signing_key"])
    assert (key.mode, key.secret) == (0o600, True)
    (tmp_path / "key").write_bytes(key.content)
    return {**made, "directory": str(tmp_path / "backups"), "last_success": str(tmp_path / "last"),
            "signing_key": str(tmp_path / "key"), "holders": {}, "copy": ["true", "{}"],
            "datasets": [{**each, "ready": ["true"], "dump": ["echo", each["name"]]}
                         for each in made["datasets"]]}


@pytest.mark.tool("age", "age")
def test_an_archive_from_a_node_rebuilds_the_operators_directory(settings, tmp_path, tool):
    scheduled_backup.back_up({**settings, "copy": ["cp", "{}", str(tmp_path / "a copy")]}, NOW_S)
    original = load(tmp_path / "cluster.yaml")
    archive = read_archive(tmp_path / "a copy", original.store().identity)
    assert b"".join(archive.pieces("ovn-southbound.db.gz")) == b"ovn-southbound.db.gz\n"
    again = unpack(archive, tmp_path / "new" / "cloud.yaml")
    assert again.cluster == original.cluster
    assert again.secrets(again.store()) == original.secrets(original.store())
    assert (tmp_path / "last").read_text() == f"{NOW_S} cloud-20270115T080000Z-ctl1.tar.age\n"


@pytest.mark.tool("age", "age")
def test_only_this_nodes_oldest_archives_are_removed_and_only_after_a_success(settings, tmp_path, tool,
                                                                              monkeypatch):
    directory = tmp_path / "backups"
    directory.mkdir()
    others = {"cloud-20200101T000000Z-ctl2.tar.age", "cloud-b-20200101T000000Z-ctl1.tar.age", "notes"}
    for name in others:
        (directory / name).touch()
    for second in range(3):
        scheduled_backup.back_up(settings, NOW_S + second)
    kept = {*others, *(f"cloud-20270115T08000{second}Z-ctl1.tar.age" for second in (1, 2))}
    assert set(os.listdir(directory)) == kept
    broken = {**settings["datasets"][0], "dump": ["sh", "-c", "echo half; echo lost >&2; exit 2"]}
    for change, said in (({"datasets": [broken]}, "cannot read the databases: lost"),
                         ({"operator": {**settings["operator"], "recipient": "x"}}, "age failed"),
                         ({"signing_key": str(tmp_path / "missing")}, "openssl failed")):
        with pytest.raises(scheduled_backup.Failed, match=said):
            scheduled_backup.back_up({**settings, **change}, NOW_S + 9)
    with monkeypatch.context() as patch:
        patch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(total=100 << 30, free=4 << 30))
        with pytest.raises(scheduled_backup.Failed, match="only 4096 MiB free"):
            scheduled_backup.back_up(settings, NOW_S + 9)
    assert set(os.listdir(directory)) == kept
    for copy, said in ((["false", "{}"], "false failed"), (["no-such-program", "{}"], "cannot run"),
                       ([], "not on a network file system")):
        with pytest.raises(scheduled_backup.Failed, match=f"was not copied: .*{said}"):
            scheduled_backup.back_up({**settings, "copy": copy}, NOW_S + 9)
    assert (tmp_path / "last").read_text().startswith(f"{NOW_S + 2} ")


@pytest.mark.tool("age", "age")
@pytest.mark.parametrize(("database", "broker", "datasets"), [
    ("true", "true", ["databases.sql.gz", "broker-definitions.json"]),
    ("true", "false", ["databases.sql.gz"]), ("false", "true", None)])
def test_the_node_with_the_active_database_takes_the_backup(tmp_path, tool, monkeypatch, database, broker,
                                                            datasets):
    monkeypatch.setenv("FOURNINES_SECRET_LAB_SWITCHES", "made-up")
    opened = scheduled(tmp_path, "{copy: ['true', '{}']}", "guide-two-node")
    blueprint = opened.blueprint(opened.store())
    assert blueprint.step(schedule.FIRST).on is On.EACH
    files = {item.path: item.content for item in blueprint.files["node2"]}
    (tmp_path / "key").write_bytes(files[schedule.SIGNING_KEY])
    made = json.loads(files[schedule.SETTINGS])
    own = scheduled_backup.for_this_node({
        **made, "directory": str(tmp_path / "b"), "last_success": str(tmp_path / "last"),
        "signing_key": str(tmp_path / "key"),
        "datasets": [{**each, "ready": [ready], "dump": ["echo"]}
                     for each, ready in zip(made["datasets"], (database, broker), strict=True)]})
    assert (own is None) == (datasets is None)
    if own:
        scheduled_backup.back_up(own, NOW_S)
        header = read_archive(next((tmp_path / "b").iterdir())).header
        assert list(header.datasets) == datasets
        assert ("which node2 did not serve" in header.left_out[-1]) == (broker == "false")


def test_a_restore_takes_no_backup_before_it_has_finished(tmp_path):
    opened = scheduled(tmp_path, example="cloud")
    context = Context(opened, {})
    for partial in (restoring.up_to(restoring.held_back(context.site), context.blueprint),
                    restoring._starting(context.site, True, context.blueprint)):
        assert schedule.FIRST not in {*partial.needs, *chain(*partial.needs.values())}
    assert [stage.title for stage in restoring._afterwards(context)] == [schedule.FIRST]


def test_a_cloud_has_backups_on_other_nodes_unless_it_opts_out(tmp_path):
    blueprint = load(EXAMPLES / "smallest.yaml").blueprint_with_placeholders()
    assert schedule.FIRST in blueprint.needs
    assert [node for node, own in blueprint.directories.items()
            if copies.DIRECTORY in {each.path for each in own}] == ["cmp1", "cmp2"]
    off = scheduled(tmp_path, "false", "smallest")
    assert checking.check(off) == []
    assert not [name for name in off.blueprint_with_placeholders().needs if name.startswith("backup")]
    assert {step.name for step in schedule.leftovers(off.cluster).steps} == {
        *(f"backup: stop and disable {unit}" for unit in (schedule.TIMER, copies.UNIT)),
        *(f"backup: remove {path}" for path in (schedule.SETTINGS, schedule.SIGNING_KEY))}


def test_a_cluster_of_controllers_names_a_place_or_opts_out(tmp_path):
    for settings in ("false", "{directory: /mnt/vault}", "{copy: [cp, '{}', /mnt]}"):
        checking.check(scheduled(tmp_path, settings))
    file = scheduled(tmp_path).file
    for text in (file.read_text(), file.read_text().replace("  backup: {}\n", "")):
        file.write_text(text)
        opened = load(file)
        with pytest.raises(ClusterFileError) as raised:
            checking.check(opened)
        assert [each.remedy.endswith("backup: false") for each in raised.value.findings] == [True]


def test_without_a_place_no_first_backup_fails_an_apply_or_a_restore(tmp_path):
    assert schedule.FIRST not in scheduled(tmp_path).blueprint_with_placeholders().needs


@pytest.mark.tool("systemd-analyze", "systemd")
def test_systemd_accepts_the_times(tmp_path, tool):
    files = scheduled(tmp_path, '{at: ["02:30", "23:59"]}').blueprint_with_placeholders().files["ctl1"]
    lines = next(item for item in files if item.path.endswith(schedule.TIMER)).content.decode().splitlines()
    times = [line.partition("=")[2] for line in lines if line.startswith("OnCalendar")]
    assert len(times) == 2
    subprocess.run((tool, "calendar", *times), check=True, capture_output=True)
