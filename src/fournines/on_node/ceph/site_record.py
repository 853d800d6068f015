"""Which of two sites is the primary, and the connections to both sites' Ceph.

Each controller has the record as a file, and each site's Ceph has it as an object that the other site reads.
The highest serial number is valid.
"""

from __future__ import annotations

import importlib
import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from fournines.on_node.lib import files
from fournines.on_node.lib.errors import Refused

USER = POOL = "standby"
SETTINGS, RECORD = "/etc/fournines/sites.json", "/var/lib/fournines/primary-site.json"
GATE_UNIT = "fournines-site-gate.service"
SETTLED, PROMOTING, SUPERSEDED = "settled", "promoting", "superseded"
DISKS, CONTROL_PLANE = PARTS = ("disks", "control-plane")
"""The parts of the copy, and the names of the objects that report on them."""
PRIMARY = "primary"
HAS_STANDBY = "has-standby"
"""The primary writes this object before its first copy, without which the standby cannot take over."""
CONNECT_S, OPERATION_S = 10, 120


@dataclass(frozen=True)
class Record:
    """One site's copy."""

    primary: str
    serial: int = 0
    is_planned: bool = False
    """The former primary has handed its images over."""
    phase: str = SETTLED
    """Of this site. A former primary is superseded until it has become the standby."""

    def as_json(self) -> str:
        return json.dumps(asdict(self)) + "\n"


@dataclass(frozen=True)
class Settings:
    """The content of ``SETTINGS``."""

    own: str
    other: str
    pools: list[str]
    """Those that are mirrored, with Glance's first because it has the parents of clones."""
    max_lag_s: float

    @staticmethod
    def load() -> Settings:
        return Settings(**json.loads(Path(SETTINGS).read_bytes()))


def library(name: str) -> Any:
    """``rados`` or ``rbd``, which only nodes have."""
    return importlib.import_module(name)


@contextmanager
def connected(cluster: str = "ceph", user: str = USER) -> Iterator[Any]:
    """To this site's Ceph, or to the named site's. Every operation times out. Errors become Refused."""
    rados = library("rados")
    limits = {"client_mount_timeout": CONNECT_S, "rados_mon_op_timeout": OPERATION_S,
              "rados_osd_op_timeout": OPERATION_S}
    connection = rados.Rados(conffile=f"/etc/ceph/{cluster}.conf", name=f"client.{user}",
                             conf={name: str(value) for name, value in limits.items()})
    try:
        connection.connect()
        yield connection
    except rados.Error as error:
        raise Refused(f"{'Ceph' if cluster == 'ceph' else f'Ceph of the {cluster} site'}: {error}") from None
    finally:
        connection.shutdown()


def get(ceph: Any, name: str) -> Any:
    """An object's JSON. None if it does not exist."""
    try:
        with ceph.open_ioctx(POOL) as pool:
            return json.loads(pool.read(name, 64 << 20) or "null")
    except library("rados").ObjectNotFound:
        return None


def put(ceph: Any, name: str, value: object) -> None:
    """Replace an object in one step."""
    with ceph.open_ioctx(POOL) as pool:
        pool.write_full(name, json.dumps(value).encode())


def in_ceph(ceph: Any) -> Record | None:
    """A site's record. None while it is being built."""
    stored = get(ceph, PRIMARY)
    return None if stored is None else Record(**stored)


def on_this_node() -> Record | None:
    """None before the first apply with two sites has ended."""
    return Record(**json.loads(Path(RECORD).read_bytes())) if Path(RECORD).exists() else None


def keep(record: Record) -> None:
    """Write this node's file."""
    files.write(Path(RECORD), record.as_json())
