"""The active-passive database: its group, its data directory and its accounts."""

from __future__ import annotations

import json
import os
import pwd
import shlex
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from fournines.blueprint.requests import Run
from fournines.blueprint.resources import RESOURCES, Placed, Placements
from fournines.blueprint.snapshot import Absent, Snapshot, Unreadable
from fournines.blueprint.volumes import DEVICES
from fournines.cluster.timers import derive
from fournines.cluster.topology import Cluster
from fournines.distros import Layout
from fournines.errors import ClusterFileError
from fournines.formats import ini, systemd
from fournines.layers.common.layer import Site
from fournines.layers.drbd.health import METADATA, Device
from fournines.layers.mariadb import LAYER
from fournines.layers.mariadb.active_passive import health, procedures
from fournines.layers.mariadb.artifacts import DATADIR, DROP_IN, server_file
from fournines.layers.mariadb.health import Accounts
from fournines.layers.mariadb.spec import DatabaseSpec
from fournines.on_node.mariadb import mysql_data

NODES = ("node1", "node2")
SIDE = Device(METADATA, used=True, filesystem="xfs", connection="Connected", role="Secondary",
              peer_role="Secondary", disk="UpToDate", peer_disk="UpToDate", current="7A", base="", history=())


@pytest.fixture
def site(guide_site: Site) -> Site:
    return guide_site


def seen(*, data: health.Data | Absent, runs: str = "", disk: str = "UpToDate") -> Snapshot:
    placements = Placements(quorate=True, dc="node1", online=NODES, offline=(),
                            placed=(Placed("p_mysql", runs, "Started"),) if runs else ())
    return Snapshot({node: {health.DATA: data, DEVICES: {"mysql": replace(SIDE, disk=disk)},
                            RESOURCES: placements} for node in NODES}, {})


def test_the_group_matches_the_ha_guide(site: Site) -> None:
    asked = LAYER.exchange(site.cluster, site.timers)
    (group,) = asked.resources.groups
    assert (group.id, group.members) == ("g_mysql", ("p_ip_mysql", "p_fs_mysql", "p_mysql"))
    (colocation,), (order,) = asked.resources.colocations, asked.resources.orders
    assert (colocation.resource, colocation.with_resource, colocation.with_role, colocation.score) == (
        "g_mysql", "ms_drbd_mysql", "Promoted", "INFINITY")
    assert (order.first, order.first_action, order.then, order.then_action) == (
        "ms_drbd_mysql", "promote", "g_mysql", "start")
    vip = next(each for each in asked.resources.primitives if each.id == "p_ip_mysql")
    assert vip.parameters["ip"] == "192.168.42.101"
    assert asked.listeners == ()


def test_it_listens_on_the_address_that_moves_and_both_nodes_have_the_same_files(site: Site) -> None:
    written = LAYER.contribute(site).files
    assert written["node1"] == written["node2"]
    texts = {each.path: each.content.decode() for each in written["node1"]}
    (server,) = ini.parse(texts[server_file(Layout())], ini.Dialect.MY_CNF).sections
    values = {entry.key: entry.value for entry in server.entries}
    assert values["bind_address"] == "192.168.42.101"
    assert values["innodb_flush_log_at_trx_commit"] == "1"
    assert values["innodb_buffer_pool_size_max"] == values["innodb_buffer_pool_size"] == "128M"
    assert "Restart=no" in texts[DROP_IN]


