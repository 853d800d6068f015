"""The operation ``site promote``: a restore of the standby's copy of the control plane, beside its disks."""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any, cast

from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.drills.observe.environment import Powered
from fournines.errors import NodeError, Refused
from fournines.layers.ceph import standby, topology
from fournines.layers.common.retired_units import retire
from fournines.on_node.ceph.site_record import PARTS, PROMOTING, SETTLED, Record
from fournines.operations import signals
from fournines.operations.backup.archive import Archive, read_archive
from fournines.operations.backup.instances import report
from fournines.operations.backup.restoring import Restoring
from fournines.operations.backup.streams import Streams, streams
from fournines.operations.backup.unpacking import unpack
from fournines.operations.connection import Via, leave
from fournines.operations.context import Notify, Opened
from fournines.operations.location.choice import named_hosts
from fournines.operations.operation import Context, Local, Operation, Stage, Steps
from fournines.operations.record import primary_site
from fournines.operations.sites import primary_off, roles
from fournines.operations.sites.arrival import Arrival

_HEALTHY_S = 600.0


def promote(*, primary_is_off: bool = False) -> Operation:
    """Make a site the primary. Run it on ``Opened.at_site(SITE, primary=OTHER)``. It changes ``primary`` in
    the cluster file.

    ``primary_is_off`` states that the primary's nodes have no power, where no BMC can tell. The result has
    the times of the copy, and what was lost.
    """
    return Operation("promote the standby", partial(_stages, primary_is_off),
                     "Promote it? What it has not received is lost")


async def fetch_copy(streaming: Streams, hosts: Sequence[str], directory: Path) -> Archive:
    """The standby's newest archive of the control plane, from the first of its controllers that has it."""
    path, reasons = directory / "standby-copy.tar.age", []
    for host in hosts:
        try:
            with path.open("wb") as file:
                await streaming.run(host, "read the copy of the control plane",
                                    standby.command(standby.COPY, "fetch").argv, sink=file.write)
        except NodeError as problem:
            reasons.append(problem.message)
        else:
            return await asyncio.to_thread(read_archive, path)
    raise Refused("\n".join(reasons), hint="name the site, or the controllers, that were the standby")


def unpack_from(hosts: Sequence[str], file: Path, ssh_config: Path | None, on_notice: Notify) -> Opened:
    """Open ``file``. If it or the secret store is missing, it is written from the standby's copy."""
    async def fetch(directory: Path) -> Archive:
        try:
            return await fetch_copy(Streams(transports, asyncio.Event(), on_notice, str), list(transports),
                                    directory)
        finally:
            await leave({}, transports)

    transports = named_hosts(hosts, Via.SSH, ssh_config)
    with tempfile.TemporaryDirectory(prefix="fournines-") as scratch:
        return unpack(signals.run(fetch(Path(scratch)), "run the same command again"), file, on_notice)


async def _stages(primary_is_off: bool, context: Context) -> list[Stage]:
    site, record = roles.sites_of(context).own, await roles.own_record(context)
    if record.primary == site and record.phase == SETTLED:
        context.notice(f"the {site} site is the primary already")
        return []
    if record.primary != site and record.phase != SETTLED:
        raise Refused(f"the {site} site has no copy: it was the primary, and has not become the standby",
                      hint=f"run fournines site demote {site} while the {record.primary} site is up")
    primary_site.edited(context.opened.file, site)
    stages: list[Stage] = []
    if record.primary != site:
        record, stages = await _take_over(context, record, primary_is_off)
    scratch = context.closing.enter_context(tempfile.TemporaryDirectory(dir=context.opened.state))
    async with streams(context) as streaming:
        archive = await fetch_copy(streaming, context.site.controllers, Path(scratch))
    if not record.is_planned:
        await _tell_of_copy(context)
    context.opened = replace(context.opened.at_site(site, primary=site), changes_role=True)
    context.reload()
    arrival = Arrival()
    images = retire("ceph", (standby.MIRROR_UNIT,), context.site.controllers).then(roles.on_images(
        context, "promote", "promote the images", "a copy is read-only, and may have half of a snapshot"))
    restoring = Restoring(archive, records=arrival)
    restore = await restoring.stages(context)
    return [*stages, Local(f"write primary: {site} in {context.opened.file}", partial(_edit_file, site)),
            *(() if restoring.progress.begun else (Steps("take over the disks", images),)), *restore,
            Steps("record the promotion as finished", roles.recording(context, replace(record, phase=SETTLED))
                  .then(roles.on_images(context, "forget-copy", "remove the copy of the control plane",
                                        "it is outdated now")), healthy_within_s=_HEALTHY_S),
            arrival.summary()]


async def _take_over(context: Context, record: Record, is_stated: bool) -> tuple[Record, list[Stage]]:
    """The new record, and the stages that make it valid."""
    site, primary = roles.sites_of(context).own, await roles.other_site(context)
    if primary.record and primary.record.primary == site and primary.record.serial > record.serial:
        taken = replace(primary.record, phase=PROMOTING)
        return taken, [Steps("become the primary", roles.recording(context, taken))]
    machines = await primary_off.to_switch_off(primary, is_stated=is_stated)
    taken = Record(site, record.serial + 1, phase=PROMOTING)
    lost = Work(destroys=("every change at the primary that the standby has not received",))
    # The record comes first: a node that boots after it starts no service.
    return taken, [Steps("become the primary", roles.recording(context, taken) + lost),
                   Local("power off " + name_list(machines) if machines else "check again that the primary "
                         "is off", partial(_ensure_off, machines))]


async def _ensure_off(machines: Mapping[str, Powered], context: Context) -> None:
    await asyncio.gather(*(asyncio.to_thread(machine.power_off) for machine in machines.values()))
    if answering := (await roles.other_site(context)).answering:
        raise Refused(f"these nodes of the former primary run: {name_list(answering)}",
                      hint="power them off, then run the same command again")


async def _tell_of_copy(context: Context) -> None:
    probe = standby.report_probe(topology.monitors(context.opened.cluster))
    found = (await context.observe((probe,))).first(probe.name)
    if not isinstance(found, dict):
        raise Refused(f"cannot read the state of the copy: {found}", hint="see fournines status FILE:standby")
    for part in PARTS:
        copied = cast("dict[str, Any] | None", found[part])
        at = copied and datetime.fromtimestamp(copied["copied_s"], UTC).isoformat(timespec="seconds")
        context.result[f"{part.replace('-', '_')}_copied_at"] = at
        context.notice(f"the copy of the {part.replace('-', ' ')} has every change before {at}" if at
                       else f"it is unknown how old the copy of the {part} is")
    report(context, "not covered at that time", [f"{name}: {why}" for name, why in
                                                 standby.not_covered(found).items()])


async def _edit_file(site: str, context: Context) -> None:
    await asyncio.to_thread(primary_site.write_to_file, context.opened.file, site)
