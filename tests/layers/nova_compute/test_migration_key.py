"""The migration key, with the rendered files, and OpenSSH's client and server on the loopback."""

from __future__ import annotations

import getpass
import os
import socket
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import serialization as formats

from fournines.layers.nova_compute import migration
from fournines.operations.context import load
from tls_cluster import cluster_file

SSHD, FOLDER = "/usr/sbin/sshd", "/etc/fournines/nova-ssh"
CLIENT = "/etc/ssh/ssh_config.d/fournines-nova.conf"
LIBVIRT = ("sh -c 'which virt-ssh-helper 1>/dev/null 2>&1; if test $? = 0; then     virt-ssh-helper "
           "'qemu:///system'; else    nc -U /run/libvirt/libvirt-sock; fi'")
pytestmark = pytest.mark.skipif(not Path(SSHD).exists(), reason="needs sshd")


@dataclass
class Target:
    root: Path

    @property
    def instances(self) -> Path:
        return self.root / "instances"

    def run(self, program: str, *words: object, stdin: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([program, "-F", f"{self.root}{CLIENT}", *map(str, words)], input=stdin,
                              capture_output=True, text=True, timeout=60, check=False)

    def ssh(self, *words: object) -> subprocess.CompletedProcess[str]:
        return self.run("ssh", "127.0.0.21", *words)

    def copies(self, source: object, destination: object) -> bool:
        return self.run("scp", "-C", "-r", source, destination).returncode == 0


@pytest.fixture(scope="module")
def target(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Target]:
    made = Target(root := tmp_path_factory.mktemp("compute"))
    file = cluster_file(root, None)
    file.write_text(f"{file.read_text()}config: {{nova: {{DEFAULT: {{state_path: {root}}}}}}}\n")
    with socket.create_server(("127.0.0.21", 0)) as free:
        port = free.getsockname()[1]
    changes = {FOLDER: f"{root}{FOLDER}", f'"{migration.COMMAND}': f'"{root}{migration.COMMAND}',
               "192.168.52.": "127.0.0.", str(migration.PORT) + "\n": f"{port}\n",
               " nova\nAuthorized": f" {getpass.getuser()}\nAuthorized", "Match user nova": "Host *",
               "/usr/bin/virt-ssh-helper": "/bin/echo"}
    for item in load(file).blueprint_with_placeholders().files["cmp1"]:
        if item.path.startswith((FOLDER, CLIENT, migration.COMMAND)):
            text, path = item.content.decode(), Path(f"{root}{item.path}")
            for old, new in changes.items():
                text = text.replace(old, new)
            if item.secret:   # Debian 12's OpenSSH reads an Ed25519 key only in its own format
                text = formats.load_pem_private_key(item.content, None).private_bytes(
                    formats.Encoding.PEM, formats.PrivateFormat.OpenSSH, formats.NoEncryption()).decode()
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
            path.chmod(item.mode)
    made.instances.mkdir()
    (made.instances / "link").symlink_to(root)
    (root / "private").write_text("private")
    if os.geteuid() == 0:
        Path("/run/sshd").mkdir(exist_ok=True)
    log = root / "log"
    with subprocess.Popen((SSHD, "-D", "-E", log, "-f", f"{root}{FOLDER}/sshd_config", "-oStrictModes=no",
                           "-oUsePAM=no")) as server:
        try:
            deadline = time.monotonic() + 60
            while not log.exists() or "listening" not in log.read_text():
                assert server.poll() is None, log.read_text()
                assert time.monotonic() < deadline
                time.sleep(0.02)
            yield made
        finally:
            server.terminate()


def test_a_resize_copies_disks_and_a_tpm_s_state(target: Target, tmp_path: Path) -> None:
    there, disk = target.instances / "instance", os.urandom(3 << 20)
    (tmp_path / "swtpm/tpm2").mkdir(parents=True)
    (tmp_path / "swtpm/tpm2/state").write_text("state")
    (tmp_path / "disk").write_bytes(disk)
    for command in (f"mkdir -p {there}", f"touch {there}/probe.tmp", f"rm {there}/probe.tmp"):
        assert target.ssh(command).returncode == 0
    assert target.copies(tmp_path / "disk", f"127.0.0.21:{there}/disk")
    assert target.copies(tmp_path / "swtpm", f"127.0.0.21:{there}")
    assert target.copies(f"127.0.0.21:{there}/disk", tmp_path / "fetched")
    assert (tmp_path / "fetched").read_bytes() == disk
    assert (there / "swtpm/tpm2/state").read_text() == "state"
    assert target.ssh("rm", "-rf", there).returncode == 0
    assert not there.exists()


def test_libvirt_gets_its_helper_and_nothing_else_of_its_script(target: Target) -> None:
    assert target.ssh(f"{LIBVIRT}; echo more").stdout == "qemu:///system\n"


@pytest.mark.parametrize("command", [
    "", "id", "sh -c id", "touch {root}/new", "touch {instances}/../new", "touch {instances}/link/new",
    "touch {instances}/a; id", "rm -rf {instances}", "rm -rf {root}/private {instances}/a", "touch new",
    "scp -t {instances}/a"])
def test_other_commands_are_refused(target: Target, command: str) -> None:
    done = target.ssh(*command.format(root=target.root, instances=target.instances).split())
    assert (done.returncode, done.stdout) == (1, "")
    assert "only for migrations" in done.stderr


def test_files_elsewhere_can_be_neither_read_nor_written(target: Target, tmp_path: Path) -> None:
    (tmp_path / "own").write_text("own")
    for path in (target.root / "private", target.instances / "link/private"):
        assert not target.copies(f"127.0.0.21:{path}", tmp_path / "fetched")
        assert not target.copies(tmp_path / "own", f"127.0.0.21:{path}")
    assert ((target.root / "private").read_text(), os.listdir(tmp_path)) == ("private", ["own"])