@pytest.mark.skipif(os.getuid() != 0, reason="needs root, to give files to others")
def test_files_with_another_nodes_uid_are_chowned(site: Site, tmp_path: Path) -> None:
    drop_in = next(each.content.decode() for each in LAYER.contribute(site).files["node2"]
                   if each.path == DROP_IN)
    before = [entry.value for section in systemd.parse(drop_in).sections for entry in section.entries
              if entry.key == "ExecStartPre"]

    def start() -> None:
        for command in before:
            assert command.startswith("+")   # as root
            here = command[1:].replace(DATADIR, str(tmp_path)).replace("mysql", "daemon")
            subprocess.run(shlex.split(here), check=True)

    known, elsewhere = pwd.getpwnam("daemon").pw_uid, 64_000
    database, monitors = tmp_path / "glance", tmp_path / ".fournines-disk"
    table = database / "images.ibd"
    database.mkdir()
    table.touch()
    monitors.touch()   # by root
    for path in (tmp_path, database, table):
        os.chown(path, elsewhere, elsewhere)
    start()
    assert {path.stat().st_uid for path in (tmp_path, database, table)} == {known}

    os.chown(table, elsewhere, elsewhere)
    start()
    assert table.stat().st_uid == elsewhere, "a failover between equal nodes walks over all files"

    os.chown(database, elsewhere, elsewhere)   # as an interrupted chown leaves it
    start()
    assert table.stat().st_uid == known


@pytest.mark.parametrize(("snapshot", "done", "may"), [
    (seen(data=health.Data(made=False, own=())), False, True),
    (seen(data=health.Data(made=True, own=())), True, True),
    (seen(data=health.Data(made=False, own=("glance",))), False, False),
    (seen(data=health.Data(made=False, own=()), disk="Inconsistent"), False, False),
    (seen(data=Absent("no answer")), None, None),
])
def test_a_data_directory_is_made_once_and_hides_no_database(site: Site, snapshot: Snapshot,
                                                             done: bool | None, may: bool | None) -> None:
    make = next(step for step in LAYER.contribute(site).steps if step.name == procedures.MAKE)
    assert make.unless is not None
    assert make.only_if is not None
    assert make.unless.evaluate(snapshot, "node1").truth is done
    assert make.only_if.evaluate(snapshot, "node1").truth is may


def test_a_database_with_older_files_is_restarted_before_it_is_needed(site: Site) -> None:
    steps = {step.name: step for step in LAYER.contribute(site).steps}
    assert procedures.RESTART in steps[procedures.ACCOUNTS].needs
    assert LAYER.exchange(site.cluster, site.timers).before_service_resources == (procedures.RESTART,)
    (asked,) = [probe.requests["node1"] for probe in LAYER.contribute(site).probes
                if probe.name == "database.configuration.mariadb"]
    assert isinstance(asked, Run)
    assert asked.argv[4:] == ("mariadb.service", server_file(Layout()), DROP_IN)


def test_accounts_are_made_where_it_runs(site: Site) -> None:
    accounts = next(step for step in LAYER.contribute(site).steps if step.name == procedures.ACCOUNTS)
    assert accounts.only_if is not None
    running = seen(data=health.Data(made=True, own=()), runs="node2")
    assert [accounts.only_if.evaluate(running, node).truth for node in NODES] == [False, True]


def test_a_refused_root_login_is_reported(site: Site) -> None:
    """Only where it runs: the other node has no server."""
    (known,) = [each for each in LAYER.contribute(site).invariants if "root can log in" in each.name]
    running = seen(data=health.Data(made=True, own=()), runs="node2")

    def answers_on(node: str) -> bool | None:
        there = Snapshot({node: {health.ACCOUNTS: Accounts()}}, {})
        return known.holds.evaluate(running.merged(there), "").truth

    assert (answers_on("node1"), answers_on("node2")) == (False, True)


@pytest.mark.parametrize(("spec", "why"), [
    (DatabaseSpec(pattern="active-passive", volume="nothing"), "there is no such volume"),
    (DatabaseSpec(pattern="active-passive", volume="rabbitmq"), "not MariaDB's data directory"),
])
def test_it_needs_its_volume_where_it_keeps_data(guide: Cluster, spec: DatabaseSpec, why: str) -> None:
    wrong = replace(guide, layers={**guide.layers, "database": spec})
    with pytest.raises(ClusterFileError) as refused:
        LAYER.exchange(wrong, derive(wrong))
    assert [why in finding.summary for finding in refused.value.findings] == [True]


