"""Rehearse a restore: load an archive into a small lab on this host, and ask its APIs for what it holds.

The lab has its own name and addresses, no route out, no Ceph and no running compute. So it needs nothing of
the cloud's hardware, and is as small for a hundred computes as for one.
"""

from __future__ import annotations

import asyncio
import json
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from fournines.blueprint.requests import Failed
from fournines.cluster.defaults import EDITION
from fournines.durable import make_private_directory, write_durably
from fournines.engine import graph
from fournines.engine.compile import Blueprint
from fournines.engine.events import Event
from fournines.engine.plan import Plan
from fournines.errors import FourninesError, Interrupted, Refused, Unreachable
from fournines.layers.backup import rehearsals
from fournines.layers.openstack.services import chosen
from fournines.operations.backup import refusals
from fournines.operations.backup.archive import Archive
from fournines.operations.backup.rehearsal_counts import Count, Counts
from fournines.operations.backup.restoring import Restoring
from fournines.operations.connection import Via, connected
from fournines.operations.context import Notify, Opened, ignore, open_cluster
from fournines.operations.location.choice import temporary_lab
from fournines.operations.operation import Apply, Context, Operation, Stage
from fournines.operations.running import operate

STARTED = ("keystone", "glance", "placement", "nova", "neutron", "cinder")
_NAME_LENGTH = 22   # leaves room for the ending within Galera's limit


@dataclass(frozen=True, slots=True)
class Rehearsal:
    """The result."""

    archive: str
    created: str
    took_s: float
    counts: Mapping[str, Count]
    not_tried: Sequence[str]
    """What the archive has, but the lab does not load or start."""
    problem: str
    """Why it failed. Empty if it passed."""


def rehearse(archive: Archive, *, on_plan: Callable[[Plan], None] = ignore,
             on_event: Callable[[Event], None] = ignore, on_notice: Notify = ignore) -> Rehearsal:
    """Needs root. The lab is removed afterwards. Raises ``LabError`` if this host cannot run it, which says
    nothing about the archive."""
    header, began_s, counts = archive.header, time.monotonic(), Counts()
    if "keystone" not in header.services:
        raise Refused(f"the cluster {header.cluster} has no Keystone to log in to",
                      hint="fournines restore --check verifies its archive")
    with tempfile.TemporaryDirectory(prefix="fournines-rehearsal-") as scratch:
        opened = _small_cloud(archive, Path(scratch))
        datasets = [each for each in opened.site(opened.store()).exchange.datasets
                    if each.name in header.datasets]
        loaded = {each.name: each.title for each in datasets}
        part = replace(archive, header=header.model_copy(update={"datasets": loaded}))
        problem = _problem_of(partial(refusals.refuse_incomplete, part, datasets))
        if not problem:
            with temporary_lab(opened.cluster, opened.hardware(), on_notice):
                problem = _problem_of(partial(_restore, opened, part, counts, on_plan, on_event, on_notice))
    problem = problem or "; ".join(f"the API lists {each.listed} of the archive's {each.in_archive} {kind}"
                                   for kind, each in counts.found.items() if each.listed != each.in_archive)
    not_tried = [*(title for name, title in header.datasets.items() if name not in loaded),
                 *(f"the service {name}" for name in header.services if name not in STARTED)]
    return Rehearsal(str(archive.path), header.created, time.monotonic() - began_s, counts.found, not_tried,
                     problem)


def _problem_of(work: Callable[[], None]) -> str:
    try:
        work()
    except Interrupted:
        raise
    except FourninesError as problem:
        return problem.message
    return ""


