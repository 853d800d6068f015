"""Boots a container again after ``reboot`` ran inside it. ``drivers/nspawn.py`` starts this.

    python -m fournines.lab.reboot IMAGES LAB_DIRECTORY NODE
"""

from __future__ import annotations

import sys
from pathlib import Path

from fournines.errors import FourninesError
from fournines.lab.drivers.nspawn import NspawnMachine
from fournines.lab.layout import read_layout
from fournines.lab.paths import LabPaths


def main(images: str, directory: str, node: str) -> None:
    """Does nothing if the lab or the machine has been removed meanwhile."""
    paths = LabPaths(Path(directory))
    layout = read_layout(paths.state)
    if layout is not None and node in layout.machines:
        machine = layout.machine(node, Path(images), paths)
        assert isinstance(machine, NspawnMachine)
        machine.finish_reboot()


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except (FourninesError, OSError) as problem:
        sys.exit(f"cannot reboot the machine: {problem}")
