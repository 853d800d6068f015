"""Removes a lab by its name and its files alone, because its cluster file may have changed or be gone."""

from __future__ import annotations

import contextlib
import fcntl
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

from fournines.durable import PRIVATE_DIRECTORY
from fournines.errors import Refused
from fournines.lab.bmc import control as bmc
from fournines.lab.drivers.nspawn import NspawnMachine
from fournines.lab.events import Event, Progress, silently
from fournines.lab.network.bridges import LabLinks
from fournines.lab.paths import Paths


def take_down(name: str, everywhere: Paths, progress: Progress = silently) -> None:
    """Power off and remove processes, mounts, network, control groups and disks. The image stays."""
    if not everywhere.lab(name).directory.exists():
        LabLinks(name, (), ()).remove()
        return
    with alone(name, everywhere):
        remove(name, everywhere, progress)


def remove(name: str, everywhere: Paths, progress: Progress) -> None:
    """Like ``take_down``, for a caller that already holds the lab's lock."""
    paths, lab_links = everywhere.lab(name), LabLinks(name, (), ())
    bmc.stop(paths.bmc)   # first, so that it cannot power a machine on again
    if paths.nodes.is_dir():
        for entry in sorted(paths.nodes.iterdir()):
            progress(Event(entry.name, "power off"))
            # Powering off is the same for every driver.
            NspawnMachine(name, entry.name, {}, paths.node(entry.name), lab_links, Path()).power_off()
    lab_links.remove()
    shutil.rmtree(paths.directory)


@contextlib.contextmanager
def alone(name: str, everywhere: Paths) -> Iterator[None]:
    """Lock the lab's directory, creating it if needed, against other commands that change the lab."""
    directory = everywhere.lab(name).directory
    everywhere.labs.mkdir(parents=True, exist_ok=True)
    with contextlib.suppress(FileExistsError):
        directory.mkdir(PRIVATE_DIRECTORY)
    busy = Refused(f"another command is changing lab {name}", hint="wait until it has finished")
    try:
        descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    except FileNotFoundError:
        raise busy from None
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        if not os.fstat(descriptor).st_nlink:   # it was taken down between our open and our lock
            raise busy
        yield
    except BlockingIOError:
        raise busy from None
    finally:
        os.close(descriptor)
