"""The runner: two nodes that are network namespaces, real samplers and clients, and a machine that loses
power.
"""

from __future__ import annotations

import asyncio
import json
import os
import signal
import time
from collections.abc import Mapping
from dataclasses import replace
from ipaddress import IPv4Address
from pathlib import Path

import pytest

from drills.made_up import VIP, MadeUpMachine, Namespace, brief, interrupted
from fournines.blueprint.snapshot import Snapshot
from fournines.cluster.topology import Recovery, Vip
from fournines.drills.analysis.result import Result
from fournines.drills.checkers.gaps import measure
from fournines.drills.checkers.owners import one_owner
from fournines.drills.faults.injection import Intervention
from fournines.drills.model.drill import Act
from fournines.drills.model.schedule import Window
from fournines.drills.model.settings import TCP
from fournines.drills.observe import host_cpu
from fournines.drills.observe.environment import Environment, Health
from fournines.drills.run.preflight import heal_left_behind
from fournines.drills.run.runner import run
from fournines.drills.store.reader import read_run
from fournines.drills.store.writer import RunFolder, armed
from fournines.errors import DrillError, FourninesError, Refused
from fournines.findings import Finding, Severity

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="makes network namespaces")
BRIEF = brief("power-off-vip-holder")
DRILL = replace(BRIEF, baseline_s=3.0, observe_s=2.5)   # and a machine that is off falls silent after 2 s


def verdicts(folder: Path) -> Mapping[str, str]:
    found = json.loads((folder / "verdict.json").read_text())
    return {item["question"]: item["truth"] for item in found["verdicts"]}


async def test_a_drill_from_end_to_end(env: Environment, machine: MadeUpMachine, tmp_path: Path) -> None:
    told: list[str] = []
    result = await run(DRILL, replace(env, made_of={"ctl1": "nspawn"}), tmp_path / "runs", told.append)
    assert result.verdict.truth is not False, result.verdicts
    assert machine.done == ["power_off", "power_on", "wait_up"]
    (row,) = result.rows
    assert row.path == TCP
    assert row.failed >= 5
    assert 0.3 <= row.gap_lower_s <= row.gap_upper_s
    assert {item.name for item in result.folder.iterdir()} == {
        "spec.json", "history.jsonl", "samples.jsonl", "timeline.json", "observed.json", "before.json",
        "after.json", "verdict.json", "clients.log", "console-ctl1.log"}
    found = dict(verdicts(result.folder))
    # On a starved host a sampler may be silent for too long, and then unknown is correct.
    assert found.pop("never two owners of 192.0.2.100") in ("true", "unknown")
    assert found == {
        "ctl1 held 192.0.2.100 and was hit": "true", "TCP connect recovers within 20 s": "true",
        "the cluster becomes healthy again": "true", "the drill leaves nothing behind": "true",
        "TCP connect recovers within 20 s on return": "true", "nothing else failed": "true"}
    spec = json.loads((result.folder / "spec.json").read_text())
    assert (spec["timers"], spec["machines"]) == ({"vrrp.advert_int": "0.2s"}, {"ctl1": "nspawn"})
    assert "power off: ctl1, which holds 192.0.2.100" in told
    assert len(json.loads((result.folder / "observed.json").read_text())["cpu_load"]) > 1
    reads_back_as(result)


def reads_back_as(result: Result) -> None:
    """What is in the folder yields the values that were evaluated, by the times and clocks written there."""
    recorded = read_run(result.folder)
    assert (recorded.result, recorded.notes) == (result, ())
    assert recorded.spec.machines == {"ctl1": "nspawn"}
    (injection,) = recorded.injections
    assert (injection.what, injection.undo, injection.target) == ("power off", "power on", "ctl1")
    assert recorded.timeline.injected_s <= injection.injected_s < injection.undone_s
    assert injection.undone_s == recorded.timeline.healed_s
    (row,) = result.rows
    measured = measure(recorded.history.of(TCP), recorded.timeline, DRILL.slow_s)
    assert measured.gap is not None
    assert (measured.gap.lower_s, measured.gap.upper_s) == (row.gap_lower_s, row.gap_upper_s)
    window = Window(recorded.timeline.began_s, recorded.timeline.ended_s)
    excused = {"ctl1": Window(recorded.timeline.injected_s, recorded.timeline.ended_s)}
    assert one_owner(str(VIP), recorded.samples, window, excused) in result.verdicts


