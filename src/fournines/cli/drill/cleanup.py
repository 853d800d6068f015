"""``fournines drill cleanup``: list the resources that drills have left, ask, and delete them."""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.cli.drill.shared import CloudOption, RegionOption, RunsOption, tell
from fournines.cli.options import Json, MaybeFile, ViaOption, Yes, confirm
from fournines.errors import DrillError, FourninesError
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster
from fournines.operations.drill import drilling
from fournines.operations.drill.drilling import RUNS

if TYPE_CHECKING:
    from fournines.drills.run.cleanup import Cleanup

HAS_CHANGES = 2


def cleanup(
    file: MaybeFile = None, via: ViaOption = Via.AUTO, cloud: CloudOption = "", region: RegionOption = "",
    runs: RunsOption = RUNS,
    dry_run: Annotated[bool, typer.Option(
        "--dry-run", help="List the resources and delete nothing. Exit code 2: there are some.")] = False,
    yes: Yes = False, as_json: Json = False,
) -> int:
    """List the OpenStack resources that drills have created, and delete them.

    After a killed `drill observe`, it finds what that run has left, as recorded in its folder. With
    `--os-cloud`, it finds the resources of every run in the project, named `fournines-drill-TIME-HASH*`.

    Otherwise it finds a cluster's leftovers of jobs, and the instance, volume, network, image and flavor
    that are named `fournines-drills`. The next drill creates them again.

    In a terminal it asks first. Without one, it needs `--yes` only for runs that have no folder in `--runs`,
    because those may still be going elsewhere.

    Examples: `fournines drill cleanup` · `fournines drill cleanup --os-cloud prod --dry-run`
    """
    from fournines.operations.drill.cleanup import has_observed, has_records, left_by_runs, left_in_project

    def finish(cleanups: Sequence[Cleanup], done: str) -> int:
        return _finish(cleanups, done, dry_run=dry_run, yes=yes, as_json=as_json)

    if (cloud and file is not None) or (region and not cloud):
        raise FourninesError("--os-region-name needs --os-cloud, which excludes a cluster file",
                             hint="leave one of them out")
    if cloud:
        found = left_in_project(cloud, runs, region=region, on_notice=tell)
        return finish([found], f"the project {found.project} has no resources of drills")
    # Where only drill observe has run, a lab that is up on this host is not meant.
    only_observed = has_observed(runs) and not Path("cluster.yaml").exists()
    if file is None and (has_records(runs) or only_observed):
        return finish(left_by_runs(runs, on_notice=tell), f"no finished run in {runs} has resources left")
    opened = open_cluster(file)
    with drilling.left_in_cluster(opened, via=via, on_notice=tell) as cleanups:
        return finish(cleanups, f"{opened.cluster.name} has no resources of drills")


def _finish(cleanups: Sequence[Cleanup], done: str, *, dry_run: bool, yes: bool, as_json: bool) -> int:
    """List, ask and delete. ``done`` says that nothing is left."""
    show = tell if as_json else print
    resources = []
    for found in cleanups:
        if found.resources:
            show(f"to delete in the project {found.project}:")
        for resource in found.resources:
            show(f"  {resource.kind} {resource.name}"
                 + (f" ({resource.id})" if resource.id != resource.name else ""))
            resources.append({"project": found.project, **asdict(resource)})
    sys.stdout.flush()   # before the question on stderr

    if dry_run:
        problems = [sentence for found in cleanups for sentence in found.unlisted]
    else:
        unrecorded = [tag for found in cleanups for tag in found.unrecorded]
        if unrecorded:
            tell(f"these runs have no folder here, and may still be going elsewhere: {', '.join(unrecorded)}")
        if resources and (unrecorded or sys.stdin.isatty()):
            confirm("Delete them?", yes=yes, hint="give --yes once those runs have ended")
        problems = drilling.clean_up(cleanups, on_notice=tell)

    if as_json:
        print(json.dumps({"dry_run": dry_run, "resources": resources, "problems": problems}, indent=1))
    if problems:
        raise DrillError(f"not everything could be {'listed' if dry_run else 'deleted'}: {problems[0]}",
                         hint="try again later; an administrator must reset a resource that stays stuck")
    if dry_run and resources:
        return HAS_CHANGES
    show(done)
    return 0
