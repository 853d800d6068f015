"""The settings of Cinder's back ends and backups."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Annotated

from fournines.cluster.changes.impact import Harmless, disruptive, impossible
from fournines.cluster.notation import DOMAIN_VALUE_PATTERN, Wrong, shown

_POOL = r"[A-Za-z0-9][A-Za-z0-9_-]{0,62}"
_SHARE = r"[A-Za-z0-9][A-Za-z0-9.-]*:/[\w./-]*"
_DRIVER = r"[A-Za-z_]\w*(\.[A-Za-z_]\w*)+"
_PACKAGE = r"[a-z0-9][a-z0-9.+-]+"
_MOVED = impossible("its volumes would stay behind",
                    "add another back end, and move them with openstack volume set --type")
_ZONE = disruptive("existing volumes keep their availability zone")
_ELSEWHERE = disruptive("existing backups can no longer be restored")


def _check(key: str, value: str, pattern: str, example: str) -> None:
    if value and not re.fullmatch(pattern, value, re.ASCII):
        raise Wrong(f"has {key} {shown(value)}", f"write something like {example}")


@dataclass(frozen=True, slots=True)
class VolumeBackend:
    """A further back end of Cinder, with a volume type of the same name. Write one of pool, nfs and driver.

    pool: an RBD pool in the cloud's Ceph. nfs: an NFS share, as HOST:/PATH. driver: the Python class of
    another driver, whose options go under config, in the section of the back end's name.
    active_active: whether that driver supports running on all controllers at once. Otherwise one controller
    at a time runs it. packages: what it needs on the controllers and computes, such as open-iscsi.
    zone: its availability zone.
    """

    pool: Annotated[str, _MOVED] = ""
    nfs: Annotated[str, _MOVED] = ""
    driver: Annotated[str, _MOVED] = ""
    active_active: Annotated[bool, _MOVED] = False
    packages: Harmless[tuple[str, ...]] = ()
    zone: Annotated[str, _ZONE] = ""

    def __post_init__(self) -> None:
        if sum(map(bool, (self.pool, self.nfs, self.driver))) != 1:
            raise Wrong("needs exactly one of pool, nfs and driver", "for example, write {pool: fast}")
        if not self.driver and (self.active_active or self.packages):
            raise Wrong("has active_active or packages without driver", "remove them")
        _check("pool", self.pool, _POOL, "volumes-fast")
        _check("nfs", self.nfs, _SHARE, "filer.example.org:/cinder")
        _check("driver", self.driver, _DRIVER, "cinder.volume.drivers.netapp.common.NetAppDriver")
        for package in self.packages:
            _check("the package", package or " ", _PACKAGE, "open-iscsi")
        if self.zone and not re.fullmatch(DOMAIN_VALUE_PATTERN, self.zone):
            raise Wrong(f"has zone {shown(self.zone)}", "write a name such as room-1")

    @property
    def is_clustered(self) -> bool:
        """Whether every controller runs it."""
        return bool(self.pool) or self.active_active


@dataclass(frozen=True, slots=True)
class VolumeBackups:
    """cinder-backup, and where it keeps the backups. {} is the pool backups in the cloud's Ceph.

    pool: another RBD pool. nfs: an NFS share, as HOST:/PATH. swift: the owner's account in Swift.
    """

    pool: Annotated[str, _ELSEWHERE] = ""
    nfs: Annotated[str, _ELSEWHERE] = ""
    swift: Annotated[bool, _ELSEWHERE] = False

    def __post_init__(self) -> None:
        if sum(map(bool, (self.pool, self.nfs, self.swift))) > 1:
            raise Wrong("has more than one of pool, nfs and swift", "keep one")
        _check("pool", self.pool, _POOL, "backups")
        _check("nfs", self.nfs, _SHARE, "filer.example.org:/backups")

    @property
    def rbd_pool(self) -> str:
        """Empty if the backups are not in Ceph."""
        return "" if self.nfs or self.swift else self.pool or "backups"