@pytest.mark.usefixtures("impatient")
async def test_a_fault_that_did_not_happen_proves_nothing(env: Environment, machine: MadeUpMachine,
                                                          tmp_path: Path) -> None:
    machine.works = False
    result = await run(DRILL, env, tmp_path)
    assert result.verdict.truth is None
    assert verdicts(result.folder)["TCP connect recovers within 20 s"] == "unknown"


@pytest.mark.usefixtures("impatient")
async def test_two_owners_are_found(env: Environment, machine: MadeUpMachine, tmp_path: Path) -> None:
    machine.works, machine.splits = False, True
    result = await run(DRILL, env, tmp_path)
    assert result.verdict.truth is False
    assert verdicts(result.folder)["never two owners of 192.0.2.100"] == "false"


async def test_the_owners_of_every_address_that_is_held_are_watched(
        env: Environment, machine: MadeUpMachine, namespaces: Mapping[str, Namespace],
    tmp_path: Path) -> None:
    both, one, unused = (IPv4Address(f"192.0.2.{number}") for number in (101, 102, 103))
    vips = {f"vip{address}": Vip(f"vip{address}", address, "management") for address in (both, one, unused)}
    more = replace(env, cluster=replace(env.cluster, vips={**env.cluster.vips, **vips}))
    for node in namespaces.values():
        node.take(both)
    namespaces["ctl2"].take(one)
    found = verdicts((await run(DRILL, more, tmp_path)).folder)
    assert found[f"never two owners of {both}"] == "false"
    assert found[f"never two owners of {one}"] in ("true", "unknown")   # as for the first address, above
    assert f"never two owners of {unused}" not in found


async def test_a_missed_recovery_target(env: Environment, tmp_path: Path) -> None:
    strict = replace(env, cluster=replace(env.cluster, recovery=Recovery(0.3)))
    result = await run(DRILL, strict, tmp_path)
    assert result.verdict.truth is False
    assert {item.name for item in result.folder.glob("journal-*")} == {
        f"journal-{name}.log" for name in env.nodes}


@pytest.mark.parametrize("at", ["power off", "watching the clients", "power on"])
async def test_an_interrupted_drill_undoes_its_fault(env: Environment, machine: MadeUpMachine, tmp_path: Path,
                                                     at: str) -> None:
    await interrupted(env, tmp_path, at, BRIEF)
    assert machine.done == ["power_off", "power_on", "wait_up"]
    assert machine.power == "on"
    assert armed(tmp_path) == {}


async def test_a_drill_interrupted_before_the_fault_touches_nothing(env: Environment, machine: MadeUpMachine,
                                                                    tmp_path: Path) -> None:
    await interrupted(env, tmp_path, "baseline", DRILL)
    assert machine.done == []


async def test_sigterm_undoes_the_fault(env: Environment, machine: MadeUpMachine, tmp_path: Path) -> None:
    def tell(message: str) -> None:
        if "watching the clients" in message:
            os.kill(os.getpid(), signal.SIGTERM)

    with pytest.raises(asyncio.CancelledError):
        await asyncio.create_task(run(BRIEF, env, tmp_path, tell))
    assert machine.done == ["power_off", "power_on", "wait_up"]


async def test_a_killed_runs_fault_is_undone_later(env: Environment, machine: MadeUpMachine,
                                                   tmp_path: Path) -> None:
    RunFolder.create(tmp_path, "x").arm([Intervention(Act.POWER_ON, "ctl1")])
    assert await heal_left_behind(env, tmp_path) == ("ctl1",)
    assert machine.done == ["power_on", "wait_up"]
    assert await heal_left_behind(env, tmp_path) == ()


async def test_another_clusters_fault_is_only_reported(env: Environment, machine: MadeUpMachine,
                                                       tmp_path: Path) -> None:
    """The same applies to this cluster's lab when the drill runs on real hosts."""
    for name, machines, told_as in (("another", {}, "cluster another"),
                                    (env.cluster.name, {"ctl1": "nspawn"},
                                     f"the lab of cluster {env.cluster.name}")):
        folder, told = RunFolder.create(tmp_path / name, "x"), list[str]()
        folder.write("spec.json", {"cluster": {"name": name}, "machines": machines})
        folder.arm([Intervention(Act.POWER_ON, "ctl1")])
        assert await heal_left_behind(env, tmp_path / name, told.append) == ()
        assert machine.done == []
        assert told == [f"{folder.name} was killed, and may have left {told_as} broken"]


