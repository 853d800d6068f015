"""Copies of scheduled backups, with the rendered files, and OpenSSH's client and server on the loopback."""

from __future__ import annotations

import getpass
import hashlib
import json
import os
import shutil
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from cli.test_apply import run
from fournines.blueprint.snapshot import Snapshot
from fournines.layers.backup import copies, schedule
from fournines.on_node.backup import scheduled_backup
from fournines.on_node.backup.archive_directory import Failed
from fournines.operations.backup.streams import Streams
from fournines.operations.context import Opened, load
from fournines.transport.transport import CommandTransport
from tls_cluster import EXAMPLES

NOW_S = 1_800_000_000
HOLDERS = ("cmp1", "cmp2")
CMP2 = "  - {name: cmp2,"


def name_of(second: int, node: str = "ctl1") -> str:
    return f"cloud-20270115T0800{second:02}Z-{node}.tar.age"


def cloud(folder: Path, settings: str = "{keep: 2}", before_cmp2: str = "") -> Opened:
    text = (EXAMPLES / "cloud.yaml").read_text().replace("layers:\n", f"layers:\n  backup: {settings}\n")
    (folder / "cluster.yaml").write_text(text.replace(CMP2, before_cmp2 + CMP2))
    return load(folder / "cluster.yaml")


@dataclass
class Nodes:
    """Each node's files, below a directory of its own."""

    root: Path
    port: int
    servers: dict[str, subprocess.Popen] = field(default_factory=dict)

    def at(self, node: str, path: str) -> Path:
        return Path(f"{self.root}/{node}{path}")

    def local(self, node: str, text: str) -> str:
        for path in (copies.FOLDER, "/var/backups", copies.SCRIPT, schedule.LAST_SUCCESS,
                     schedule.SIGNING_KEY):
            text = text.replace(path, str(self.at(node, path)))
        for old, new in (("192.168.52.", "127.0.0."), (f":{copies.PORT}\n", f":{self.port}\n"),
                         (f"Port {copies.PORT}", f"Port {self.port}"),
                         (f" {copies.USER}\n", f" {getpass.getuser()}\n")):
            text = text.replace(old, new)
        return text

    def settings(self, node: str) -> dict:
        made = json.loads(self.at(node, schedule.SETTINGS).read_text())
        return {**made, "datasets": [{**each, "ready": ["true"], "dump": ["echo", each["name"]]}
                                     for each in made["datasets"]]}

    def back_up(self, second: int, node: str = "ctl1") -> None:
        scheduled_backup.back_up(self.settings(node), NOW_S + second)

    def held(self, node: str, directory: str = copies.DIRECTORY) -> list[str]:
        return sorted(os.listdir(self.at(node, directory)))

    def stop(self, node: str) -> None:
        self.servers[node].terminate()
        self.servers[node].wait()


@pytest.fixture
def nodes(tmp_path: Path, tool: str) -> Iterator[Nodes]:
    if not shutil.which("age"):
        pytest.skip("needs age, from the Debian package age")
    opened = cloud(tmp_path)
    with socket.create_server(("127.0.0.21", 0)) as free:
        nodes = Nodes(tmp_path, free.getsockname()[1])
    for node, files in opened.blueprint(opened.store()).files.items():
        for item in (each for each in files if "backup" in each.path):
            nodes.at(node, item.path).parent.mkdir(parents=True, exist_ok=True)
            nodes.at(node, item.path).write_text(nodes.local(node, item.content.decode()))
            nodes.at(node, item.path).chmod(item.mode)
        nodes.at(node, schedule.LAST_SUCCESS).parent.mkdir(parents=True)
    if os.geteuid() == 0:
        Path("/run/sshd").mkdir(exist_ok=True)
    with ExitStack() as stack:
        for node in HOLDERS:
            nodes.at(node, copies.DIRECTORY).mkdir(parents=True)
            log = tmp_path / f"{node}.log"
            nodes.servers[node] = subprocess.Popen((
                tool, "-D", "-E", log, "-f", nodes.at(node, f"{copies.FOLDER}/sshd_config"),
                "-oStrictModes=no", *(("-oUsePAM=no",) if os.geteuid() else ())))
            stack.callback(nodes.stop, node)
            deadline = time.monotonic() + 60
            while not log.exists() or "listening" not in log.read_text():
                assert nodes.servers[node].poll() is None, log.read_text()
                assert time.monotonic() < deadline
                time.sleep(0.02)
        yield nodes


