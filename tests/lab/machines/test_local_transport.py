"""The transport that enters a lab node without its network, as the engine uses it."""

from __future__ import annotations

import asyncio

import pytest

from fournines.blueprint.requests import Failed, Run, RunInUnit
from fournines.errors import Unreachable
from fournines.lab.lab import Lab
from fournines.lab.process import run
from fournines.transport.pipe import PipeNode
from fournines.transport.transport import CommandTransport
from lab.conftest import eventually, on
from selection import ONE_PER_DEBIAN

pytestmark = [pytest.mark.quick, pytest.mark.only_on(*ONE_PER_DEBIAN)]

HOSTNAME = [Run(("hostname",))]
UNIT = "fournines-lasting.service"


async def test_a_request_to_a_frozen_machine_times_out_and_works_after_a_thaw(lab: Lab) -> None:
    machine = lab.machine("ctl1")
    node = PipeNode(CommandTransport("ctl1", machine.enter_argv()))
    before = await node.ask(HOSTNAME)
    machine.freeze()
    try:
        with pytest.raises(Unreachable, match="no reply"):
            await node.ask([Run(("hostname",), timeout_s=0.5)], timeout_s=0.5)   # their sum is allowed
    finally:
        machine.thaw()

    assert await node.ask(HOSTNAME) == before
    await node.close()


@pytest.mark.parametrize(("program", "code", "why"), [
    ("no-such-program", 127, "No such file or directory"), ("/etc/passwd", 126, "Permission denied")])
def test_an_unstartable_program_has_a_shells_exit_code(lab: Lab, program: str, code: int, why: str) -> None:
    done = run(lab.machine("ctl1").enter_argv((program,)), accept=None)
    assert (done.returncode, done.said.strip()) == (code, f"{program}: {why}")


async def test_the_transport_survives_a_power_cycle(lab: Lab) -> None:
    machine = lab.machine("ctl1")
    node = PipeNode(CommandTransport("ctl1", machine.enter_argv()))
    before = await node.ask(HOSTNAME)

    machine.power_off()
    with pytest.raises(Unreachable):
        await node.ask(HOSTNAME)
    with pytest.raises(Unreachable, match="powered off"):
        await node.ask(HOSTNAME)
    machine.power_on()
    machine.wait_up()

    assert await node.ask(HOSTNAME) == before
    await node.close()


async def test_a_transient_unit_completes_after_its_client_disconnects(lab: Lab) -> None:
    """Schema migrations run like this. The next request waits for the unit, and reports its own failure."""
    def asked(script: str) -> RunInUnit:
        return RunInUnit(UNIT, ("sh", "-c", script), {"SECRET": "hush"}, "daemon", 60.0)

    transport = CommandTransport("ctl1", lab.machine("ctl1").enter_argv())
    gone, node = PipeNode(transport), PipeNode(transport)
    first = asyncio.create_task(gone.ask([
        asked("until [ -e /tmp/alone ]; do sleep 0.2; done; echo loud; "
              "id -un > /tmp/ended; echo $SECRET >> /tmp/ended")]))
    def begun() -> bool:
        return first.done() or "ActiveState=active" in on(lab, "ctl1", "systemctl", "show", UNIT)

    await asyncio.to_thread(eventually, begun, "its start")
    assert not first.done(), first.result()
    assert "hush" not in on(lab, "ctl1", "systemctl", "show", UNIT)
    await gone.close()
    with pytest.raises(Unreachable):
        await first
    on(lab, "ctl1", "touch", "/tmp/alone")

    try:
        (reply,) = await node.ask([asked("cat /tmp/ended; rm -f /tmp/ended; echo the cause >&2; exit 3")])
        after_failure = await node.ask([asked("true")])
    finally:
        await node.close()

    assert isinstance(reply, Failed)
    # The journal has systemd's messages about the unit anywhere between the lines of its output.
    output = [line for line in reply.reason.removeprefix("sh failed: ").splitlines() if UNIT not in line]
    assert output == ["daemon", "hush", "the cause"]
    assert after_failure == [{}]
