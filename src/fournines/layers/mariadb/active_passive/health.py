"""Probes and invariants for the active-passive MariaDB."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.boot_disabled import BootDisabled, on_one_node
from fournines.blueprint.contribution import Invariant, Members, Singleton
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import Answers, Either, Fact, Not, OnAny, OnEvery
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.resources import Runs
from fournines.blueprint.running_config import RunningConfig
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.unit_active import active
from fournines.blueprint.volumes import Volume
from fournines.distros import Layout
from fournines.findings import Severity
from fournines.layers.mariadb.active_passive.resources import MARIADB
from fournines.layers.mariadb.artifacts import (
    ACCOUNTS_SCRIPT,
    DATA_SCRIPT,
    DROP_IN,
    MARIADB_UNIT,
    server_file,
)
from fournines.layers.mariadb.health import ACCOUNTS, parse_accounts

DATA, BOOT, READY = "database.data", "database.boot", "database.ready"


@dataclass(frozen=True, slots=True)
class Data:
    """The data directory as one node sees it."""

    made: bool
    """This node has seen a data directory on the volume."""
    own: tuple[str, ...]
    """Local databases under the mount point. Empty while the volume is mounted."""


@replies.json_text("unexpected output of mysql_data.py")
def parse_data(said: Any) -> Data:
    """From ``mysql_data.py facts``."""
    return Data(bool(said["made"]), tuple(map(str, said["own"])))


def left(nodes: tuple[str, ...]) -> BootDisabled:
    """MariaDB's unit."""
    return BootDisabled(BOOT, (MARIADB_UNIT,), nodes)


def effective(nodes: tuple[str, ...]) -> RunningConfig:
    """The configuration that MariaDB was started with."""
    return RunningConfig("database", "mariadb", MARIADB, (MARIADB_UNIT,), nodes)


def probes(nodes: tuple[str, ...], files: Mapping[str, Sequence[NodeFile]],
           layout: Layout | None = None) -> tuple[Probe, ...]:
    """The probes for both nodes. ``files`` are the rendered files by node."""
    def run(script: str) -> dict[str, Run]:
        return dict.fromkeys(nodes, Run((*NODE_PYTHON, script, "facts"), timeout_s=10))

    return (Probe(ACCOUNTS, run(ACCOUNTS_SCRIPT), parse_accounts), Probe(DATA, run(DATA_SCRIPT), parse_data),
            active(READY, MARIADB_UNIT, nodes),
            left(nodes).asked(), effective(nodes).asked(files, (server_file(layout or Layout()), DROP_IN)))


def invariants(nodes: tuple[str, ...]) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    return (
        on_one_node("the database", MARIADB, nodes),
        # Pacemaker reports its last monitor's result, and runs no monitors during maintenance.
        Invariant("the database is ready", OnAny(nodes, Fact(READY)),
                  f"see crm_mon -1, and journalctl -u {MARIADB_UNIT} on the node that runs it",
                  service="database"),
        left(nodes).invariant("mariadb.service is disabled at boot"),
        effective(nodes).invariant(),
        # The monitor then accepts any response, because that is no reason to restart a serving database.
        Invariant("root can log in through the socket where MariaDB runs",
                  OnEvery(nodes, Either((Not(Runs(MARIADB, nodes)), Answers(ACCOUNTS)))),
                  "until then its monitor cannot read a row, and no accounts are created. Log in with the "
                  "password and run: ALTER USER root@localhost IDENTIFIED VIA unix_socket OR "
                  "mysql_native_password USING PASSWORD('...')", Severity.WARNING),
    )


def singletons(nodes: tuple[str, ...]) -> tuple[Singleton, ...]:
    """The node that runs the database."""
    return (Singleton("database", Runs(MARIADB, nodes), nodes),)


def membership(volume: Volume, nodes: tuple[str, ...]) -> Members:
    """One node with all data is enough."""
    return Members("database", volume.has_data, nodes, 1)