with_sshd = pytest.mark.tool("sshd", "openssh-server")


@pytest.mark.parametrize(("settings", "expected"), [
    ("{}", ["cmp1", "cmp2"]), ("{copy_to: [cmp3]}", ["cmp3"]), ("{copy: [cp, '{}', /mnt]}", []),
    ("{copy: [cp, '{}', /mnt], copy_to: [cmp2]}", ["cmp2"])])
def test_two_nodes_in_different_racks_hold_copies_unless_the_file_says_where(tmp_path, settings, expected):
    cmp3 = "  - {name: cmp3, roles: [compute], rack: r1, management: 192.168.52.23, tunnel: 10.0.53.23}\n"
    opened = cloud(tmp_path, settings, cmp3)
    assert [node.name for node in copies.holders(opened.cluster)] == expected
    rule = "tcp dport 8023 ip saddr { 192.168.52.11, 192.168.52.12/31, 192.168.52.101 } accept"
    assert [node for node, files in opened.blueprint_with_placeholders().files.items()
            if any(rule.encode() in item.content for item in files)] == expected
    retired = {step.name: tuple(step.do) for step in schedule.leftovers(opened.cluster).steps}
    assert set(retired.pop(f"backup: stop and disable {copies.UNIT}")) == {*HOLDERS, "cmp3"} - {*expected}
    assert not retired


def test_a_holder_has_no_key_but_its_own_host_key(tmp_path):
    opened = cloud(tmp_path)
    secrets = {node: {item.path: item.content for item in files if item.secret and "backup" in item.path}
               for node, files in opened.blueprint(opened.store()).files.items()}
    assert [list(secrets[node]) for node in HOLDERS] == [[f"{copies.FOLDER}/host_key"]] * 2
    keys = [key for files in secrets.values() for path, key in files.items() if copies.FOLDER in path]
    assert len(set(keys)) == 5


@with_sshd
def test_each_holder_keeps_the_newest_archives_of_each_controller(nodes):
    nodes.back_up(0, "ctl2")
    for second in (1, 2, 3):
        nodes.back_up(second)
    for holder in HOLDERS:
        assert nodes.held(holder) == [name_of(0, "ctl2"), name_of(2), name_of(3)]
        assert (nodes.at(holder, f"{copies.DIRECTORY}/{name_of(3)}").read_bytes()
                == nodes.at("ctl1", f"/var/backups/fournines/{name_of(3)}").read_bytes())


@with_sshd
def test_one_holder_is_enough_and_the_newest_archive_that_left_outlasts_failed_copies(nodes):
    nodes.stop("cmp1")
    nodes.back_up(0)
    nodes.stop("cmp2")
    for second in (1, 2, 3):
        with pytest.raises(Failed, match="no node has stored it"):
            nodes.back_up(second)
    assert nodes.held("ctl1", "/var/backups/fournines") == [name_of(0), name_of(2), name_of(3)]
    assert nodes.at("ctl1", schedule.LAST_SUCCESS).read_text() == f"{NOW_S} {name_of(0)}\n"


