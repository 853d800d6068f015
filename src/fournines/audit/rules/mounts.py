"""File systems that both fstab and Pacemaker mount."""

from __future__ import annotations

from fournines.audit.change import Remove
from fournines.audit.cloud import Cloud
from fournines.audit.parsers import fstab
from fournines.audit.parsers.fstab import Mount
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.pacemaker import clusters
from fournines.audit.systems.resources import Primitive
from fournines.findings import Severity


@rule("FSY002", Severity.ERROR, Effect.DATA, "A file system that Pacemaker manages is also mounted at boot",
      consequence="A rebooted node mounts it a second time, which corrupts a local file system, or "
                  "Pacemaker's own mount fails.",
      fix="remove the line from fstab",
      source="ocf_heartbeat_Filesystem(7); fstab(5)")
def mounted_twice(cloud: Cloud) -> Hits:
    managed = [each for cluster in clusters(cloud) for each in cluster.of_type("Filesystem")]
    for file, document in cloud.documents(fstab.Document):
        for mount in document.mounts:
            same = next((each for each in managed if _is(mount, each)), None)
            if same is not None and "noauto" not in mount.options:
                yield Hit(file.at(mount.line), f"{mount.directory} is mounted at boot, and by {same.id}",
                          change=Remove())


def _is(mount: Mount, primitive: Primitive) -> bool:
    device, directory = primitive.parameter("device"), primitive.parameter("directory")
    return (device is not None and device.text == mount.device) or (
        directory is not None and directory.text.rstrip("/") == mount.directory.rstrip("/") != "")
