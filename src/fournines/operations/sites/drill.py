"""``site drill``: move a lab's cloud to its other site under a tenant's writes, and measure that."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from typing import Any

from fournines.blueprint.requests import Run
from fournines.drills.model.tenant import TenantOptions, TenantPath, TenantSettings
from fournines.drills.observe import instance_hosts
from fournines.drills.observe.environment import Machine
from fournines.engine.observe import observe
from fournines.errors import DrillError, Refused
from fournines.layers.ceph import standby, topology
from fournines.on_node.ceph.site_record import CONTROL_PLANE, DISKS, GATE_UNIT
from fournines.operations.connection import Via, connected
from fournines.operations.context import Notify, Opened, ignore
from fournines.operations.drill.drill_environment import accounts_of, environment_of
from fournines.operations.operation import Operation
from fournines.operations.sites.demoting import demote
from fournines.operations.sites.promoting import promote
from fournines.operations.sites.switching import switch
from fournines.transport.node import try_run

Line = Mapping[str, Any]
"""What ``across_sites.py`` prints."""
COPIED_S, BACK_S, POLL_S = 900.0, 600.0, 5.0
_ONLY_THE_INSTANCE = TenantOptions(skip=frozenset(TenantPath) - {TenantPath.FLOATING_IP, TenantPath.VOLUME})
_RUNNING_BEHIND_GATE = Run(("sh", "-c", """systemctl is-system-running --wait >/dev/null
for unit in $(systemctl show -P RequiredBy "$0"); do
    ! systemctl is-active --quiet "$unit" || echo "$unit"
done
""", GATE_UNIT), timeout_s=BACK_S)


@dataclass(frozen=True, slots=True)
class SiteResult:
    """Times count from the loss of power, or from the last write before a planned switch."""

    is_planned: bool
    max_lag_s: float
    api_back_s: float
    """Until a member's application credential shows the server, and lists networks and volumes."""
    instance_back_s: float
    """Until the instance answers at its floating IP."""
    lost_s: Mapping[str, float]
    """By disk: for how long the writes were lost. 0 if none was."""
    writes: int
    """How many were acknowledged."""
    at_former_primary: Sequence[str]
    """What ran there once it had power again."""

    @property
    def passed(self) -> bool:
        """Whether no more was lost than the file allows, and nothing ran twice."""
        allowed_s = 0.0 if self.is_planned else self.max_lag_s
        return max(self.lost_s.values()) <= allowed_s and not self.at_former_primary


def site_drill(opened: Opened, run: Callable[[Opened, Operation], int], *, planned: bool = False,
               on_notice: Notify = ignore) -> SiteResult:
    """``run`` carries out an operation, and returns its exit code. The sites end with their roles swapped."""
    primary = opened.at_site("primary")
    assert primary.cluster.sites is not None
    sites = primary.cluster.sites
    location = primary.locate(Via.AUTO)
    if not location.is_disposable:
        raise Refused("a site drill runs only in a lab", hint=f"fournines lab up {opened.file}")

    def carry_out(site: Opened, operation: Operation) -> None:
        if run(site, operation):
            raise DrillError(f"{operation.name} has failed", hint="its own command continues it")

    tenant = asyncio.run(_prepare(primary, on_notice))
    with _client(primary, "credential", tenant) as created:
        credential = {key: _await(created, "id", BACK_S)[key] for key in ("id", "secret")}
    machines = location.machines(primary.cluster).controls
    successor = opened.at_site(sites.other, primary=sites.other)
    with _client(primary, "write", tenant) as written, \
            _client(successor, "return", tenant, credential,
                    lambda found: on_notice(_progress(written, found))) as back:
        first_s = _await(written, "written", BACK_S)["at_s"]
        on_notice("writing, and waiting until the standby has the instance")
        asyncio.run(_await_copy(primary, first_s, sites.max_lag_s))
        if planned:
            operations = switch(opened, sites.other)
        else:
            on_notice(f"power off: every node of the {sites.own} site")
            asyncio.run(_switch_off(machines))
            operations = [(opened.at_site("standby"), promote()), (primary, demote())]
        for site, operation in operations[:-1]:
            carry_out(site, operation)
        api, disks = _await(back, "api", BACK_S), _await(back, "volume", BACK_S)
    on_notice(f"checking that the {sites.own} site serves nothing")
    running = asyncio.run(_after_return(primary, machines, tenant))
    on_notice(f"at the {sites.own} site runs: {', '.join(running) or 'nothing but Ceph'}")
    carry_out(*operations[-1])
    last_s = written[-1]["at_s"]
    return SiteResult(planned, sites.max_lag_s, api["at_s"] - last_s, disks["at_s"] - last_s,
                      lost_s(written, disks), len(written), running)


