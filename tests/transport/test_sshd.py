"""Ordinary OpenSSH configurations against OpenSSH's sshd on the loopback. ``ssh`` itself is the control."""

from __future__ import annotations

import asyncio
import getpass
import os
import socket
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

import asyncssh
import pytest

from fournines.cluster.topology import Reach
from fournines.errors import Unreachable
from fournines.transport.hosts import SshTransport
from fournines.transport.openssh import SshFiles

pytestmark = pytest.mark.tool("sshd", "openssh-server")

USER = getpass.getuser()
BYTES = bytes(range(256))   # a terminal would change them
MALFORMED = b"ctl9\n@unknown ctl9 ssh-ed25519 AAAA\n|1|broken {key}\n\xff\xfe\n"
JUMP = "Host ctl1\nProxyJump "
WORKING = {
    "global known hosts only": "GlobalKnownHostsFile {home}/other_hosts",
    "known hosts in the global file": "UserKnownHostsFile none\nGlobalKnownHostsFile {home}/known_hosts",
    "missing identity": "IdentityFile {home}/missing",
    "missing identity, identities only": "IdentityFile {home}/missing\nIdentitiesOnly yes",
    "missing certificate": "CertificateFile {home}/missing-cert.pub",
    "tokens": "UserKnownHostsFile {home}/hosts-%h-%n-%p-%r",
    "environment variable": "UserKnownHostsFile ${{SSH_TEST_HOME}}/known_hosts",
    "malformed known hosts": "UserKnownHostsFile {home}/malformed",
    "forced terminal": "RequestTTY force",
    "jump URI": JUMP + "ssh://{user}@jump:{port}",
    "two jumps": JUMP + "{user}@jump:{port},ssh://second",
    "jump behind a jump": JUMP + "second\nHost second\nProxyJump jump",
    "jump with the other settings": "IdentityFile {home}/missing\nUserKnownHostsFile {home}/malformed\n"
                                    + JUMP + "jump",
}


@dataclass
class Sshd:
    home: Path
    port: int

    def files(self, config, identity="id"):
        path = self.home / "config"
        path.write_text(config.format(home=self.home, port=self.port, user=USER)
                        + f"\nHost *\nHostName 127.0.0.1\nPort {self.port}\nBatchMode yes\n"
                          f"IdentityAgent none\nIdentityFile {self.home}/{identity}\n")
        return SshFiles((path,), (self.home / "known_hosts",))

    async def ssh_logs_in(self):
        """ssh finds its default known hosts through passwd, so they are added as the last setting."""
        control, config = self.home / "control", (self.home / "config").read_text()
        control.write_text(f"{config}UserKnownHostsFile {self.home}/known_hosts\n")
        process = await asyncio.create_subprocess_exec("ssh", "-F", control, "ctl1", "true",
                                                       stdin=subprocess.DEVNULL)
        return await process.wait() == 0


def wait_for(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


@pytest.fixture
def sshd(tool, tmp_path, monkeypatch):
    monkeypatch.setenv("SSH_TEST_HOME", str(tmp_path))
    monkeypatch.setenv("HOME", str(tmp_path))
    for name in ("host", "id"):
        key = asyncssh.generate_private_key("ssh-ed25519")
        key.write_private_key(tmp_path / name)
        key.write_public_key(tmp_path / f"{name}.pub")
        (tmp_path / name).chmod(0o600)
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    public = (tmp_path / "host.pub").read_bytes()
    entry = f"[127.0.0.1]:{port} ".encode() + public
    for name, content in {"known_hosts": entry, f"hosts-127.0.0.1-ctl1-{port}-{USER}": entry,
                          "other_hosts": b"",
                          "malformed": MALFORMED.replace(b"{key}", public) + entry}.items():
        (tmp_path / name).write_bytes(content)
    (tmp_path / "sshd_config").write_text(
        f"ListenAddress 127.0.0.1:{port}\nHostKey {tmp_path}/host\nAuthorizedKeysFile {tmp_path}/id.pub\n"
        f"PidFile {tmp_path}/pid\nStrictModes no\nAuthenticationMethods publickey\n"
        f"PermitOpen 127.0.0.1:{port}\n")
    if os.geteuid() == 0:
        Path("/run/sshd").mkdir(exist_ok=True)
    with subprocess.Popen([tool, "-D", "-e", "-f", tmp_path / "sshd_config"]) as server:
        try:
            wait_for(lambda: (tmp_path / "pid").exists() or server.poll() is not None)
            yield Sshd(tmp_path, port)
        finally:
            server.terminate()


async def echoed(files):
    transport = SshTransport("ctl1", Reach("ctl1"), files, as_root=False)
    try:
        channel = await transport.open(("head", "-c", str(len(BYTES))))
        channel.writer.write(BYTES)
        async with asyncio.timeout(60):
            received = await channel.reader.readexactly(len(BYTES))
        await channel.close()
        return received
    finally:
        await transport.close()


@pytest.mark.parametrize("config", WORKING.values(), ids=WORKING)
async def test_what_ssh_accepts_works(sshd, config):
    files = sshd.files(config)
    assert await sshd.ssh_logs_in()
    assert await echoed(files) == BYTES


@pytest.mark.parametrize("only", ["yes", "no"])
@pytest.mark.parametrize("identity", ["id", "id.pub"])
async def test_a_key_whose_private_half_is_only_in_the_agent(sshd, identity, only):
    agent = await asyncio.create_subprocess_exec("ssh-agent", "-D", "-a", sshd.home / "agent",
                                                 stdout=subprocess.PIPE)
    try:
        await agent.stdout.readline()
        async with asyncssh.connect_agent(str(sshd.home / "agent")) as client:
            await client.add_keys([str(sshd.home / "id")])
        (sshd.home / "id").unlink()
        files = sshd.files(f"IdentityAgent {{home}}/agent\nIdentitiesOnly {only}", identity)
        assert await sshd.ssh_logs_in()
        assert await echoed(files) == BYTES
    finally:
        agent.terminate()
        await agent.communicate()


@pytest.mark.parametrize(("config", "message"), [
    ("UserKnownHostsFile {home}/other-%h", "is not known"),
    ("UserKnownHostsFile {home}/%z", "unknown token"),
    (JUMP + "ssh://jump\nHost jump\nUserKnownHostsFile {home}/other_hosts", "is not known"),
    (JUMP + "ssh://jump:port", "is not .USER@.HOST"),
])
async def test_what_ssh_refuses_is_refused(sshd, config, message):
    files = sshd.files(config)
    assert not await sshd.ssh_logs_in()
    with pytest.raises(Unreachable, match=message):
        await echoed(files)


async def test_a_loop_of_jump_hosts_is_refused(sshd):
    with pytest.raises(Unreachable, match="ProxyJump loops through jump"):
        await echoed(sshd.files("ProxyJump jump"))
