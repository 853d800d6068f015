"""DRBD: options of the backing disk that its manual calls dangerous."""

from __future__ import annotations

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.drbd import Resource, Setting, resources
from fournines.findings import Severity

MANUAL = "drbd.conf(5)"


@rule("DRB105", Severity.WARNING, Effect.DATA, "Requests to a slow disk are aborted",
      consequence="A read that the disk completes after the abort overwrites unrelated memory: the kernel "
                  "panics, or data is corrupted.",
      fix="remove disk-timeout, and let the cluster manager fence a node whose disk hangs",
      source=f"{MANUAL}, disk-timeout")
def disk_timeout(cloud: Cloud) -> Hits:
    for resource in resources(cloud):
        limit = resource.setting("disk", "disk-timeout")
        if limit is not None and limit.value != "0":
            yield Hit(limit.at, f"disk-timeout is {limit.value} tenths of a second")


def _switched_off(resource: Resource, name: str) -> Setting | None:
    """``name no;``, or ``no-name;`` as DRBD 8.3 writes it."""
    setting = resource.setting("disk", name)
    return resource.setting("disk", f"no-{name}") if setting is None else None if setting.on else setting


@rule("DRB106", Severity.ERROR, Effect.DATA, "Writes are not ordered",
      consequence="Dependent writes reach the disks in any order: after a crash or a failover the file "
                  "system may be corrupt.",
      fix="remove disk-drain no", source=f"{MANUAL}, disk-barrier, disk-flushes, disk-drain")
def no_ordering(cloud: Cloud) -> Hits:
    for resource in resources(cloud):
        drain, barrier = _switched_off(resource, "disk-drain"), resource.setting("disk", "disk-barrier")
        if drain is not None and _switched_off(resource, "disk-flushes") and not (barrier and barrier.on):
            yield Hit(drain.at, "disk-drain, disk-flushes and disk-barrier are all off")
