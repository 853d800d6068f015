"""Power drills through a BMC that takes its time, on a simulated cluster."""

from __future__ import annotations

import time
from dataclasses import replace
from pathlib import Path

import pytest

from drills.made_up import MadeUpMachine, brief, watched
from fournines.blueprint.contribution import Members
from fournines.blueprint.predicate import All
from fournines.drills.observe.environment import Environment
from fournines.drills.run.runner import run
from fournines.errors import Refused

POWER_OFF = brief("power-off-vip-holder")


class SlowBmc(MadeUpMachine):
    def power_off(self) -> None:
        time.sleep(3.0)
        super().power_off()


def on_real_hosts(env: Environment, bmc: MadeUpMachine, needs: int = 1) -> Environment:
    return replace(env, machines={}, bmcs={"ctl1": bmc},
                   members=[Members("database", All(()), ("ctl1", "ctl2"), needs)])


async def test_the_fault_begins_when_the_node_falls_silent(env: Environment, machine: MadeUpMachine,
                                                           tmp_path: Path) -> None:
    bmc = SlowBmc(machine.node, machine.successor, machine.service)
    result = await run(replace(watched(POWER_OFF), observe_s=4.0), on_real_hosts(env, bmc), tmp_path)
    assert result.verdicts[0].truth is True, result.verdicts[0]
    assert "fell silent, and its BMC reports that it is off" in result.verdicts[0].because
    assert bmc.power == "on"


@pytest.mark.parametrize(("name", "needs", "message"), [
    ("power-off-vip-holder", 2, "the layer database would stop without ctl1"),
    ("power-off-all", 1, "more than the loss of a node that the cluster can spare")])
async def test_a_node_that_the_cluster_needs_keeps_its_power(env: Environment, machine: MadeUpMachine,
                                                             tmp_path: Path, name: str, needs: int,
                                                             message: str) -> None:
    with pytest.raises(Refused, match=message):
        await run(brief(name), on_real_hosts(env, machine, needs), tmp_path)
    assert machine.done == []
