"""Every command that a live audit runs. Each reports state and changes nothing."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeAlias

from fournines.audit.systems import galera

_STATUS = "SHOW GLOBAL STATUS WHERE Variable_name LIKE 'wsrep\\_%' OR Variable_name = 'Uptime'"


Of: TypeAlias = Callable[[str, object], bool]
"""Whether a file belongs to the component that a command reports on. It gets the file's path and its
document, which is None if the file could not be read."""


@dataclass(frozen=True, slots=True)
class Command:
    """A command whose output is audited as the file ``name``. Empty output is not audited.

    Its failure is reported only on nodes with a file that ``of`` matches, because other nodes need not have
    the program.
    """

    name: str
    argv: tuple[str, ...]
    of: Of


def _with(part: str) -> Of:
    return lambda path, document: part in path


def _never(path: str, document: object) -> bool:
    return False


def _databases(path: str, document: object) -> bool:
    return path.endswith(".cnf") if document is None else galera.serves(document)


COMMANDS = (
    Command("crm_mon.xml", ("crm_mon", "--one-shot", "--output-as=xml", "--inactive", "--failcounts",
                            "--fence-history=3"), _with("/corosync.conf")),
    # for DRBD 8.4, whose drbdsetup has no JSON output
    Command("proc/drbd", ("cat", "/proc/drbd"), _with(".res")),
    # Otherwise drbdsetup would load the kernel module.
    Command("drbdsetup-status.json",
            ("find", "/proc/drbd", "-maxdepth", "0", "-exec", "grep", "-q", "^version: 9", "{}", ";",
             "-exec", "drbdsetup", "status", "--json", ";"), _never),
    Command("wsrep-status.txt", ("mariadb", "--no-defaults", "--batch", "--skip-column-names",
                                 f"--execute={_STATUS}"), _databases),
    Command("systemd-units.txt",
            ("systemctl", "show", "--property=Id,ActiveState,UnitFileState", "*.service"), _never),
)