def _small_cloud(archive: Archive, directory: Path) -> Opened:
    """Its cluster file, with the archive's release, services and secret store."""
    header = archive.header
    services = [name for name in STARTED if name in header.services]
    nodes: list[dict[str, object]] = [{"name": f"rehearsal{number}", "management": f"192.168.252.{number}"}
                                      for number in (1, 2, 3)]
    networks: dict[str, object] = {"management": {"cidr": "192.168.252.0/24"}}
    layers: dict[str, object] = {"firewall": False, "backup": False,
                                 "api": {"services": services, "workers": 1}}
    if "ovn-northbound.db.gz" in header.datasets:
        networks |= {"tunnel": {"cidr": "192.168.253.0/24"},
                     "external": {"cidr": "192.168.254.0/24", "gateway": "192.168.254.253"}}
        layers["ovn"] = {"floating_range": "192.168.254.100-192.168.254.200", "tunnel_network": "tunnel",
                         "datapath": "userspace"}
        for number, node in enumerate(nodes, start=1):
            node |= {"roles": ["controller", "gateway"], "tunnel": f"192.168.253.{number}",
                     "external": f"192.168.254.{number}"}
    if "nova" in services:
        layers["compute"] = {"hypervisor": "qemu", "disks": "local"}
        nodes[-1]["roles"] = ["controller", "gateway", "compute"]
    file = directory / "cluster.yaml"
    file.write_text(json.dumps({
        "cluster": f"{header.cluster[:_NAME_LENGTH]}-rehearsal", "release": header.release,
        "recovery": {"recover_within": "60s"}, "networks": networks, "vips": {"internal": "192.168.252.100"},
        "tls": False, "nodes": nodes, "layers": layers}, indent=1), encoding="utf-8")
    opened = open_cluster(file, EDITION)
    make_private_directory(opened.state)
    write_durably(opened.secrets_file, archive.files[header.secret_store])
    return opened


def _restore(opened: Opened, archive: Archive, counts: Counts, on_plan: Callable[[Plan], None],
             on_event: Callable[[Event], None], on_notice: Notify) -> None:
    def shortened(stage: Stage) -> Stage:
        if not isinstance(stage, Apply) or (adapt := stage.adapt) is None:
            return stage
        return replace(stage, adapt=lambda whole: _without(_not_for_apis(opened, whole), adapt(whole)))

    async def stages(context: Context) -> list[Stage]:
        return list(map(shortened, await Restoring(archive, records=counts).stages(context)))

    ended = operate(opened, Operation("rehearse a restore", stages), via=Via.LAB, on_plan=on_plan,
                    on_event=on_event, on_notice=on_notice)
    if ended.outcome == "interrupted":
        raise Interrupted("interrupted", hint="nothing is known about the archive")
    if ended.outcome != "done":
        raise Refused(f"the restore failed at the stage: {ended.stage}", hint="see the lines above")


def _not_for_apis(opened: Opened, whole: Blueprint) -> set[str]:
    """The steps that no OpenStack daemon of a controller needs. They would add the lab's own network and
    compute to the restored records."""
    units = [unit for service in chosen(opened.cluster) for unit in service.units]
    wanted, needs = {step for unit in units for step in whole.unit_steps[unit]}, whole.needs
    return needs.keys() - wanted.union(*(graph.ancestors(needs, step) for step in wanted))


def _without(steps: set[str], blueprint: Blueprint) -> Blueprint:
    return replace(blueprint, steps=tuple(step for step in blueprint.steps if step.name not in steps))


def record(opened: Opened, result: Rehearsal, *, via: Via = Via.AUTO, ssh_config: Path | None = None) -> bool:
    """Tell the cluster's controllers, for ``verify`` and ``status``. Returns whether any has taken it."""
    requests = rehearsals.recording(passed=not result.problem, at_s=time.time())

    async def run() -> bool:
        async with connected(opened.locate(via, ssh_config), opened.cluster) as nodes:
            asked = (nodes[node.name].ask(requests) for node in opened.cluster.controllers)
            answers = await asyncio.gather(*asked, return_exceptions=True)
        for answer in answers:
            if isinstance(answer, BaseException) and not isinstance(answer, Unreachable):
                raise answer
        return any(isinstance(answer, list) and not any(isinstance(reply, Failed) for reply in answer)
                   for answer in answers)

    return asyncio.run(run())