async def test_a_drill_is_refused_where_it_would_be_a_second_failure(
        env: Environment, machine: MadeUpMachine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fournines.drills.run.runner.PATIENCE_S", 0.0)

    async def ill(*, gently: bool = True) -> Health:
        return Health((Finding(Severity.ERROR, "the database has no quorum"),), Snapshot({}, {}))

    with pytest.raises(Refused, match="not healthy: the database has no quorum"):
        await run(DRILL, replace(env, health=ill), tmp_path)
    with pytest.raises(Refused, match="not allowed: power"):
        await run(DRILL, replace(env, can=frozenset()), tmp_path)
    assert machine.done == []


async def test_a_transient_failure_is_waited_out(env: Environment, namespaces: dict[str, Namespace],
                                                 tmp_path: Path) -> None:
    polls = iter(["a device is asked again", "a device is asked again", ""])

    async def healing(*, gently: bool = True) -> Health:
        wrong = next(polls)
        return Health((Finding(Severity.ERROR, wrong),) if wrong else (), Snapshot({}, {}))

    namespaces["ctl1"].drop()
    told: list[str] = []
    with pytest.raises(DrillError, match="held by no node"):   # so it came past the look
        await run(BRIEF, replace(env, health=healing), tmp_path, told.append)
    assert [line for line in told if "healthy" in line] == [
        "waiting up to 60 s until the cluster is healthy: a device is asked again"]


async def test_a_vip_without_a_holder_is_an_error(env: Environment, namespaces: dict[str, Namespace],
                                                  tmp_path: Path) -> None:
    namespaces["ctl1"].drop()
    with pytest.raises(DrillError, match="held by no node"):
        await run(BRIEF, env, tmp_path)


@pytest.mark.parametrize(("violated", "exit_code"), [(False, 2), (True, 1)])
async def test_probes_that_time_out_on_a_saturated_host_make_the_result_unknown(
        env: Environment, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, violated: bool, exit_code: int
) -> None:
    async def unhealthy(*, gently: bool = True) -> Health:
        return Health((Finding(Severity.ERROR, "no answer"),), Snapshot({}, {}), certain=violated)

    monkeypatch.setattr("fournines.drills.run.runner.PATIENCE_S", 0.5)
    monkeypatch.setattr(host_cpu, "READ_EVERY_S", 0.01)
    monkeypatch.setattr(host_cpu, "_now",
                        lambda: host_cpu.Reading(time.monotonic(), 0, 0, time.monotonic_ns()))
    with pytest.raises(FourninesError) as raised:
        await run(BRIEF, replace(env, health=unhealthy, made_of={"ctl1": "nspawn"}), tmp_path)
    assert raised.value.exit_code == exit_code
    assert (host_cpu.OVERLOADED in raised.value.message) is not violated


@pytest.mark.parametrize("status", [0, 3])
async def test_the_fault_stays_until_the_command_ends(env: Environment, machine: MadeUpMachine,
                                                      tmp_path: Path,
                                                      status: int) -> None:
    command = f"sleep 1; test -e {machine.node.off} || exit 9; exit {status}"
    result = await run(replace(BRIEF, during=command), env, tmp_path / "runs")
    (verdict,) = [item for item in result.verdicts if command in item.question]
    assert (verdict.truth, verdict.because) == (status == 0, f"its exit status was {status}")


@pytest.mark.parametrize(("timed_out", "truth"), [(True, None), (False, False)])
async def test_only_probe_timeouts_on_a_saturated_host_excuse_a_missing_recovery(
        env: Environment, machine: MadeUpMachine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch,
        timed_out: bool, truth: bool | None) -> None:
    async def unhealthy_after_the_fault(*, gently: bool = True) -> Health:
        findings = (Finding(Severity.ERROR, "no answer"),) if machine.done else ()
        return Health(findings, Snapshot({}, {}), certain=bool(findings), timed_out=timed_out)

    monkeypatch.setattr(host_cpu, "READ_EVERY_S", 0.01)
    monkeypatch.setattr(host_cpu, "_now",
                        lambda: host_cpu.Reading(time.monotonic(), 0, 0, time.monotonic_ns()))
    lab = replace(env, health=unhealthy_after_the_fault, made_of={"ctl1": "nspawn"})
    result = await run(replace(BRIEF, converge_s=0.5), lab, tmp_path / "runs")
    assert [item.truth for item in result.verdicts if "healthy again" in item.question] == [truth]
