"""The RPC path with the system's oslo.messaging and a real broker."""

from __future__ import annotations

import asyncio
import subprocess
from pathlib import Path

import pytest

from drills.servers import PASSWORD, Server
from fournines.drills.clients.probe_loop import start
from fournines.drills.model.operation import Outcome
from fournines.drills.model.settings import RPC
from fournines.drills.observe.rpc import RpcSettings, RpcWorkload
from fournines.transport.transport import CommandTransport

SYSTEM = ("env", "PATH=/usr/bin:/bin")


@pytest.fixture(autouse=True, scope="module")
def needs_the_library() -> None:
    if subprocess.run([*SYSTEM, "python3", "-c", "import oslo_messaging"], capture_output=True).returncode:
        pytest.skip("needs python3-oslo.messaging")


async def test_calls_use_the_drills_account_and_the_nodes_broker(broker: Server, tmp_path: Path) -> None:
    config = tmp_path / "nova.conf"
    config.write_text(f"[DEFAULT]\ntransport_url = rabbit://nova:other@127.0.0.1:{broker.port}/\n")
    settings = RpcSettings(str(config), "drills", PASSWORD, "drills", timeout_s=30.0)
    workload = RpcWorkload(CommandTransport("cmp1", SYSTEM), settings, RPC, 1.0)
    try:
        await asyncio.wait_for(start(workload, print), 60)
        replies = await asyncio.gather(*(workload.attempt(f"rpc-{number}") for number in range(3)))
    finally:
        await workload.finish()
    assert [reply.outcome for reply in replies] == [Outcome.OK] * 3
    assert (await workload.attempt("late")).outcome is Outcome.FAIL