def test_the_scripts_output_is_parsed() -> None:
    reply = {"rc": 0, "stdout": '{"made": true, "own": ["glance"]}', "stderr": ""}
    assert health.parse_data(reply) == health.Data(made=True, own=("glance",))  # type: ignore[arg-type]
    with pytest.raises(Unreadable):
        health.parse_data({"rc": 0, "stdout": "{}", "stderr": ""})


def test_a_directory_with_other_content_is_not_changed(tmp_path: Path) -> None:
    (tmp_path / "letters").mkdir()
    with pytest.raises(SystemExit, match="letters, which is not a MariaDB data directory"):
        mysql_data.make(tmp_path)
    assert (tmp_path / "letters").is_dir()


def test_an_existing_data_directory_is_not_changed(tmp_path: Path) -> None:
    (tmp_path / "mysql").mkdir()
    (tmp_path / "ibdata1").write_bytes(b"x")
    mysql_data.make(tmp_path)
    assert sorted(path.name for path in tmp_path.iterdir()) == ["ibdata1", "mysql"]


def test_databases_below_the_mount_are_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mysql_data, "SEEN", tmp_path / "seen")
    for name in ("mysql", "sys", "performance_schema", "glance"):
        (tmp_path / "data" / name).mkdir(parents=True)
    told = subprocess.run([sys.executable, mysql_data.__file__, "own", str(tmp_path / "data")],
                          capture_output=True, text=True, check=True)   # without a volume, and its settings
    assert json.loads(told.stdout) == ["glance"]
    device = tmp_path / "drbd0"
    assert mysql_data.facts(tmp_path / "data", device) == {"made": False, "own": ["glance"]}
    mysql_data.remember()
    assert mysql_data.facts(tmp_path / "elsewhere", device) == {"made": True, "own": []}


def moving(guide_site: Site) -> Site:
    """The HA Guide's cluster, with existing databases on node1."""
    layers = guide_site.cluster.layers
    spec = layers["database"]
    assert isinstance(spec, DatabaseSpec)
    moved = replace(spec, existing_data="node1")
    return replace(guide_site, cluster=replace(guide_site.cluster, layers={**layers, "database": moved}))


@pytest.mark.parametrize(("one", "other", "may"), [
    (("glance",), (), True), ((), (), False), (("glance",), ("nova",), False),
])
def test_existing_databases_are_moved_from_the_named_node(
        site: Site, one: tuple[str, ...], other: tuple[str, ...], may: bool) -> None:
    asked = moving(site)
    step = next(each for each in LAYER.contribute(asked).steps if each.name.startswith("database: move"))
    assert step.name in LAYER.exchange(asked.cluster, asked.timers).before_resources
    assert list(step.do) == ["node1"]
    assert step.only_if is not None
    told = Snapshot({node: {health.DATA: health.Data(made=False, own=own), DEVICES: {"mysql": SIDE}}
                     for node, own in (("node1", one), ("node2", other))}, {})
    assert step.only_if.evaluate(told, "node1").truth is may


def test_existing_data_must_name_a_controller(guide: Cluster) -> None:
    spec = DatabaseSpec(pattern="active-passive", existing_data="node7")
    wrong = replace(guide, layers={**guide.layers, "database": spec})
    with pytest.raises(ClusterFileError) as refused:
        LAYER.exchange(wrong, derive(wrong))
    assert "node7, which is not a controller" in refused.value.findings[0].summary
    with pytest.raises(ValueError, match="for the pattern active-passive"):
        DatabaseSpec(existing_data="node1")


@pytest.fixture
def before(tmp_path: Path) -> Path:
    """What a server leaves, as far as files go."""
    source = tmp_path / "mysql-of-before"
    for name in ("mysql", "glance"):
        (source / name).mkdir(parents=True)
    (source / "ibdata1").write_bytes(b"i" * 100)
    (source / "glance" / "images.ibd").write_bytes(b"g" * 100)
    return source