@with_sshd
def test_a_holder_refuses_all_but_a_whole_new_archive_of_that_controller(nodes):
    nodes.back_up(0)
    nodes.back_up(1)
    digest = hashlib.sha256(b"data").hexdigest()
    for command, said in (("ls", "only stores archives of ctl1"),
                          (f"{name_of(2, 'ctl2')} 4 {digest}", "only stores archives of ctl1"),
                          (f"../{name_of(2)} 4 {digest}", "only stores archives of ctl1"),
                          (f"{name_of(1)} 4 {digest}", "exists"),
                          (f"{name_of(2)} 5 {'0' * 64}", "incomplete or damaged"),
                          (f"{name_of(2)} {10 ** 17} {digest}", "MiB free")):
        done = subprocess.run((*nodes.settings("ctl1")["holders"]["cmp1"], command), input="data", text=True,
                              capture_output=True, check=False)
        assert (done.returncode, said in done.stderr) == (1, True), done.stderr
    assert nodes.held("cmp1") == [name_of(0), name_of(1)]


@with_sshd
def test_verify_names_a_holder_without_a_recent_copy(nodes, tmp_path):
    blueprint = load(tmp_path / "cluster.yaml").blueprint_with_placeholders()
    [invariant] = (each for each in blueprint.invariants if "stores backups" in each.name)
    [probe] = (each for each in blueprint.probes if each.name == copies.AGE)

    def holds() -> bool | None:
        printed = {node: subprocess.check_output([nodes.local(node, word) for word in each.argv], text=True)
                   for node, each in probe.requests.items()}
        values = {node: {probe.name: probe.parse({"stdout": text})} for node, text in printed.items()}
        return invariant.holds.evaluate(Snapshot(values, {}), "").truth

    assert holds() is False
    nodes.back_up(0)
    assert holds() is True
    os.utime(nodes.at("cmp2", f"{copies.DIRECTORY}/{name_of(0)}"), (0, time.time() - 37 * 3600))
    assert holds() is False


@pytest.fixture
def fetch(nodes: Nodes, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys):
    """Runs fetch-backup, with local processes in place of logins."""
    def transports(*_: object, **__: object) -> dict[str, CommandTransport]:
        return {node: CommandTransport(node) for node in HOLDERS}

    real = Streams.run

    async def on_node(self, node, what, argv, **options):
        return await real(self, node, what, [nodes.local(node, word) for word in argv], **options)

    def fetch(*arguments: object) -> tuple[int, str, str]:
        capsys.readouterr()
        return run("fetch-backup", "--output", tmp_path / "out", *arguments), *capsys.readouterr()

    (tmp_path / "out").mkdir()
    monkeypatch.setattr(Streams, "run", on_node)
    for name in ("ssh.OverSsh.transports", "choice.transports_of_hosts"):
        monkeypatch.setattr(f"fournines.operations.location.{name}", transports)
    return fetch


@with_sshd
def test_the_newest_copy_is_fetched_with_or_without_the_cluster_file(nodes, fetch, tmp_path):
    assert "no intact backup" in fetch(tmp_path / "cluster.yaml")[2]
    nodes.back_up(0, "ctl3")
    nodes.stop("cmp1")
    nodes.back_up(1, "ctl2")
    newest = tmp_path / "out" / name_of(1, "ctl2")
    assert fetch(tmp_path / "cluster.yaml")[:2] == (0, f"{newest}\n")
    newest.unlink()
    (tmp_path / "cluster.yaml").unlink()
    shutil.rmtree(tmp_path / ".fournines")
    for _ in range(2):
        assert fetch("--from", "cmp1", "--from", "cmp2")[:2] == (0, f"{newest}\n")
    assert os.listdir(newest.parent) == [newest.name]
    assert run("restore", newest, "--check") == 0


@with_sshd
def test_a_damaged_or_renamed_copy_is_passed_over(nodes, fetch, tmp_path):
    nodes.back_up(0)
    nodes.back_up(1)
    held = nodes.at("cmp1", copies.DIRECTORY)
    (held / name_of(0)).rename(held / name_of(9))
    os.truncate(held / name_of(1), 3000)
    code, out, err = fetch(tmp_path / "cluster.yaml")
    assert (code, out) == (0, f"{tmp_path / 'out' / name_of(1)}\n")
    assert all(words in " ".join(err.split()) for words in ("it was renamed", "is damaged", "of cmp2"))
    assert os.listdir(tmp_path / "out") == [name_of(1)]
