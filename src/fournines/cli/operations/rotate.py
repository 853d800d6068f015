"""The commands ``rotate passwords`` and ``rotate corosync``."""

from __future__ import annotations

from typing import Annotated

import typer

from fournines.api.connection import Via, is_lab
from fournines.api.context import open_cluster
from fournines.cli.options import DryRun, JsonOperation, MaybeFile, SshConfig, Verbose, ViaOption
from fournines.cluster.rotation import Accounts


def add_to(rotating: typer.Typer) -> None:
    """Register the commands."""
    rotating.command()(passwords)
    rotating.command()(corosync)


def passwords(
    file: MaybeFile = None,
    only: Annotated[list[Accounts] | None, typer.Option(
        "--only", help="Rotate only this kind of account. May be repeated.")] = None,
    dry_run: DryRun = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False,
) -> int:
    """Give the services new database, broker and Keystone passwords while they keep serving.

    Each service moves between two user names, such as `glance` and `glance-alt`. The new accounts are
    created, the services restart on one node at a time, and the old accounts are removed. An interrupted
    rotation continues when repeated. The passwords of the administrator and of drills stay.

    Examples: `fournines rotate passwords --dry-run` · `fournines rotate passwords --only database`
    """
    from fournines.api.operations.rotation import rotate_passwords
    from fournines.cli.operations.run import run_operation

    opened = open_cluster(file)
    return run_operation(opened, rotate_passwords(only or (), on_lab=is_lab(opened, via)), dry_run=dry_run,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose)


def corosync(file: MaybeFile = None, dry_run: DryRun = False, as_json: JsonOperation = False,
             via: ViaOption = Via.AUTO, ssh_config: SshConfig = None, verbose: Verbose = False) -> int:
    """Replace the key that encrypts Corosync's traffic. No member restarts and no resource moves.

    Example: `fournines rotate corosync`
    """
    from fournines.api.operations.rotation import rotate_corosync_key
    from fournines.cli.operations.run import run_operation

    return run_operation(open_cluster(file), rotate_corosync_key(), dry_run=dry_run, as_json=as_json, via=via,
                         ssh_config=ssh_config, verbose=verbose)
