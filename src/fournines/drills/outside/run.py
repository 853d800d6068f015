"""Runs a drill from outside: a baseline, the time or the command to watch, read-back and evaluation."""

from __future__ import annotations

import asyncio
import time
from contextlib import ExitStack
from dataclasses import asdict, replace
from pathlib import Path
from urllib.parse import urlsplit

from fournines.drills.analysis.observed import Observed
from fournines.drills.analysis.result import Result
from fournines.drills.clients.fixture_process import run_fixture
from fournines.drills.clients.process import ClientProcess
from fournines.drills.faults.effects import Observation
from fournines.drills.model.jobs import tag_of
from fournines.drills.model.schedule import Injection
from fournines.drills.model.settings import PING, VOLUME
from fournines.drills.model.tenant import FixtureRequest, TenantSettings
from fournines.drills.observe.live import LiveState
from fournines.drills.outside.credentials import Account
from fournines.drills.outside.plan import ObservePlan
from fournines.drills.run import command
from fournines.drills.run.client_run import ClientRun, run_name
from fournines.drills.run.preflight import Progress
from fournines.drills.run.signals import terminated_is_cancelled
from fournines.drills.run.tenant import read_keys
from fournines.drills.store.created import CREATED, Created, creating
from fournines.drills.store.writer import OBSERVED, SPEC, TIMELINE, RunFolder

NOT_READY_HINT = "every path must work before the measurement; --skip and --read-only leave some out"


async def run(plan: ObservePlan, account: Account, runs: Path, live: LiveState, progress: Progress, *,
              log_command: bool = False) -> Result:
    """Measure, and return the result, which is also stored in a new folder below ``runs``.

    The first cancellation after the baseline only ends the watching. The run's resources are always deleted.
    With ``log_command``, the command's output goes to the folder and to ``progress``, instead of stderr.
    """
    folder, cloud = RunFolder.create(runs, plan.drill.name), plan.cloud
    folder.write(SPEC, {
        "drill": asdict(plan.drill), "timers": {}, "predicted": {}, "machines": {},
        "cloud": {"name": cloud.name, "address": urlsplit(cloud.keystone.url).netloc,
                  "recover_within_s": plan.options.within_s},
        "expect": plan.options.expect, "jobs": plan.settings.jobs})
    folder.samples.touch()
    name = run_name(folder)
    with terminated_is_cancelled(), ExitStack() as stack:
        if plan.creates:
            stack.enter_context(creating(folder, Created(
                account.cloud, account.region, cloud.keystone.url, cloud.project_id, tag_of(name),
                tuple(cloud.keystone.endpoints or ()))))
            progress(f"everything that this run creates is named {tag_of(name)}*")
        return await _OutsideRun(plan, folder, name, live, progress, log_command).run()


class _OutsideRun(ClientRun):
    """The state of one run."""

    def __init__(self, plan: ObservePlan, folder: RunFolder, name: str, live: LiveState, progress: Progress,
                 log_command: bool) -> None:
        super().__init__(folder, replace(plan.settings, run=name), (), progress)
        self._plan, self._drill, self._live = plan, plan.drill, live
        self._log = folder.command_log if log_command else None
        self._must_remove = bool(plan.creates)
        self._during_status: int | None = None
        live.slow_s = plan.drill.slow_s

    async def run(self) -> Result:
        try:
            self._settings = replace(self._settings, tenant=await self._instance())
            async with self._clients(self._live.hear) as clients:
                await self._await_service(clients, NOT_READY_HINT)
                await self._measure(clients)
        finally:
            await self._remove_resources()
            if self._left == ():
                (self._folder.path / CREATED).unlink()
        return self._evaluate()

    async def _instance(self) -> TenantSettings | None:
        """Create the instance, or look up the user's. A new one has a key that is never stored."""
        options, paths = self._plan.options.instance, self._settings.periods_s
        if not options.image and not options.server:
            return None
        private_key, public_key = read_keys(options.ssh_key)
        request = FixtureRequest(
            instance=not options.server, volume=VOLUME in paths, server=options.server, image=options.image,
            flavor=options.flavor, public_key=public_key, tag=tag_of(self._settings.run),
            external_network=self._plan.options.external_network, network=self._plan.options.network)
        keystone = self._plan.cloud.keystone
        tenant = await run_fixture((), keystone, keystone, request, self._tell)
        tenant = replace(tenant, user=options.ssh_user, private_key=private_key, floating_ip=True,
                         ping=PING in paths)
        if VOLUME not in paths:
            return tenant
        return replace(tenant, device=options.volume_device or tenant.device, sectors=self._plan.sectors)

    async def _measure(self, clients: ClientProcess) -> None:
        began_s = time.monotonic()
        self._tell(f"measuring a baseline for {self._drill.baseline_s:g} s; change nothing yet")
        await asyncio.sleep(self._drill.baseline_s)
        self._live.began_s = watched_s = time.monotonic()
        interrupted = await self._watch()
        ended_s = time.monotonic()
        await clients.settled(self._drill.converge_s, self._tell)
        left_out = dict(self._plan.left_out)
        if self._jobs is not None:
            self._tell("waiting until the last jobs have ended")
            await self._jobs.drain(watched_s, watched_s)
            left_out |= {f"{kind} job": reason for kind, reason in self._jobs.left_out.items()}
        timeline, finished = await self._stop(clients, began_s, watched_s, ended_s)
        name = self._plan.cloud.name
        watching = Injection(command.describe(self._drill), "end", name, watched_s, ended_s)
        self._folder.write(TIMELINE, {**asdict(timeline), "clocks": {}, "marks": self._live.marks,
                                      "injections": [watching]})
        self._folder.write(OBSERVED, Observed(
            (name,), Observation(True, "no fault was injected"), None, "", finished, None,
            during_status=self._during_status, left=self._left, left_out=left_out,
            interrupted=interrupted).as_data(), indent=None)

    async def _watch(self) -> bool:
        """Returns whether Ctrl-C cut a run short that had an end of its own."""
        options = self._plan.options
        has_end = bool(options.during or options.watch_s)
        try:
            self._during_status = await command.watch(self._drill, self._tell, self._log, has_end=has_end)
        except asyncio.CancelledError:
            if (task := asyncio.current_task()) is not None:
                task.uncancel()
            self._tell("ending the measurement; another Ctrl-C only cleans up, and leaves no report")
            return has_end
        return False
