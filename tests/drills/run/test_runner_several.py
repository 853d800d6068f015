"""The runner with one fault on several nodes. Each is injected, confirmed and undone."""

from __future__ import annotations

import os
import threading
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from drills.made_up import (
    HANG,
    UNIT,
    MadeUpMachine,
    Namespace,
    Service,
    Unit,
    brief,
    interrupted,
    unit_on,
    watched,
)
from fournines.cluster.topology import Recovery
from fournines.drills.faults.injection import Intervention
from fournines.drills.model.drill import Act, Target
from fournines.drills.observe.environment import Environment
from fournines.drills.run.preflight import heal_left_behind
from fournines.drills.run.runner import run
from fournines.drills.store.reader import read_run
from fournines.drills.store.reevaluate import reevaluate
from fournines.drills.store.writer import RunFolder, armed

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="makes network namespaces")
WHOLE = ["arm", "--signal=STOP", "--signal=CONT", "disarm"]


@pytest.fixture
def other_unit(env: Environment, service: Service) -> Unit:
    return unit_on("ctl2", env, service)


async def test_every_node_gets_the_fault_and_its_undo(env: Environment, unit: Unit, other_unit: Unit,
                                                      tmp_path: Path) -> None:
    """Any gap that ends is allowed, because the target applies to single failures."""
    hasty, told = replace(env, cluster=replace(env.cluster, recovery=Recovery(0.1))), list[str]()
    result = await run(watched(HANG), hasty, tmp_path, told.append, named="all")
    assert (unit.said, other_unit.said) == (WHOLE, WHOLE)
    assert (result.drill, result.target) == ("hang-haproxy-on-vip-holder-on-all", "ctl1, ctl2")
    hit = result.verdicts[0]
    assert (hit.question, hit.truth) == (f"ctl1, ctl2 were hit, each of which ran {UNIT}", True)
    assert all(f"{node}: 2 of 2 processes" in hit.because for node in ("ctl1", "ctl2"))
    truths = {each.question: each.truth for each in result.verdicts}
    assert truths["TCP connect is served again by itself"] is True
    assert not any("recovers within" in question for question in truths)
    assert f"hang {UNIT}: ctl2, which runs {UNIT}" in told
    assert {injection.target for injection in read_run(result.folder).injections} == {"ctl1", "ctl2"}
    assert armed(tmp_path) == {}
    assert reevaluate(result.folder) == result


@pytest.mark.usefixtures("impatient")
async def test_one_unconfirmed_target_makes_it_unknown(env: Environment, unit: Unit, other_unit: Unit,
                                                       tmp_path: Path) -> None:
    other_unit.unresponsive = True
    result = await run(HANG, env, tmp_path, named="all")
    assert result.verdicts[0].truth is None
    assert "ctl2: 0 of 2 processes" in result.verdicts[0].because


@pytest.mark.parametrize("at", ["hang haproxy", "watching the clients"])
async def test_an_interruption_undoes_all(env: Environment, unit: Unit, other_unit: Unit, tmp_path: Path,
                                          at: str) -> None:
    await interrupted(env, tmp_path, at, replace(HANG, fault=replace(HANG.fault, target=Target.ALL)))
    assert [(each.state, each.timers) for each in (unit, other_unit)] == [("S", set()), ("S", set())]
    assert armed(tmp_path) == {}


@dataclass
class Stays(MadeUpMachine):
    """The address stays where it was, because no node is left to take it."""

    def power_off(self) -> None:
        self.done.append("power_off")
        self.node.off.touch()
        self.node.end_processes()


async def test_without_a_majority_nothing_may_be_served(env: Environment, namespaces: dict[str, Namespace],
                                                        service: Service, tmp_path: Path) -> None:
    machines = {name: Stays(node, node, service) for name, node in namespaces.items()}
    long = replace(watched(brief("power-off-all")), observe_s=4.0)   # responses in flight may arrive for 2 s
    result = await run(long, replace(env, machines=machines), tmp_path)
    assert [machine.done for machine in machines.values()] == [["power_off", "power_on", "wait_up"]] * 2
    hit = result.verdicts[0]
    assert (hit.question, hit.truth) == ("ctl1, ctl2 were hit, each of which was a node", True)
    truths = {each.question: each.truth for each in result.verdicts}
    assert truths["nothing is served before the undo"] is False   # this service has no machine
    assert "TCP connect is served again by itself" in truths
    assert (result.folder / "during.json").exists()
    assert reevaluate(result.folder) == result


async def test_leftover_faults_are_undone_concurrently(env: Environment, namespaces: dict[str, Namespace],
                                                       service: Service, tmp_path: Path) -> None:
    """Machines that need each other to start would otherwise wait forever."""
    @dataclass
    class Waits(Stays):
        def wait_up(self, timeout_s: float = 120.0) -> None:
            if self.node.name == "ctl1":
                assert on.wait(10.0), "ctl2 was not turned on meanwhile"
            else:
                on.set()

    on = threading.Event()
    machines = {name: Waits(node, node, service) for name, node in namespaces.items()}
    RunFolder.create(tmp_path, "x").arm([Intervention(Act.POWER_ON, name) for name in machines])
    assert await heal_left_behind(replace(env, machines=machines), tmp_path) == ("ctl1", "ctl2")
