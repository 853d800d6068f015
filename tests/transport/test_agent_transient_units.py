"""Commands in transient units. The agent is real, and scripts stand in for systemd's programs."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
import pytest_asyncio

from fournines.blueprint.requests import RunInUnit
from fournines.formats import environment
from fournines.transport.pipe import PipeNode
from fournines.transport.transport import CommandTransport
from transport.asked import mapping, refused

UNIT = "fournines-migrate-glance.service"
SECRET = "p\"a$$w\\o`r d'"
SYSTEMCTL = 'echo "ActiveState=$(cat {0}/state)"\n'
SYSTEMD_RUN = """\
echo "$*" > {0}/told
for word; do case $word in --property=EnvironmentFile=*) cat "${{word#*=*=}}" > {0}/environment; esac; done
"""
AGENT = """\
import sys
from fournines.on_node.agent import commands, conversation
sys.stdin.buffer.read(int(sys.stdin.buffer.readline()))   # the same, as it is sent
commands.PATH = "{0}:" + commands.PATH
conversation.main()
"""


@pytest_asyncio.fixture
async def node(tmp_path: Path) -> AsyncIterator[PipeNode]:
    """Where ``state`` in this directory is that of every unit, and what ``systemd-run`` was told is kept."""
    for name, script in (("systemctl", SYSTEMCTL), ("systemd-run", SYSTEMD_RUN)):
        (tmp_path / name).write_text("#!/bin/sh\n" + script.format(tmp_path))
        (tmp_path / name).chmod(0o755)
    (tmp_path / "agent.py").write_text(AGENT.format(tmp_path))
    (tmp_path / "state").write_text("inactive")
    here = PipeNode(CommandTransport("here",
                                     ("sh", "-c", f"exec {sys.executable} {tmp_path}/agent.py", "sh")))
    yield here
    await here.close()


def migrate(timeout_s: float) -> RunInUnit:
    return RunInUnit(UNIT, ("sh", "-c", "echo $HOME"), {"SECRET": SECRET}, timeout_s=timeout_s)


@pytest.mark.root
async def test_secrets_are_not_in_unit_properties_or_arguments(node: PipeNode, tmp_path: Path) -> None:
    """Every user may ask systemd for the properties of a unit, and see what runs with which arguments."""
    assert await mapping(node, migrate(20.0)) == {}
    told = (tmp_path / "told").read_text()
    assert "p\"a" not in told
    assert told.endswith(" -- sh -c echo $$HOME\n")
    read = {entry.key: entry.value
            for entry in environment.parse((tmp_path / "environment").read_text()).entries}
    assert (read["SECRET"], read["LANG"]) == (SECRET, "C.UTF-8")


async def test_a_command_left_by_an_earlier_session_is_waited_for(node: PipeNode, tmp_path: Path) -> None:
    (tmp_path / "state").write_text("active")
    assert await refused(node, migrate(0.2)) == f"{UNIT} is not done in the time it was given, and goes on"
    second = asyncio.create_task(mapping(node, migrate(20.0)))
    await asyncio.sleep(0.3)
    assert not (tmp_path / "told").exists()
    (tmp_path / "state").write_text("inactive")
    assert await second == {}
    assert (tmp_path / "told").exists()
