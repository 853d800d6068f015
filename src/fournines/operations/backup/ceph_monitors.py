"""Rebuild the monitors of a built-in Ceph cluster from its OSDs, which a backup does not hold.

A copy of a monitor's store would be older than the OSDs' maps, so none is taken. Source: Ceph's
"Troubleshooting Monitors", Recovery using OSDs.
"""

from __future__ import annotations

import tempfile
from collections.abc import Sequence
from functools import partial
from typing import IO

from fournines.blueprint.node_names import name_list
from fournines.distros import ceph as release
from fournines.errors import Refused
from fournines.layers.ceph import backup, existing_data, trees
from fournines.on_node.backup.data_command import CHUNK_BYTES
from fournines.operations.backup.streams import streams
from fournines.operations.operation import Context, Local, Stage, Steps


async def stages(context: Context, empty_ceph: bool) -> list[Stage]:
    """None without a built-in Ceph. Raises ``Refused`` unless ``empty_ceph`` agrees with the disks."""
    ceph = backup.built_in(context.site)
    if ceph is None:
        if empty_ceph:
            raise Refused("--empty-ceph has no effect: the cluster has no built-in Ceph", hint="leave it out")
        return []
    snapshot = await context.observe([backup.osd_probe(ceph), trees.probe(ceph.servers),
                                      existing_data.probe(ceph.servers)])
    found = {node: snapshot.value(node, backup.HAS_OSDS) for node in ceph.storage}
    for node, value in found.items():
        if not isinstance(value, bool):
            raise Refused(f"cannot tell whether {node} has OSDs: {value}",
                          hint="it may have the newest maps: bring it back, or remove it from the file")
    holders = [node for node, value in found.items() if value]
    if holders and empty_ceph:
        raise Refused(f"--empty-ceph was given, but there are OSDs on {name_list(holders)}",
                      hint="leave it out to keep their data, or wipe those devices")
    if not holders and not empty_ceph:
        raise Refused("no storage node has an OSD, and a backup does not hold the data in Ceph",
                      hint="attach the OSDs' disks. If they are lost, add --empty-ceph: images, volumes and "
                           "servers are then listed, but have no data")
    if not holders:
        return []
    if any(trees.GetsLinks(ceph).evaluate(snapshot, node).truth for node in ceph.servers):
        context.notice(f"the reinstalled nodes get Ceph {release.lock().version}. If the OSDs had an earlier "
                       "release, they cannot return to it; run fournines upgrade after the restore")
    if "compute" in context.opened.cluster.layers:
        context.notice("running instances lose their Ceph sessions, so the restore ends with a hard reboot "
                       "of each that has a disk in Ceph")
    return [Steps("stop the OSDs", backup.before_rebuild(ceph, holders)),
            Local(f"rebuild Ceph's monitor on {ceph.monitors[0]} from the OSDs on {name_list(holders)}",
                  partial(_rebuild, backup.rebuild_commands(context.site, ceph, holders)))]


async def _rebuild(commands: Sequence[tuple[str, tuple[str, ...]]], context: Context) -> None:
    """Each command's output is the next one's input: the store, to which every node adds its maps."""
    def relay() -> IO[bytes]:
        return tempfile.TemporaryFile(dir=context.opened.state)

    async with streams(context) as streaming:
        with relay() as store, relay() as grown:
            for node, argv in commands:
                await streaming.run(node, "rebuild the monitor's store", argv, sink=grown.write,
                                    source=iter(partial(store.read, CHUNK_BYTES), b""))
                store, grown = grown, store
                store.seek(0)
                grown.seek(0)
                grown.truncate()
