"""Runs one drill: baseline, fault, undo, recovery, read-back and evaluation. The fault is always undone."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator, Sequence
from contextlib import AsyncExitStack, contextmanager
from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import Path

from fournines.drills.analysis.expectation import Expectation
from fournines.drills.analysis.observed import Observed
from fournines.drills.analysis.prediction import predicted
from fournines.drills.analysis.result import Result
from fournines.drills.checkers.bank import BankState
from fournines.drills.checkers.instances import Sighting
from fournines.drills.checkers.majorities import DATABASE
from fournines.drills.clients.endpoints import has_many_services, is_one
from fournines.drills.clients.history import HistoryWriter
from fournines.drills.clients.process import ClientProcess
from fournines.drills.faults.effects import Observation
from fournines.drills.model.drill import SILENCING, Capability, Drill, Fault, Target
from fournines.drills.model.extent import Extent
from fournines.drills.model.schedule import Window
from fournines.drills.model.settings import SERVER, TRANSFER
from fournines.drills.observe import instance_hosts
from fournines.drills.observe.environment import Environment, Health
from fournines.drills.observe.host_cpu import (
    OVERLOADED,
    REMEDY,
    HostSaturated,
    Reading,
    is_saturated,
    watching_cpus,
)
from fournines.drills.observe.journals import Told, told_by_pacemaker
from fournines.drills.observe.leftovers import Everywhere, Traces, traces
from fournines.drills.observe.liveness import Work, no_work
from fournines.drills.observe.readback import bank_state_everywhere, drop, rows_everywhere
from fournines.drills.observe.sampling import START_TIMEOUT_S, Sampling, sampling
from fournines.drills.run import actions, racks, real_power
from fournines.drills.run.client_run import ClientRun, run_name
from fournines.drills.run.convergence import confirm, converge
from fournines.drills.run.injector import Injector
from fournines.drills.run.jobs import JobWaits
from fournines.drills.run.postmortem import keep_console, keep_journals
from fournines.drills.run.preflight import Progress, refuse_what_cannot_be, silently, wait_until_healthy
from fournines.drills.run.retarget import redirected, target_of
from fournines.drills.run.signals import terminated_is_cancelled
from fournines.drills.run.targets import Targets, computes
from fournines.drills.run.tenant import rpc_calls
from fournines.drills.store.writer import OBSERVED, SPEC, TIMELINE, RunFolder
from fournines.errors import DrillError, GateTimeout, Refused

BEFORE = "before.json"      # in a run's folder
PATIENCE_S = 60.0           # for a healthy start: a member may be busy, or still recovering
CLOUD_PATIENCE = 5          # times as long: a cloud has many more probes, and its daemons start slowly
WARM_UP_S = 60.0            # for a cloud's first requests, which open its pools and fill its caches
TASKS_S = 180.0             # for the server and the transfer, before a lab's machine is powered on again
TRANSFER_LEAD_S = 10.0      # the large transfer begins this long before the fault
TURN_TIMEOUT_S = 120.0      # for recovery between two turns of a rolling drill
FAILED_COMMAND_S = 15.0     # for recovery without a fault, if the command failed
SETTLE_S = 5.0              # clients continue after the undo and the last failed check, to end gaps


async def run(drill: Drill, env: Environment, runs: Path, progress: Progress = silently, *, named: str = "",
              seed: int = 0, whole: Health | None = None, expect: Sequence[Expectation] = ()) -> Result:
    """Run the drill and return its result, which is also stored in a new folder below ``runs``.

    ``named`` is a node or a role from ``retarget.py`` that replaces the drill's target. ``seed`` chooses
    among equal targets. ``whole`` is a health check that has just passed; without it, the runner waits for
    one. ``expect`` has the user's own checks.

    Raises ``Refused`` before any fault if the drill is unsafe or cannot run here, and ``DrillError`` if it
    ends without a result. Cancellation (Ctrl-C) and SIGTERM undo the fault first.
    """
    refuse_what_cannot_be(drill, env, named)
    node = "" if target_of(drill, named) else named
    drill = redirected(drill, named, env.cluster)
    folder = RunFolder.create(runs, drill.name)
    folder.write(SPEC, {
        "drill": asdict(drill), "cluster": env.cluster, "timers": env.timers, "named": node,
        "seed": seed, "machines": env.made_of, "expect": [item.text for item in expect],
        "predicted": predicted(env.chains, drill.chain, lower_holds=drill.lower_holds and not node),
        "views_apart_s": env.views_apart_s if DATABASE in env.majorities else None,
        "majorities": list(env.majorities), "orders": [asdict(order) for order in env.orders],
        "jobs": env.jobs})
    with terminated_is_cancelled():
        return await _Run(drill, env, folder, progress, node, seed).run(whole)


@dataclass(frozen=True, slots=True)
class _Baseline:
    """The nodes' state at the start of the baseline."""

    work: Work
    traces: Everywhere
    began_s: float