def test_what_is_moved_is_compared_and_done_once(before: Path, tmp_path: Path,
                                                 monkeypatch: pytest.MonkeyPatch) -> None:
    volume = tmp_path / "volume"
    (volume / "lost+found").mkdir(parents=True)
    mysql_data.move(before, volume)
    mysql_data.move(before, volume)   # as after a crash between two of its parts
    assert (volume / "glance" / "images.ibd").read_bytes() == b"g" * 100
    (volume / "ibdata1").write_bytes(b"i" * 99 + b"x")
    with pytest.raises(SystemExit, match="the first is ibdata1"):
        mysql_data.move(before, volume)
    mysql_data.set_aside(before)
    assert list(before.iterdir()) == []
    assert (tmp_path / "mysql-of-before.before-fournines" / "glance" / "images.ibd").exists()


def test_an_interrupted_copy_is_repeated(
        before: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    volume = tmp_path / "volume"
    volume.mkdir()

    def fails(*argv: str, timeout_s: float = 0.0) -> None:
        (volume / "ibdata1").write_bytes(b"i")
        raise SystemExit("no space left on device")

    with monkeypatch.context() as broken:
        broken.setattr(mysql_data, "run", fails)
        with pytest.raises(SystemExit):
            mysql_data.move(before, volume)
    assert not mysql_data.is_finished(volume)
    mysql_data.move(before, volume)
    assert (volume / "ibdata1").read_bytes() == b"i" * 100
    assert mysql_data.is_finished(volume)


def test_what_cannot_be_moved_is_refused_and_nothing_is_written(before: Path, tmp_path: Path,
                                                                monkeypatch: pytest.MonkeyPatch) -> None:
    volume = tmp_path / "volume"
    volume.mkdir()
    server = subprocess.Popen(["sleep", "60"], cwd=before)
    try:
        with pytest.raises(SystemExit, match=f"process {server.pid} works in"):
            mysql_data.move(before, volume)
    finally:
        server.kill()
        server.wait()
    (before / "nova").symlink_to("/srv/nova")
    with pytest.raises(SystemExit, match="nova is a link to /srv/nova"):
        mysql_data.move(before, volume)
    (before / "nova").unlink()
    full = shutil.disk_usage(volume)._replace(free=150)
    monkeypatch.setattr(shutil, "disk_usage", lambda path: full)
    with pytest.raises(SystemExit, match="has room for"):
        mysql_data.move(before, volume)
    assert list(volume.iterdir()) == []
    with pytest.raises(SystemExit, match="is not a MariaDB data directory"):
        mysql_data.move(volume, volume)


@pytest.mark.tool("mariadbd", "mariadb-server-core")
def test_a_server_finds_its_rows_where_they_were_moved(tool: str, tmp_path: Path) -> None:
    source, volume = tmp_path / "mysql", tmp_path / "volume"
    source.mkdir()
    volume.mkdir()

    def say(directory: Path, statements: str) -> None:
        subprocess.run([tool, "--no-defaults", f"--datadir={directory}", "--user=root", "--bootstrap",
                        "--innodb-buffer-pool-size=16M", "--innodb-buffer-pool-size-max=16M"],
                       input=statements, check=True, capture_output=True, text=True, timeout=120)

    say(source, "CREATE DATABASE mysql;\nCREATE DATABASE glance;\n"
                "CREATE TABLE glance.images (id INT PRIMARY KEY) ENGINE=InnoDB;\n"
                "INSERT INTO glance.images VALUES (1), (2);\n")
    mysql_data.move(source, volume)
    ids = "SELECT id FROM glance.images ORDER BY id"
    say(volume,
        f"INSERT INTO glance.images VALUES (3);\n{ids} INTO OUTFILE '{tmp_path}/rows';\n")  # noqa: S608
    assert (tmp_path / "rows").read_text().split() == ["1", "2", "3"]
