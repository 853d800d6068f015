"""Client paths inside an instance, over SSH to its floating IP: an open connection, and volume writes."""

from __future__ import annotations

import asyncio
import contextlib
import shlex
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial

import asyncssh

from fournines.drills.clients.line_service import RETRY_S, LineService, Pipe
from fournines.drills.clients.workloads.workload import REPLY_TIMEOUT_S, Emit, Reply
from fournines.drills.model.operation import Outcome
from fournines.drills.model.tenant import TenantSettings

LOGIN_S = 30.0        # an emulated guest on a busy host
RESTARTED_S = 15.0    # TCP would notice a restarted instance only at its next retransmission
READ_BACK_S = 120.0
MARKER = "fournines-drill"
READY = b"ready\n"

_ECHO = "echo ready; while read -r value; do echo \"$value ok\"; done"
# Direct I/O, so that the guest's page cache cannot hide a lost write. The last line proves a complete read.
_READ = ('{ dd if="$1" bs=65536 count="$3" iflag=direct && echo && echo end; } 2>/dev/null '
         "| tr -d '\\000'")
# Refuses a device with other data. File systems, partition tables and LVM all begin in this area.
_WRITE = f"""export LC_ALL=C
[ -e "$1" ] || {{ echo "there is no device $1"; exit 1; }}
case "$({_READ} | grep -av '^{MARKER} [^ ]* [^ ]*$' | tr -d '\\n' | head -c 4)" in
    end) echo ready ;;
    "") echo "cannot read $1"; exit 1 ;;
    *) echo "$1 is not blank, so the drill will not write to it"; exit 1 ;;
esac
while read -r value sector; do
    echo "{MARKER} $2 $value" | dd of="$1" bs=512 seek="$sector" conv=sync,notrunc,fsync 2>/dev/null &&
        echo "$value ok" || echo "$value I/O error"
done"""


@asynccontextmanager
async def ssh(tenant: TenantSettings, command: str) -> AsyncIterator[asyncssh.SSHClientProcess[bytes]]:
    """Raises OSError. The host key is not checked: the instance is new, and no secret is sent to it."""
    try:
        connection = await asyncssh.connect(
            tenant.address, tenant.ssh_port, username=tenant.user, known_hosts=None, config=None,
            client_keys=[asyncssh.import_private_key(tenant.private_key)], agent_path=None,
            preferred_auth="publickey", connect_timeout=LOGIN_S)
        try:
            async with asyncio.timeout(LOGIN_S):
                process = await connection.create_process(command, encoding=None)
            yield process
        finally:
            connection.abort()
    except asyncssh.Error as problem:
        raise OSError(f"ssh {tenant.user}@{tenant.address}: {problem.reason}") from None


@asynccontextmanager
async def serving(tenant: TenantSettings, command: str) -> AsyncIterator[Pipe]:
    """Once the command has printed ``READY``. Raises OSError."""
    async with ssh(tenant, command) as process:
        async with asyncio.timeout(LOGIN_S):
            if (first := await process.stdout.readline()) != READY:
                reason = first or await process.stderr.read()
                raise OSError(reason.decode(errors="replace").strip() or "the command printed nothing")
        yield process.stdin.write, aiter(process.stdout)


def as_root(script: str, *arguments: str) -> str:
    """The command line that runs a shell script as root."""
    command = shlex.join(("sh", "-c", script, "sh", *arguments))
    return f'[ "$(id -u)" = 0 ] || set -- sudo -n; exec "$@" {command}'


class ConnectionWorkload:
    """Sends a line over one SSH connection, and reconnects only if that ends. See ``workload.Workload``."""

    op = "echo"

    def __init__(self, tenant: TenantSettings, path: str, period_s: float) -> None:
        self.path, self.period_s = path, period_s
        self._lines = LineService(partial(serving, tenant, _ECHO), REPLY_TIMEOUT_S)

    async def start(self) -> None:
        await self._lines.start()

    async def attempt(self, value: str) -> Reply:
        return await self._lines.request(value)

    async def finish(self) -> None:
        await self._lines.close()


class VolumeWorkload:
    """Writes each value to its own sector, acknowledged after fsync in the guest, and reads all back at the
    end. See ``workload.Workload``."""

    op = "write"

    def __init__(self, tenant: TenantSettings, run: str, emit: Emit, path: str, period_s: float) -> None:
        self.path, self.period_s = path, period_s
        self._tenant, self._run, self._emit = tenant, run, emit
        self._arguments = (tenant.device, run, str(tenant.sectors // 128))   # the last is in blocks of 64 KiB
        self._lines = LineService(partial(serving, tenant, as_root(_WRITE, *self._arguments)),
                                  REPLY_TIMEOUT_S, RESTARTED_S if tenant.restarts else 0.0)
        self._sector = 0

    async def start(self) -> None:
        await self._lines.start()

    async def attempt(self, value: str) -> Reply:
        self._sector += 1
        if self._sector >= self._tenant.sectors:
            return Reply(Outcome.FAIL, None, "the drill's area of the volume is full")
        return await self._lines.request(value, str(self._sector))

    async def finish(self) -> None:
        """Record this run's values that are on the volume, and whether it could be read."""
        await self._lines.close()
        lines = None
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(READ_BACK_S):
                lines = await self._read()
        prefix = f"{MARKER} {self._run} "
        for line in lines or ():
            if line.startswith(prefix):
                self._emit({"event": "received", "path": self.path, "value": line.removeprefix(prefix)})
        self._emit({"event": "drained", "path": self.path, "empty": lines is not None})

    async def _read(self) -> list[str]:
        """Retries until one read is complete."""
        while True:
            with contextlib.suppress(OSError):
                async with ssh(self._tenant, as_root(_READ, *self._arguments)) as process:
                    lines = (await process.stdout.read()).decode(errors="replace").splitlines()
                    if lines[-1:] == ["end"]:
                        return lines
            await asyncio.sleep(RETRY_S)
