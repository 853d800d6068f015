"""Replace and wipe the disks of a built-in Ceph, and prepare an external one."""

from __future__ import annotations

from dataclasses import replace
from typing import TypeVar

from fournines import layers
from fournines.blueprint.snapshot import Probe
from fournines.cluster.notation import Wrong
from fournines.cluster.wording import proposal
from fournines.engine.compile import exchange
from fournines.errors import Refused
from fournines.layers.ceph import backup, disks, external, health
from fournines.layers.ceph.spec import CephSpec, check_devices
from fournines.layers.ceph.topology import Topology
from fournines.operations.context import Opened
from fournines.operations.operation import Context, Operation, Stage, Steps

Value = TypeVar("Value")


def replace_disk(node: str, osd: int | None = None, device: str = "") -> Operation:
    """Purge an OSD, create one on a blank device, and wait until Ceph has filled it.

    The defaults are the node's only failed OSD, and its only blank device in the cluster file.
    """
    async def stages(context: Context) -> list[Stage]:
        ceph = _with_devices(context, node, device)
        if not context.remembered:
            found = await _read(context, node, health.disks_probe(ceph), health.Disks)
            if not found.contents:
                raise Refused(f"{node} was set up by an earlier version", hint="run fournines apply first")
            if osd is None and not found.failed:
                context.notice(f"{node} has no failed disk. To replace a working one, add --osd")
                return []
            context.remember("osd", _old_osd(node, found, osd))
            if not device:
                context.remember("device", _new_device(node, found))
        if device and device != context.remembered.get("device"):
            named = replace(ceph, spec=CephSpec(devices=(device,)))
            context.remembered["device"] = _new_device(
                node, await _read(context, node, health.disks_probe(named), health.Disks))
        old, new = context.remember("osd", ""), context.remember("device", "")
        if osd is not None and old.split()[0] != str(osd):
            raise Refused(f"the replacement of osd.{old.split()[0]} on {node} is unfinished",
                          hint="finish it first: run the command without --osd")
        if new not in ceph.spec.devices_of(node):
            context.notice(f"the cluster file does not name {new}. Its OSD is found all the same")
        return [Steps(f"replace osd.{old.split()[0]}", disks.replace(ceph, node, old, new)),
                Steps("wait for the recovery", disks.refill(ceph, node))]

    return Operation(f"replace a disk of {node}", stages, "Replace this OSD?")


def _old_osd(node: str, found: health.Disks, number: int | None) -> str:
    chosen = [each for each in dict.fromkeys((*found.failed, *found.osds))
              if (each in found.failed if number is None else each.split()[0] == str(number))]
    if not chosen or (number is None and chosen[1:]):
        numbers = ", ".join(each.split()[0] for each in chosen or found.osds) or "none"
        raise Refused(f"several disks of {node} have failed" if chosen else f"{node} has no osd.{number}",
                      hint=f"give --osd one of: {numbers}")
    return chosen[0]


def _new_device(node: str, found: health.Disks) -> str:
    blank = [path for path, content in found.contents.items() if content == "blank"]
    if blank[1:]:
        raise Refused(f"{node} has several blank devices: {', '.join(blank)}",
                      hint="choose one with --device")
    if not blank:
        raise Refused(f"{node} has no blank device for the new OSD: {'; '.join(found.contents.values())}",
                      hint="insert a disk, and give --device if lsblk shows it under another name. "
                           "fournines ceph wipe-disk empties a used one")
    return blank[0]


def wipe_disk(node: str, device: str, *, destroy_osd: bool = False) -> Operation:
    """Make a used disk blank. Refused if it is in use, or holds an OSD and ``destroy_osd`` is not set."""
    async def stages(context: Context) -> list[Stage]:
        ceph = _with_devices(context, node, device)
        disk = await _read(context, node, disks.used_disk_probe(node, device), disks.UsedDisk)
        if disk.in_use:
            raise Refused(f"{device} of {node} is in use: {disk.in_use}",
                          hint="nothing was changed. Check the name with lsblk: it can change at each boot")
        if disk.clusters and not destroy_osd:
            whose = "this cluster" if ceph.fsid in disk.clusters else "another cluster, which may need it"
            raise Refused(f"{device} of {node} holds an OSD of {whose}: {disk.content}",
                          hint="to wipe it all the same, add --destroy-osd")
        return [Steps(f"wipe {device}", disks.wipe(ceph, node, device, disk))]

    return Operation(f"wipe {device} of {node}", stages, "Wipe this disk?")


def _with_devices(context: Context, node: str, device: str) -> Topology:
    ceph = backup.built_in(context.site)
    if ceph is None:
        raise Refused("the cluster has no built-in Ceph", hint="use the tools of the one that has the disk")
    if node not in ceph.storage:
        raise Refused(f"{node} is not a storage node", hint=proposal(node, list(ceph.storage)))
    if ceph.spec.file_bytes_of(node):
        raise Refused(f"the OSD of {node} is on a file, not on a disk",
                      hint="reinstall the node, and run fournines node replace")
    try:
        check_devices((device,) if device else ())
    except Wrong as wrong:
        raise Refused(f"the command {wrong.what}", hint=wrong.instead) from None
    return ceph


async def _read(context: Context, node: str, probe: Probe, kind: type[Value]) -> Value:
    value = (await context.observe([probe], [(node, probe.name)])).value(node, probe.name)
    if not isinstance(value, kind):
        raise Refused(f"cannot inspect the disks of {node}: {value}", hint="nothing was changed")
    return value


def external_setup(opened: Opened) -> tuple[str, ...]:
    """The shell commands that create the pools and users of the cluster file in an external Ceph."""
    spec = opened.cluster.spec(CephSpec)
    if spec is None or spec.external is None:
        raise Refused("the cluster has no external Ceph",
                      hint="write external: {config: ceph/ceph.conf, keyrings: ceph} in the layer ceph")
    clients = exchange(opened.cluster, opened.timers, layers.LAYERS).rbd_clients
    return external.setup_commands(spec, clients)
