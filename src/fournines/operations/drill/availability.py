"""Estimate a cluster's availability from recorded drills."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from fournines.audit.spof.model import model_of
from fournines.cluster.topology import Cluster
from fournines.drills.analysis.spec import Spec, drill_from_data
from fournines.drills.run.series import run_folders
from fournines.drills.store.reader import read_run, read_values
from fournines.drills.store.writer import SPEC, VERDICT
from fournines.errors import DrillError
from fournines.layers import SPECS
from fournines.operations.context import open_cluster
from fournines.report.availability.estimate import Estimate, estimate
from fournines.report.availability.measurements import LeftOut, Measurement, measurements_of

NAME_THE_FILE = "name the cluster to estimate with --cluster FILE"


def availability(paths: Sequence[Path], file: Path | None = None) -> Estimate:
    """The estimate from run and series folders, for a cluster file or else for the newest run's cluster."""
    given = None if file is None else open_cluster(file).cluster
    specs: dict[Path, Spec] = {}
    measured: list[Measurement] = []
    left_out: list[LeftOut] = []
    folders = {folder.resolve(): folder for folder in run_folders(paths)}
    for resolved, folder in sorted(folders.items(), key=lambda item: item[0].name):   # by time
        if (folder / SPEC).exists() and not (folder / VERDICT).exists():
            left_out.append(LeftOut(resolved.name, "it has no verdict"))
            continue
        run = read_run(folder)
        specs[folder] = run.spec
        found, unused = measurements_of(run, read_values(folder / SPEC, drill_from_data))
        measured += found
        left_out += unused
    if not specs:
        raise DrillError("none of these runs has a verdict", hint="name another run, or run the drill again")
    cluster = given or _recorded_cluster(specs)
    result = estimate(cluster, measured, left_out, list(_assumptions(cluster, list(specs.values()))))
    if not result.services:
        raise DrillError(f"{cluster.name} has no service that a drill's clients use", hint=NAME_THE_FILE)
    return result


def _recorded_cluster(specs: dict[Path, Spec]) -> Cluster:
    """The last run's cluster. All runs must have the same dependency model."""
    *others, (newest, cluster) = ((folder, _with_settings(folder, spec.cluster))
                                  for folder, spec in specs.items())
    for folder, other in others:
        if (other.name, model_of(other)) != (cluster.name, model_of(cluster)):
            raise DrillError(f"{folder} and {newest} were recorded on different clusters",
                             hint=f"leave one out, or {NAME_THE_FILE}")
    return cluster


def _with_settings(folder: Path, recorded: Cluster) -> Cluster:
    """A run records the layers' settings as plain data, and the dependency model needs their classes."""
    try:
        return replace(recorded, layers={name: TypeAdapter(SPECS[name]).validate_python(settings)
                                         for name, settings in recorded.layers.items()})
    except (KeyError, ValidationError):
        raise DrillError(f"{folder / SPEC} has layers or settings that this version does not know",
                         hint=NAME_THE_FILE) from None


def _assumptions(cluster: Cluster, specs: Sequence[Spec]) -> Iterator[str]:
    """Where the gaps were measured, if that is not on this cluster's real hosts."""
    if any(spec.machines is None or spec.machines for spec in specs):
        yield "Gaps that were measured in a lab also hold on real hosts."
    for name, target_s in dict.fromkeys((spec.cluster.name, spec.cluster.recovery.recover_within_s)
                                        for spec in specs):
        if (name, target_s) != (cluster.name, cluster.recovery.recover_within_s):
            yield (f"Gaps that were measured on {name} with recover_within {target_s:g}s also hold on "
                   f"{cluster.name} with {cluster.recovery.recover_within_s:g}s.")
