"""Real hosts over SSH: asyncssh with the operator's OpenSSH configuration, one connection per node.

Host keys are always checked: a configuration that turns the check off is refused, not obeyed.
"""

from __future__ import annotations

import asyncio
import contextlib
import re
import shlex
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

import asyncssh

from fournines.cluster.topology import Cluster, Node, Reach
from fournines.errors import Refused, Unreachable
from fournines.transport.channel import Channel, Reader, Writer, keep_last_words
from fournines.transport.openssh import HostLines, SshFiles, identities, jump_hosts

DEFAULT_PORT = 22
CONNECT_TIMEOUT_S = 10.0
LOGIN_TIMEOUT_S = 20.0
KEEPALIVE_S = 5.0
KEEPALIVE_COUNT = 3     # a silent node is given up after 15 to 20 s
MAX_JUMPS = 8
CLOSE_GRACE_S = 2.0
ENDING_GRACE_S = 1.0
_PLAIN_NAME = re.compile(r"[A-Za-z0-9_.:%\[\]][A-Za-z0-9_.:%\[\]-]*")


def reach_of(node: Node, files: SshFiles, configured: HostLines | None = None) -> Reach:
    """How to log in to a node. Raises ``Refused`` for a name that a proxy command could take for an option.

    Without ``reach: host:``, the host is the node's name if the OpenSSH configuration has an entry for it,
    else its management address.
    """
    configured = configured or HostLines(files.configs)
    host = node.reach.host or next((name for name in node.names if name in configured), str(node.management))
    for what, value in (("host", host), ("user", node.reach.user or "root")):
        if not _PLAIN_NAME.fullmatch(value):
            raise Refused(f"{node.name}: {value!r} is not the name of a {what}",
                          hint=f"in reach: {what}: write a plain name: no blanks, no leading '-'")
    return Reach(host, node.reach.user, node.reach.port)


def transports(cluster: Cluster, files: SshFiles | None = None) -> dict[str, SshTransport]:
    """A transport for each node, including arbitrators. Nothing is connected yet."""
    files = files or SshFiles.of_operator()
    configured = HostLines(files.configs)
    return {node.name: SshTransport(node.name, reach_of(node, files, configured), files)
            for node in cluster.nodes}


@contextlib.contextmanager
def _as_broken_pipe() -> Iterator[None]:
    """Report a lost SSH connection as a broken pipe."""
    try:
        yield
    except asyncssh.Error as problem:
        raise ConnectionError(problem.reason) from None


class _Reading:
    """See ``channel.Reader``."""

    def __init__(self, reader: asyncssh.SSHReader[bytes]) -> None:
        self._reader = reader

    async def read(self, n: int = -1) -> bytes:
        with _as_broken_pipe():
            return await self._reader.read(n)

    async def readexactly(self, n: int) -> bytes:
        with _as_broken_pipe():
            return await self._reader.readexactly(n)


class _Writing:
    """See ``channel.Writer``."""

    def __init__(self, writer: asyncssh.SSHWriter[bytes]) -> None:
        self._writer = writer

    def write(self, data: bytes) -> None:
        self._writer.write(data)

    async def drain(self) -> None:
        with _as_broken_pipe():
            await self._writer.drain()


