"""A cluster file for real servers, as its lab runs it. A lab decides that once, when it is created."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from fournines.durable import write_durably
from fournines.errors import LabError
from fournines.lab.paths import Paths
from fournines.operations.connection import Via, is_real
from fournines.operations.context import Notify, Opened


def as_reached(opened: Opened, via: Via, ssh_config: Path | None = None) -> Opened:
    """With the lab's substitutes, if these are the nodes of a lab that has them."""
    if not opened.has_lab or is_real(opened, via, ssh_config) or not _note(opened).exists():
        return opened
    return _substituted(opened, has_uml=_lab_has_uml(opened))[0]


def for_lab(opened: Opened, on_notice: Notify, *, keep_settings: bool, own_kernel: bool = False) -> Opened:
    """What ``lab up`` builds. Raises ``LabError`` if the running lab was created with other settings."""
    from fournines.lab.layout import Driver, machines_of
    from fournines.lab.substitutes import is_written_for_a_lab

    if opened.has_lab:
        if not _note(opened).exists():
            return opened
        if keep_settings:
            raise LabError(f"lab {opened.cluster.name} was created without --keep-settings",
                           hint="take it down and up again")
        has_uml = _lab_has_uml(opened)
    elif keep_settings or is_written_for_a_lab(opened.cluster):
        return opened
    else:
        trial = _substituted(opened, has_uml=False)[0]
        machines = machines_of(trial.cluster, trial.hardware(), own_kernel=own_kernel)
        has_uml = any(made.driver is Driver.UML for made in machines.values())
    changed, differences = _substituted(opened, has_uml=has_uml)
    if not differences:
        return opened
    on_notice("\n  ".join(("unlike the cluster file, and without --keep-settings, the lab has:",
                           *differences)))
    return changed


def note_substitutes(opened: Opened) -> None:
    """Record in the running lab that it was built from this result of ``for_lab``."""
    if opened.substitute:
        write_durably(_note(opened), b"")


def _note(opened: Opened) -> Path:
    return Paths().lab(opened.cluster.name).directory / "substitutes"


def _lab_has_uml(opened: Opened) -> bool:
    from fournines.lab.lab import Lab
    from fournines.lab.layout import Driver

    return Driver.UML in Lab(opened.cluster).drivers.values()


def _substituted(opened: Opened, *, has_uml: bool) -> tuple[Opened, tuple[str, ...]]:
    from fournines.cluster.timers import derive
    from fournines.lab.substitutes import substituted

    cluster, differences = substituted(opened.cluster, has_uml=has_uml)
    return replace(opened, cluster=cluster, timers=derive(cluster),
                   substitute=lambda other: substituted(other, has_uml=has_uml)[0]), differences