def lost_s(written: Sequence[Line], disks: Line) -> dict[str, float]:
    """By disk: the time from the newest write that it has to the last one that was acknowledged."""
    lost = {}
    for name in ("root_disk", "volume"):
        kept = [each for each in written if each["written"] <= disks[name]] or written[:1]
        lost[name] = written[-1]["at_s"] - kept[-1]["at_s"]
    return lost


def _progress(written: Sequence[Line], found: Line) -> str:
    """A figure is printed at once, because a later stage may fail."""
    after = f"{found['at_s'] - written[-1]['at_s']:.0f} s after the last write"
    if "api" in found:
        return f"the APIs are back, {after}"
    return f"the instance is back, {after}, and lacks {max(lost_s(written, found).values()):.0f} s of writes"


async def _prepare(primary: Opened, on_notice: Notify) -> TenantSettings:
    async with environment_of(primary, primary.locate(), _ONLY_THE_INSTANCE, on_notice) as env:
        assert env.tenant is not None
        tenant = await env.tenant(on_notice)
    if not tenant.device:
        raise Refused("a site drill needs a volume", hint="add cinder to the services")
    return tenant


@contextmanager
def _client(site: Opened, command: str, tenant: TenantSettings, credential: Mapping[str, str] | None = None,
            on_line: Callable[[Line], None] = ignore) -> Iterator[list[Line]]:
    """Runs ``across_sites.py`` in that site's network. The list grows with what it prints."""
    account, _ = accounts_of(site, site.secrets(site.store()))
    given = {"account": asdict(account), "tenant": asdict(tenant), "credential": credential}
    argv = (*site.locate().client_prefix(site.cluster), sys.executable, "-m",
            "fournines.drills.clients.across_sites", command)
    printed: list[Line] = []

    def read(lines: Iterable[str]) -> None:
        for line in lines:
            printed.append(json.loads(line))
            on_line(printed[-1])

    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        print(json.dumps(given), file=process.stdin, flush=True)
        reading = threading.Thread(target=read, args=(process.stdout,))
        reading.start()
        try:
            yield printed
        finally:
            process.kill()
            reading.join()


def _await(printed: Sequence[Line], key: str, within_s: float) -> Line:
    end_s = time.monotonic() + within_s
    while not (found := [each for each in printed if key in each]):
        if time.monotonic() > end_s:
            raise DrillError(f"the drill's client has not reported {key} within {within_s:g} s",
                             hint="see fournines status")
        time.sleep(0.2)
    return found[0]


async def _await_copy(primary: Opened, since_s: float, max_lag_s: float) -> None:
    """Until the standby has the first write, and the records of the drill's resources, which may be new."""
    probe = standby.report_probe(topology.monitors(primary.cluster)[:1])
    async with connected(primary.locate(), primary.cluster) as nodes:
        while (elapsed_s := time.monotonic() - since_s) < COPIED_S:
            report = (await observe(nodes, (probe,))).first(probe.name)
            if isinstance(report, dict) and not standby.not_covered(report):
                limits_s = {DISKS: min(elapsed_s, max_lag_s), CONTROL_PLANE: elapsed_s}
                lags_s = {part: standby.lag_s(report, part) for part in limits_s}
                if all(lag_s is not None and lag_s <= limits_s[part] for part, lag_s in lags_s.items()):
                    return
            await asyncio.sleep(POLL_S)
    raise Refused(f"the standby has not caught up within {COPIED_S:g} s", hint="see fournines status")


async def _switch_off(machines: Mapping[str, Machine]) -> None:
    await asyncio.gather(*(asyncio.to_thread(machine.power_off) for machine in machines.values()))


async def _after_return(former: Opened, machines: Mapping[str, Machine], tenant: TenantSettings) -> list[str]:
    """Power the site on, and see what runs once every controller's gate has decided."""
    for machine in machines.values():
        await asyncio.to_thread(machine.power_on)
    for machine in machines.values():
        await asyncio.to_thread(machine.wait_up)
    cluster = former.cluster
    async with connected(former.locate(), cluster) as nodes:
        found = []
        for node in cluster.controllers:
            done = await try_run(nodes[node.name], _RUNNING_BEHIND_GATE)
            units = done.stdout.split() if done else ["unknown units"]
            found += [f"{unit} on {node.name}" for unit in units]
        hosts = await instance_hosts.hosts({node.name: nodes[node.name] for node in cluster.computes},
                                           tenant.server_id)
    return [*found, *(f"the instance on {name}" for name in hosts)]