class SshChannel:
    """A process behind an SSH session; see ``channel.Channel``."""

    def __init__(self, process: asyncssh.SSHClientProcess[bytes]) -> None:
        self._process = process
        self.reader: Reader = _Reading(process.stdout)
        self.writer: Writer = _Writing(process.stdin)
        self._stderr = bytearray()
        self._reading = asyncio.create_task(keep_last_words(_Reading(process.stderr), self._stderr))

    async def ending(self) -> str:
        """See ``channel.Channel``."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(ENDING_GRACE_S):
                await self._process.wait_closed()
                await asyncio.shield(self._reading)
        code = self._process.exit_status
        said = self._stderr.decode("utf-8", "replace").strip()
        return ": ".join(part for part in ("" if code is None else f"exit status {code}", said) if part)

    async def close(self) -> None:
        """See ``channel.Channel``."""
        with contextlib.suppress(OSError):
            self._process.stdin.write_eof()
        try:
            async with asyncio.timeout(CLOSE_GRACE_S):
                await self._process.wait_closed()
        except TimeoutError:
            self._process.close()
        finally:
            self._reading.cancel()
            await asyncio.gather(self._reading, return_exceptions=True)


@dataclass(slots=True)
class SshTransport:
    """Opens channels on one SSH connection, which is made on demand and again after it is lost."""

    name: str
    reach: Reach
    files: SshFiles
    as_root: bool = True
    """Run commands through ``sudo -n``, unless the login user is root."""
    _connection: asyncssh.SSHClientConnection | None = None
    _jumps: list[asyncssh.SSHClientConnection] = field(default_factory=list)
    _connecting: asyncio.Lock = field(default_factory=asyncio.Lock)

    async def open(self, argv: Sequence[str]) -> Channel:
        """See ``channel.Transport``."""
        connection = await self._connected()
        user = str(connection.get_extra_info("username"))
        command = list(argv) if user == "root" or not self.as_root else ["sudo", "-n", "--", *argv]
        try:
            process = await connection.create_process(shlex.join(command), encoding=None, request_pty=False)
        except (asyncssh.Error, OSError) as problem:
            await self.close()
            raise Unreachable(self.name, f"SSH: no session: {problem}",
                              hint="sshd on the node limits sessions: see MaxSessions") from None
        return SshChannel(process)

    async def close(self) -> None:
        """See ``channel.Transport``."""
        connections, self._connection, self._jumps = (self._connection, *reversed(self._jumps)), None, []
        for connection in filter(None, connections):
            connection.close()
            try:
                async with asyncio.timeout(CLOSE_GRACE_S):
                    await connection.wait_closed()
            except TimeoutError:   # a dead peer does not acknowledge
                connection.abort()
                await connection.wait_closed()

    async def _connected(self) -> asyncssh.SSHClientConnection:
        async with self._connecting:
            if self._connection is None or self._connection.is_closed():
                await self.close()
                try:
                    self._connection = await self._connect(self._jumps)
                except Unreachable:
                    await self.close()
                    raise
            return self._connection

    async def _connect(self, jumps: list[asyncssh.SSHClientConnection],
                       depth: int = 0) -> asyncssh.SSHClientConnection:
        """Connect through the last of ``jumps``. Without any, first add those of the host's ProxyJump.

        asyncssh could open them itself, but would read their keys and known hosts unlike ``ssh``.
        """
        recorder = _HostKeyRecorder()
        try:
            options = self.files.read(self.reach)
            recorder.known = self.files.known_hosts(self.name, options)
            hops = [] if jumps else jump_hosts(options)
            if depth > MAX_JUMPS:
                raise ValueError(f"ProxyJump loops through {self.reach.host}")
        except (ValueError, asyncssh.Error, OSError) as problem:
            raise self._unusable(problem) from None
        for hop in hops:
            jumps.append(await SshTransport(self.name, hop, self.files)._connect(jumps, depth + 1))
        try:
            return await asyncssh.connect(
                self.reach.host, self.reach.port or (), username=self.reach.user or (),
                config=list(self.files.configs), tunnel=jumps[-1] if jumps else (),
                known_hosts=recorder.known, client_factory=lambda: recorder,
                connect_timeout=CONNECT_TIMEOUT_S, login_timeout=LOGIN_TIMEOUT_S, agent_forwarding=False,
                keepalive_interval=KEEPALIVE_S, keepalive_count_max=KEEPALIVE_COUNT, **identities(options))
        except ValueError as problem:   # such as a key file that has no key
            raise self._unusable(problem) from None
        except asyncssh.HostKeyNotVerifiable as problem:
            raise self._untrusted_key(recorder, problem) from None
        except asyncssh.PermissionDenied as problem:
            login = f"{options.username}@{options.host}"
            raise Unreachable(self.name, f"SSH: {login} may not log in: {problem.reason}", hint=(
                "load the key into ssh-agent, or name it as IdentityFile in ~/.ssh/config; "
                "for another user write reach: user:")) from None
        except (asyncssh.Error, OSError) as problem:
            raise self._connection_failed(options, problem) from None

    def _unusable(self, problem: Exception) -> Unreachable:
        return Unreachable(self.name, f"the OpenSSH configuration cannot be used: {problem}",
                           hint=f"correct it; 'ssh -G {self._ssh_args()}' shows the result")

    def _connection_failed(self, options: asyncssh.SSHClientConnectionOptions,
                           problem: Exception) -> Unreachable:
        if isinstance(problem, asyncssh.KeyExchangeFailed):
            reason = f"{problem.reason}; if its host keys were replaced: ssh-keygen -R {options.host}"
        elif isinstance(problem, TimeoutError):
            reason = f"no answer within {CONNECT_TIMEOUT_S:g} s"
        else:
            reason = getattr(problem, "reason", "") or getattr(problem, "strerror", "") or str(problem)
        return Unreachable(self.name, f"SSH to {options.host}:{options.port}: {reason}",
                           hint=f"try 'ssh {self._ssh_args()}' for details")

    def _untrusted_key(self, recorder: _HostKeyRecorder,
                       problem: asyncssh.HostKeyNotVerifiable) -> Unreachable:
        if recorder.shown is None:   # a certificate, or a revoked key
            return Unreachable(self.name, f"SSH: {problem.reason}",
                               hint=f"log in once with 'ssh {self._ssh_args()}' and compare what it shows")
        entry, shown = recorder.entry, f"it shows {recorder.shown.get_fingerprint()}"
        if recorder.expected:
            was = ", ".join(key.get_fingerprint() for key in recorder.expected)
            changed = f"SSH: the host key of {entry} has changed: {shown}, known is {was}"
            return Unreachable(self.name, changed, hint=(
                "this may be a man-in-the-middle attack. If the host was reinstalled, remove the key with "
                f"'ssh-keygen -R {shlex.quote(entry)}' and log in once with 'ssh {self._ssh_args()}'"))
        return Unreachable(self.name, f"SSH: the host key of {entry} is not known: {shown}", hint=(
            f"compare that with the machine itself, then accept it with 'ssh {self._ssh_args()}'"))

    def _ssh_args(self) -> str:
        """The arguments of the equivalent ``ssh`` command."""
        port = f"-p {self.reach.port} " if self.reach.port else ""
        user = f"{self.reach.user}@" if self.reach.user else ""
        return f"{port}{user}{self.reach.host}"


class _HostKeyRecorder(asyncssh.SSHClient):
    """Records an untrusted host key for the error message. It never accepts one."""

    def __init__(self) -> None:
        self.known = asyncssh.SSHKnownHosts()
        self.shown: asyncssh.SSHKey | None = None
        self.expected: Sequence[asyncssh.SSHKey] = ()
        self.entry = ""

    def validate_host_public_key(self, host: str, addr: str, port: int, key: asyncssh.SSHKey) -> bool:
        self.shown = key
        self.expected = self.known.match(host, addr, None if port == DEFAULT_PORT else port)[0]
        self.entry = host if port == DEFAULT_PORT else f"[{host}]:{port}"
        return False
