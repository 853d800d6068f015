"""The files of the storage layer: DRBD's configuration and the node scripts."""

from __future__ import annotations

import json
import shlex

from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import NODE_PYTHON
from fournines.blueprint.scripts import script
from fournines.blueprint.volumes import MirroredVolume
from fournines.formats import drbd
from fournines.layers.common.layer import Site
from fournines.layers.drbd.spec import StorageSpec

COMMON = "/etc/drbd.d/global_common.conf"
SCRIPT, FENCE_SCRIPT = "/usr/lib/fournines/drbd_device.py", "/usr/lib/fournines/fence_peer.py"
SETTINGS_FILE = "/etc/fournines/storage.json"
UNIT = "drbd.service"
# The promotion score that ocf:linbit:drbd sets for a healthy replica (see resources.py). Its monitor runs
# only twice a minute, and a resynced replica could not be promoted until then.
EAGER = "attrd_updater --name=master-p_drbd_$DRBD_RESOURCE --update=10000"
FENCE, UNFENCE = shlex.join((*NODE_PYTHON, FENCE_SCRIPT)), "/usr/lib/drbd/crm-unfence-peer.sh"
EXTENT_MIB = 4
BUSY_RESYNC_DIVISOR = 4


def files(site: Site, spec: StorageSpec) -> tuple[NodeFile, ...]:
    """Everything that the layer writes on a node, the same on both."""
    return (
        NodeFile(COMMON, drbd.emit(common(site, spec)).encode()),
        *(NodeFile(f"/etc/drbd.d/{each.name}.res", drbd.emit(resource(site, each)).encode())
          for each in spec.resources),
        NodeFile(SETTINGS_FILE, (json.dumps(settings(spec), indent=1) + "\n").encode()),
        *(script("drbd", path) for path in (SCRIPT, FENCE_SCRIPT)))


def options(site: Site, spec: StorageSpec) -> dict[str, str]:
    """The settings of all running resources, by keyword, as ``drbdsetup show`` prints them."""
    (_, made) = common(site, spec).sections
    told = {each.keyword: each.value for name in ("net", "disk") for section in made.all(name)
            for each in section.statements}
    return told | {"resync-rate": f"{spec.resync_mib_s * 1024}k"}


def common(site: Site, spec: StorageSpec) -> drbd.Document:
    """global_common.conf for DRBD 8.4, the version in Debian's kernel."""
    timers = site.timers

    def tenths(name: str) -> int:
        return round(timers.seconds(name) * 10)

    return drbd.document(
        drbd.section("global", [("usage-count", False), ("udev-always-use-vnr",)]),
        drbd.section("common", [
            drbd.section("net", [
                # A write is acknowledged once it is on both disks.
                ("protocol", "C"),
                ("timeout", tenths("drbd.timeout")),
                ("ping-int", round(timers.seconds("drbd.ping_interval"))),
                ("ping-timeout", tenths("drbd.ping_timeout")),
                ("connect-int", round(timers.seconds("drbd.connect_interval"))),
                ("ko-count", timers.count("drbd.ko_count")),
                ("max-buffers", 8000),
                # The checksum for `drbdadm verify`.
                ("verify-alg", "crc32c"),
                # A split-brain is never resolved automatically. The operator decides which data to discard.
                ("after-sb-0pri", "disconnect"),
                ("after-sb-1pri", "disconnect"),
                ("after-sb-2pri", "disconnect"),
            ]),
            drbd.section("disk", [
                # Writes block when the peer is silent, until it is known to be fenced.
                ("fencing", "resource-and-stonith"),
                # A failed disk is detached, and the peer's is used over the network. There is no
                # disk-timeout, because DRBD's manual warns that it can corrupt memory.
                ("on-io-error", "detach"),
                # A fixed rate, because the dynamic controller starts slowly each time.
                ("c-plan-ahead", 0),
                ("resync-rate", f"{spec.resync_mib_s}M"),
                # Under application I/O, DRBD throttles a resync to this. Its default is 250 KiB/s.
                ("c-min-rate", f"{spec.resync_mib_s * 1024 // BUSY_RESYNC_DIVISOR}k"),
                ("al-extents", spec.activity_log_mib // EXTENT_MIB),
            ]),
            drbd.section("handlers", [
                ("fence-peer", FENCE),
                # These run only after a resync, one on each side. If none follows, as after a brief
                # disconnect without writes, the peer stays banned and verify reports it.
                ("unfence-peer", UNFENCE),
                ("after-resync-target", f"{UNFENCE}; {EAGER}"),
            ]),
        ]))


def resource(site: Site, volume: MirroredVolume) -> drbd.Document:
    """A .res file with the addresses of the replication network."""
    return drbd.document(drbd.section(f"resource {volume.name}", [
        ("device", "minor", volume.minor),
        ("disk", volume.disk),
        ("meta-disk", "internal"),
        *(drbd.section(f"on {node.name}", [("address", "ipv4", f"{node.replication}:{volume.port}")])
          for node in site.cluster.controllers)]))


def settings(spec: StorageSpec) -> dict[str, object]:
    """The settings of the node scripts."""
    return {"devices": [{"name": each.name, "minor": each.minor, "disk": each.disk,
                         "filesystem": each.filesystem, "clone": each.promoted_id,
                         "existing_data": each.existing_data}
                        for each in spec.resources]}
