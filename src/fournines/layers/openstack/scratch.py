"""A file system of a fixed size for a service that copies tenants' images to the controller.

Neither Glance nor Cinder limits the sum of those copies. Each gets its own, because a staged image stays for
as long as its owner likes.
"""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Cluster
from fournines.formats import systemd
from fournines.layers.openstack import settings

HOME, SCRIPT = "/var/lib/fournines-scratch", "/usr/lib/fournines/mount_scratch"


def directory(cluster: Cluster, service: str) -> str:
    """Where the service keeps the copies. It creates its own directories there."""
    return f"{HOME if settings.spec_of(cluster).scratch else '/var/lib'}/{service}"


def is_on_disk(cluster: Cluster) -> bool:
    """Whether it needs loop devices and mkfs.ext4."""
    scratch = settings.spec_of(cluster).scratch
    return scratch is not None and not scratch.in_memory


def files(cluster: Cluster) -> Iterator[NodeFile]:
    """The script, if it is used."""
    if settings.spec_of(cluster).scratch:
        yield script("openstack", SCRIPT)


def before_start(cluster: Cluster, service: str) -> tuple[str, ...]:
    """For ``ExecStartPre`` of the units that write there. The plus sign runs it as root."""
    scratch = settings.spec_of(cluster).scratch
    if scratch is None:
        return ()
    medium = "memory" if scratch.in_memory else "disk"
    command = (SCRIPT, directory(cluster, service), service, f"{scratch.size_gib}G", medium)
    return (f"+{systemd.command(command)}",)
