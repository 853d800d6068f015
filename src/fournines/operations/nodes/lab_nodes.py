"""Keeps a running lab's machines in step with the operations on its cluster. Real hosts are not affected."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING

from fournines.lab.paths import Paths
from fournines.operations.connection import Via, is_lab
from fournines.operations.context import Notify, Opened

if TYPE_CHECKING:
    from fournines.lab.lab import Lab


def boot_added_machines(opened: Opened, via: Via, on_notice: Notify) -> None:
    """Create and boot a machine for each node that the file has gained."""
    if is_lab(opened, via):
        _lab(opened, on_notice).add_machines(opened.hardware())


def discard_machine(opened: Opened, via: Via, node: str, on_notice: Notify) -> None:
    """Delete the machine of a node that has been removed from the file and from the cluster."""
    if is_lab(opened, via):
        _lab(opened, on_notice).discard(node)


def predates_lab(opened: Opened, via: Via, began: str) -> bool:
    """Whether a run that began at this UTC time, in ISO format, was on the machines of an earlier lab."""
    if not is_lab(opened, via):
        return False
    created = datetime.fromtimestamp(int(Paths().lab(opened.cluster.name).key.stat().st_mtime), UTC)
    return began < created.strftime("%Y-%m-%dT%H:%M:%S")


def _lab(opened: Opened, on_notice: Notify) -> Lab:
    from fournines.lab.lab import Lab

    return Lab(opened.cluster, progress=lambda event: None if event.detail
               else on_notice(f"lab machine {event.about}: {event.message}"))
