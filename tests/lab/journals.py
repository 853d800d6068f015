"""Saves the nodes' journals after a failure, because an unattended run removes its lab."""

from __future__ import annotations

import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.errors import FourninesError
from fournines.lab.process import run

if TYPE_CHECKING:
    from lab.controlplane import ControlPlane

_JOURNAL = ("journalctl", "--output=short-precise", "--lines=30000")


def save_journals(plane: ControlPlane) -> str:
    """Write a file for each node beside the cluster file. Returns a line for the test's report."""
    try:
        machines = plane.lab.machines
    except FourninesError as error:
        return f"no journals were saved: {error}"
    folder = Path(tempfile.mkdtemp(prefix="journals-", dir=plane.file.parent))
    for machine in machines:
        try:
            text = run(machine.enter_argv(_JOURNAL), timeout_s=60).output
        except FourninesError as error:
            text = f"unavailable: {error}\n"
        (folder / f"{machine.name}.log").write_text(text)
    return f"the nodes' journals are in {folder}"
