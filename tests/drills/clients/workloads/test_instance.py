"""The paths inside an instance, against an SSH server on loopback with a file for a volume."""

from __future__ import annotations

import asyncio
import contextlib
import os
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import asyncssh
import pytest

from drills.servers import Relay
from fournines.drills.clients.workloads.instance import ConnectionWorkload, VolumeWorkload
from fournines.drills.clients.workloads.ping import PingWorkload
from fournines.drills.model.operation import Outcome
from fournines.drills.model.settings import CONNECTION, PING, VOLUME
from fournines.drills.model.tenant import TenantSettings

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="the commands would need sudo")


async def shell(process: asyncssh.SSHServerProcess) -> None:
    pipe = asyncio.subprocess.PIPE
    child = await asyncio.create_subprocess_shell(process.command, stdin=pipe, stdout=pipe)

    async def feed() -> None:
        with contextlib.suppress(asyncssh.Error, OSError):
            async for line in process.stdin:
                child.stdin.write(line)
        child.stdin.close()

    feeding = asyncio.create_task(feed())
    async for line in child.stdout:
        process.stdout.write(line)
    process.exit(await child.wait())
    await feeding


@pytest.fixture
async def tenant(tmp_path: Path) -> AsyncIterator[TenantSettings]:
    key, device = asyncssh.generate_private_key("ssh-ed25519"), tmp_path / "vdb"
    device.write_bytes(bytes(8 << 20))
    allowed = asyncssh.import_authorized_keys(key.export_public_key().decode())
    handlers = []

    def handle(process: asyncssh.SSHServerProcess) -> None:
        handlers.append(asyncio.create_task(shell(process)))

    async with asyncssh.listen("127.0.0.1", 0, server_host_keys=[key], authorized_client_keys=allowed,
                               process_factory=handle, encoding=None) as server:
        yield TenantSettings(address="127.0.0.1", ssh_port=server.get_port(), user="guest",
                             private_key=key.export_private_key().decode(), device=str(device))
    await asyncio.gather(*handlers)


async def started(workload) -> str:
    """Empty once it has connected, else its first error."""
    async with asyncio.timeout(60):
        while True:
            try:
                await workload.start()
            except OSError as problem:
                if str(problem) != "not connected yet":
                    return str(problem)
            else:
                return ""
            await asyncio.sleep(0.05)


async def written(tenant: TenantSettings, run: str, values: list[str], damage=lambda: None) -> list[str]:
    events = []
    workload = VolumeWorkload(tenant, run, events.append, VOLUME, 1.0)
    assert await started(workload) == ""
    replies = await asyncio.gather(*map(workload.attempt, values))
    assert {reply.outcome for reply in replies} == {Outcome.OK}
    damage()
    await workload.finish()
    assert events.pop() == {"event": "drained", "path": VOLUME, "empty": True}
    return [event["value"] for event in events]


async def test_each_run_reads_back_its_own_writes(tenant: TenantSettings) -> None:
    assert await written(tenant, "run_a", ["1-0", "1-1", "1-2"]) == ["1-0", "1-1", "1-2"]
    assert await written(tenant, "run_b", ["2-0"]) == ["2-0"]


async def test_a_lost_sector_is_not_read_back(tenant: TenantSettings) -> None:
    def lose_the_second() -> None:
        with open(tenant.device, "r+b") as device:
            device.seek(2 * 512)
            device.write(bytes(512))

    assert await written(tenant, "run_a", ["1-0", "1-1", "1-2"], lose_the_second) == ["1-0", "1-2"]


@pytest.mark.parametrize("offset", [0, 510, 1080, 1 << 20])
async def test_a_device_with_other_data_is_not_written_to(tenant: TenantSettings, offset: int) -> None:
    await written(tenant, "run_a", ["1-0"])
    device = Path(tenant.device)
    before = bytearray(await asyncio.to_thread(device.read_bytes))
    before[offset:offset + 2] = b"\x53\xef"
    await asyncio.to_thread(device.write_bytes, before)
    workload = VolumeWorkload(tenant, "run_b", print, VOLUME, 1.0)
    assert "is not blank" in await started(workload)
    assert (await workload.attempt("1-0")).outcome is Outcome.FAIL
    await workload.finish()
    assert await asyncio.to_thread(device.read_bytes) == before


async def test_a_wrong_key_is_reported(tenant: TenantSettings) -> None:
    other = asyncssh.generate_private_key("ssh-ed25519").export_private_key().decode()
    workload = ConnectionWorkload(replace(tenant, private_key=other), CONNECTION, 1.0)
    assert "Permission denied" in await started(workload)
    await workload.finish()


async def test_a_new_connection_gets_a_new_number(tenant: TenantSettings) -> None:
    relay = Relay(tenant.ssh_port)
    await relay.repair()
    workload = ConnectionWorkload(replace(tenant, ssh_port=relay.port), CONNECTION, 1.0)
    assert await started(workload) == ""
    assert [(await workload.attempt(value)).result for value in "ab"] == ["1", "1"]
    await relay.cut()
    assert (await workload.attempt("c")).outcome is not Outcome.OK
    await relay.repair()
    async with asyncio.timeout(60):
        while (reply := await workload.attempt("d")).outcome is not Outcome.OK:  # noqa: ASYNC110
            await asyncio.sleep(0.1)
    assert reply.result == "2"
    await workload.finish()
    await relay.cut()


async def test_loopback_answers_concurrent_pings() -> None:
    workload = PingWorkload("127.0.0.1", PING, 1.0)
    await workload.start()
    replies = await asyncio.gather(*(workload.attempt(f"0-{number}") for number in range(5)))
    assert {reply.outcome for reply in replies} == {Outcome.OK}