class _Run(ClientRun):
    """The state of one run."""

    def __init__(self, drill: Drill, env: Environment, folder: RunFolder, progress: Progress, named: str,
                 seed: int) -> None:
        super().__init__(folder, replace(env.clients(run_name(folder)), jobs=env.jobs), env.client_prefix,
                         progress)
        self._drill, self._env = drill, env
        self._fault, self._named, self._seed = drill.fault, named, seed
        self._addresses = [str(vip.address) for vip in env.cluster.vips.values()]
        self._injector = Injector(env, drill, folder, progress, folder.stamp)
        self._by_bmc = bool(env.bmcs) and Capability.POWER in drill.needs
        self._lag_s = real_power.SWITCH_S if self._by_bmc else 0.0
        if self._by_bmc:
            self._drill = replace(drill, converge_s=drill.converge_s + real_power.BOOT_S)
        self._violated = False
        self._rack: tuple[str, ...] = ()
        self._sightings: list[Sighting] = []
        self._patience = CLOUD_PATIENCE if has_many_services(env.cluster) else 1

    async def run(self, whole: Health | None) -> Result:
        shares_host = bool(self._env.made_of)
        with watching_cpus(shares_host=shares_host, pinned=self._cores_of_survivors) as cpu_load:
            if whole is None:
                with self._unknown_if_starved(cpu_load):
                    await self._await_health()
            else:
                self._folder.write_health(BEFORE, whole)
            if self._env.tenant is not None:
                self._settings = replace(self._settings, tenant=await self._env.tenant(self._tell))
            try:
                if self._fault.target is Target.RACK:
                    await self._choose_rack()
                with self._unknown_if_starved(cpu_load):
                    began_s = await (self._restart_instance if self._fault.target is Target.INSTANCE_HOST
                                     else self._experiment)(cpu_load)
            finally:
                await self._remove_resources()
        result = self._evaluate()
        if result.verdict.truth is not True:
            self._tell("saving the nodes' journals")
            await keep_journals(self._env.nodes, self._folder, time.monotonic() - began_s)
        return result

    def _cores_of_survivors(self) -> set[int]:
        """A target that boots keeps its own core busy, which is no reason for the others to be late."""
        targets = {injection.target for injection in self._injector.injections}
        return {core for name, core in self._env.pinned.items() if name not in targets}

    @contextmanager
    def _unknown_if_starved(self, cpu_load: Sequence[Reading]) -> Iterator[None]:
        """An error before the fault is ``HostSaturated`` on a saturated host, unless an invariant failed."""
        began_s = time.monotonic()
        try:
            yield
        except (DrillError, Refused) as problem:
            if (self._injector.injections or self._violated
                    or not is_saturated(cpu_load, Window(began_s, time.monotonic()))):
                raise
            raise HostSaturated(f"the drill could not start while {OVERLOADED}: {problem.message}",
                                hint=REMEDY) from None

    async def _await_health(self) -> None:
        def keep(health: Health) -> None:
            self._violated = health.certain and not health.timed_out
            self._folder.write_health(BEFORE, health)

        try:
            await wait_until_healthy(self._env, PATIENCE_S * self._patience, self._tell, keep)
        except GateTimeout as timeout:
            raise Refused(
                f"the cluster is not healthy: {timeout.last_seen}",
                hint="repair it first ('fournines verify'); a drill would be a second failure") from None

    async def _choose_rack(self) -> None:
        cluster, tenant = self._env.cluster, self._settings.tenant
        hosts: tuple[str, ...] = ()
        if tenant is not None and tenant.server_id:
            hypervisors = {node.name: self._env.nodes[node.name] for node in cluster.computes}
            hosts = await instance_hosts.hosts(hypervisors, tenant.server_id)
        self._rack = racks.choose(cluster, self._named, self._seed, hosts)

    async def _restart_instance(self, cpu_load: Sequence[Reading]) -> float:
        """The experiment for a fault of the instance's compute. RPC calls might come from that compute, and
        listings and uploads would only compete with the evacuation for the APIs."""
        tenant = self._settings.tenant
        if tenant is None or not tenant.server_id:
            raise Refused(f"{self._drill.name} needs an instance",
                          hint="keep the path floating-ip or volume; on real hosts, give --image or --server")
        self._settings = replace(self._settings, glance_url="", swift_url="", listings={}, dashboard="",
                                 tenant=replace(tenant, restarts=True, transfer=False))
        self._env = replace(self._env, rpc=None)
        async with instance_hosts.watching(computes(self._env), tenant.server_id, self._sightings):
            return await self._experiment(cpu_load)

    async def _resume(self, compute: str) -> None:
        """A fenced compute stays out of service until it is resumed."""
        if self._env.resume is not None:
            self._tell(f"returning {compute} to service")
            if not await self._env.resume(compute):
                self._tell(f"that failed; 'fournines node resume {compute}' shows why")

    async def _experiment(self, cpu_load: Sequence[Reading]) -> float:
        """Record everything in the run's folder. Returns the start of the baseline."""
        # Other nodes hold no VIP and belong to no quorum, and there may be hundreds of them.
        voters = {node.name: self._env.transports[node.name] for node in self._env.cluster.voters}
        with HistoryWriter(self._folder.samples) as seen:
            async with sampling(voters, self._addresses, seen,
                                self._env.majorities, self._env.mounts) as samples:
                silent = await samples.first_of_each(START_TIMEOUT_S)
                if silent:
                    raise DrillError(f"no samples from {', '.join(silent)}",
                                     hint="a drill must be able to sample every controller")
                async with self._clients() as clients, rpc_calls(self._env, clients, self._rack):
                    await self._await_service(clients)
                    if self._drill.injects:
                        return await self._inject_and_recover(samples, clients, cpu_load)
                    return await self._watch_and_recover(samples, clients, cpu_load)

    async def _watch_and_recover(self, samples: Sampling, clients: ClientProcess,
                                 cpu_load: Sequence[Reading]) -> float:
        """Without a fault. The checks at the end are of the cluster that the file describes then."""
        before = await self._baseline(clients)
        injected_s = time.monotonic()
        healed_s = await self._injector.watch()
        if self._injector.during_status:   # the verdict is settled, and a half-done operation does not heal
            self._drill = replace(self._drill, converge_s=FAILED_COMMAND_S)
        async with AsyncExitStack() as stack:
            nodes = set(self._env.nodes)
            if self._env.reopen is not None:
                self._env = await stack.enter_async_context(self._env.reopen())
            if not nodes <= set(self._env.nodes):   # their consumers and agents are gone too
                before = replace(before, work=await no_work())
            return await self._recover(samples, clients, cpu_load, before, (self._env.cluster.name,),
                                       Observation(True, "no fault was injected"), injected_s, healed_s)

    async def _baseline(self, clients: ClientProcess) -> _Baseline:
        work, found = await self._env.work(), await self._traces(0.0)
        if has_many_services(self._env.cluster):
            await clients.settled(WARM_UP_S, self._tell)
        before = _Baseline(work, found, time.monotonic())
        self._tell(f"measuring a baseline for {self._drill.baseline_s:g} s")
        lead_s = min(TRANSFER_LEAD_S, self._drill.baseline_s)
        await asyncio.sleep(self._drill.baseline_s - lead_s)
        self._start_task(clients, TRANSFER)
        await asyncio.sleep(lead_s)
        return before

    async def _inject_and_recover(self, samples: Sampling, clients: ClientProcess,
                                  cpu_load: Sequence[Reading]) -> float:
        finder = Targets(self._drill, self._env, self._settings, samples, self._named, self._seed, self._rack)
        at_first = await finder.find()
        if self._by_bmc:
            await real_power.refuse_unless_spare(self._env, finder.checked(at_first, at_first, self._fault))
        before = await self._baseline(clients)
        if self._by_bmc:
            await real_power.refuse_unless_healthy(self._env)
        targets = finder.checked(await finder.find(), at_first, self._fault)
        node_faults = [await finder.node_fault(name, self._fault, finder.role.which) for name in targets]
        beside = await finder.beside(targets[0])
        extent = Extent(self._drill, len(targets), len(self._env.cluster.controllers))
        injected_s = time.monotonic()
        hold = None
        if self._jobs and self._fault.effect in SILENCING and not (extent.blocks or extent.is_beyond):
            hold = partial(self._jobs.before_undo, injected_s + self._lag_s,
                           injected_s + self._lag_s + self._target_s)
        elif self._env.made_of and Capability.POWER in self._drill.needs and not extent.is_beyond:
            # A lab host has too little CPU for a node's boot and the tasks at once.
            hold = partial(clients.tasks_ended, TASKS_S, self._tell)
        with self._creating_a_server(clients, extent):
            effect, healed_s = await self._injector.inject([*beside, *node_faults], blocks=extent.blocks,
                                                           hold=hold)
        if self._by_bmc:
            injected_s = real_power.power_lost_s(samples, str(self._env.cluster.service_vip.address), targets,
                                                 Window(injected_s, healed_s))
            self._injector.injections = [replace(injection, injected_s=injected_s)
                                         for injection in self._injector.injections]
        if self._fault.target in (Target.INSTANCE_HOST, Target.RACK):
            for name in targets:
                if name in computes(self._env):
                    await self._resume(name)
        if self._drill.then is not None:
            second, healed_s = await self._inject_again(self._drill.then, finder)
            effect = effect.then(second)
        turns = [node.name for node in self._env.cluster.controllers
                 if self._drill.rolling and node.name not in targets]
        for name in turns:
            second, healed_s = await self._inject_in_turn(name, finder, before.work, healed_s)
            effect = effect.then(second)
        return await self._recover(samples, clients, cpu_load, before, targets, effect, injected_s,
                                   healed_s)

    async def _recover(self, samples: Sampling, clients: ClientProcess, cpu_load: Sequence[Reading],
                       before: _Baseline, targets: tuple[str, ...], effect: Observation, injected_s: float,
                       healed_s: float) -> float:
        began_s = before.began_s
        self._tell(f"waiting up to {self._drill.converge_s:g} s until the cluster is healthy again")
        converged = await converge(self._env, self._settings, before.work, healed_s, self._drill.converge_s,
                                   self._tell)
        if self._settings.tenant is not None and converged.truth:   # instances may still be booting
            self._start_task(clients, SERVER)
            await clients.settled(self._drill.converge_s, self._tell)
        if self._jobs is not None:
            await self._drain_jobs(self._jobs, len(targets))
        await asyncio.sleep(max(healed_s, converged.missing_s or healed_s) + SETTLE_S - time.monotonic())
        timeline, finished = await self._stop(clients, began_s, injected_s, healed_s)
        converged = await confirm(self._env, converged, self._folder, healed_s, self._drill.converge_s,
                                  self._tell)
        if converged.timed_out and is_saturated(cpu_load, Window(healed_s, time.monotonic())):
            converged = replace(converged, certain=False, because=f"{converged.because}, but {OVERLOADED}")
        rows, bank = await self._read_back()
        traces_after = await self._traces(time.monotonic() - began_s)
        told = Told()
        if self._env.has_pacemaker:
            told = await told_by_pacemaker(self._env.nodes, samples, timeline)
            if self._drill.injects and (not_forgiven := await actions.forgive(self._env)):
                self._tell(not_forgiven)
        for name in targets:
            await keep_console(self._env.machines.get(name), self._folder, name)
        self._folder.write(TIMELINE, {**asdict(timeline), "clocks": samples.clocks(),
                                      "injections": self._injector.injections})
        self._folder.write(OBSERVED, Observed(
            targets, effect, converged.truth, converged.because, finished, converged.redundancy(timeline),
            rows, bank, before.traces, traces_after, told.steps, tuple(cpu_load),
            told.actions, self._injector.during_status, tuple(self._sightings),
            self._left).as_data(), indent=None)
        return began_s

    @property
    def _target_s(self) -> float:
        """How long after a single fault jobs may still be interrupted."""
        return max(self._env.cluster.recovery.recover_within_s, self._drill.instance_within_s)

    async def _drain_jobs(self, jobs: JobWaits, targets: int) -> None:
        """Let the jobs end, after one of each kind has begun on the recovered cluster."""
        self._tell("waiting until the last jobs have ended")
        last, now_s = self._injector.injections[-1], time.monotonic()
        extent = Extent(self._drill, targets, len(self._env.cluster.controllers))
        if not self._drill.injects:
            await jobs.drain(last.injected_s, last.injected_s)
        elif extent.is_beyond or extent.blocks:
            await jobs.drain(now_s, max(now_s, last.undone_s + self._target_s))
        else:
            await jobs.drain(last.injected_s, max(last.undone_s, last.injected_s + self._target_s))

    def _start_task(self, clients: ClientProcess, path: str) -> None:
        tenant = self._settings.tenant
        if tenant is not None and (tenant.transfer if path == TRANSFER else tenant.create_server):
            clients.start_task(path)

    @contextmanager
    def _creating_a_server(self, clients: ClientProcess, extent: Extent) -> Iterator[None]:
        """Start that task once the recovery target has passed, if a single fault is still present then.

        Nova does not resume a build whose controller fails, so a build during a failover proves nothing.
        It also sends builds to a lost compute until it counts that as down.
        """
        drill = self._drill
        after_s = self._lag_s + self._env.cluster.recovery.recover_within_s
        timer = asyncio.get_running_loop().call_later(after_s, self._start_task, clients, SERVER)
        if (extent.is_beyond or extent.blocks or drill.then is not None or drill.rolling
                or drill.instance_within_s or self._rack):
            timer.cancel()
        try:
            yield
        finally:
            timer.cancel()

    async def _traces(self, since_s: float) -> dict[str, Traces | None]:
        return await traces(self._env.nodes, self._env.configuration, since_s)

    async def _inject_again(self, fault: Fault, finder: Targets) -> tuple[Observation, float]:
        """The second fault of a cascade. Its target is resolved only now."""
        found = await finder.find(fault)
        (target,) = finder.checked(found, found, fault)
        return await self._injector.inject([await finder.node_fault(target, fault,
                                                                    "during the first recovery")])

    async def _inject_in_turn(self, name: str, finder: Targets, work: Work,
                              healed_s: float) -> tuple[Observation, float]:
        """The same fault on the next controller, once the cluster has recovered from the previous one."""
        self._tell("waiting until the cluster is healthy before the next node")
        converged = await converge(self._env, self._settings, work, healed_s,
                                   TURN_TIMEOUT_S * self._patience, self._tell)
        if not converged.truth:
            return Observation(False, f"{name} was skipped: {converged.because}"), healed_s
        return await self._injector.inject([await finder.node_fault(name, self._fault, "in its turn")])

    async def _database_nodes(self) -> tuple[str, ...]:
        """All database members, or the active one of an active-passive database."""
        if is_one(self._env.cluster, "database"):
            return await self._env.find(Target.DATABASE_WRITER, self._settings)
        return tuple(node.name for node in self._env.cluster.controllers)

    async def _read_back(self) -> tuple[dict[str, list[str] | None], dict[str, BankState | None]]:
        if self._settings.sql is None:
            return {}, {}
        members = {name: self._env.nodes[name] for name in await self._database_nodes()}
        if not members:
            return {"": None}, {"": None}   # no node to read from, so the result is unknown
        rows = await rows_everywhere(members, self._settings.sql)
        bank = await bank_state_everywhere(members, self._settings.sql)
        await drop(next(iter(members.values())), self._settings.sql)
        return rows, bank
