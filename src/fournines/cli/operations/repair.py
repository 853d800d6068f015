"""``fournines repair``: free tenants' resources that are stuck."""

from __future__ import annotations

from typing import Annotated

import typer

from fournines.cli.options import (
    DryRun,
    JsonOperation,
    MaybeFile,
    SshConfig,
    Verbose,
    ViaOption,
    Yes,
    duration,
)
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster


def add_to(app: typer.Typer) -> None:
    """Register the command."""
    app.command()(repair)


def repair(
    file: MaybeFile = None,
    ids: Annotated[list[str] | None, typer.Option(
        "--id", metavar="ID", help="Repair only this resource. May be repeated.")] = None,
    older_than: Annotated[str | None, typer.Option("--older-than", metavar="TIME", help=(
        "How long a resource must have been in its state. Default: 15m, or 360m where data are copied."))]
    = None,
    dry_run: DryRun = False, yes: Yes = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False,
) -> int:
    """Free the volumes, backups, servers and load balancers that are stuck in a transitional state.

    It changes a resource only if no daemon has its work, and no request for one waits in a queue. It shows
    what each becomes, and asks. It deletes no data, and marks whatever may be half written as failed, so that
    its owner can delete it and try again. Any other resource is named with the reason, and left alone.

    Examples: `fournines repair --dry-run` · `fournines repair --older-than 5m --id 6f1c…`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.repair import repair as operation

    older_than_s = None if older_than is None else duration("--older-than", older_than, "525600m")
    return run_operation(open_cluster(file), operation(ids or (), older_than_s=older_than_s), dry_run=dry_run,
                         yes=yes, as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose)
