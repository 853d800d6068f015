"""For ``fournines lab``: the settings that a lab is built with, and its notes for later commands."""

from __future__ import annotations

from pathlib import Path

from fournines.durable import write_durably
from fournines.errors import LabError
from fournines.operations.context import Notify, Opened, open_cluster
from fournines.operations.location.choice import default_file
from fournines.operations.location.lab import InLab, cluster_files


def for_lab(opened: Opened, on_notice: Notify, *, keep_settings: bool, own_kernel: bool = False) -> Opened:
    """What ``lab up`` builds. Raises ``LabError`` if the running lab was created with other settings."""
    from fournines.lab.layout import Driver, machines_of
    from fournines.lab.substitutes import is_written_for_a_lab, substituted

    lab = InLab(opened.cluster.site_name)
    if lab.is_up:
        if not lab.substitutes_note.exists():
            return opened
        if keep_settings:
            raise LabError(f"lab {opened.cluster.site_name} was created without --keep-settings",
                           hint="take it down and up again")
        has_uml = lab.has_uml()
    elif keep_settings or is_written_for_a_lab(opened.cluster):
        return opened
    else:
        trial = opened.with_settings(lambda cluster: substituted(cluster, has_uml=False)[0])
        machines = machines_of(trial.cluster, trial.hardware(), own_kernel=own_kernel)
        has_uml = any(made.driver is Driver.UML for made in machines.values())
    _, differences = substituted(opened.cluster, has_uml=has_uml)
    if not differences:
        return opened
    on_notice("\n  ".join(("unlike the cluster file, and without --keep-settings, the lab has:",
                           *differences)))
    return opened.with_settings(lambda cluster: substituted(cluster, has_uml=has_uml)[0])


def leave_notes(opened: Opened) -> None:
    """Record in the running lab that it was built from this result of ``for_lab``."""
    lab = InLab(opened.cluster.site_name)
    if opened.substitute:
        write_durably(lab.substitutes_note, b"")
    write_durably(lab.file_note, str(opened.file.resolve()).encode())


def labs_of(file: Path | None) -> tuple[str, ...]:
    """The names of the labs built from the file, even if it has since been changed or removed.

    If there is no such lab, the name of the file's cluster.
    """
    path = file or default_file()
    made = tuple(name for name, noted in cluster_files().items() if noted == path.resolve())
    return made or (open_cluster(path).cluster.site_name,)
