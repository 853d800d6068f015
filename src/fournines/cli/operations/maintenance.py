"""The commands for maintenance: node drain, node evacuate, node resume and reboot."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from fournines.cli.operations import node as node_group
from fournines.cli.options import (
    ClusterOption,
    DryRun,
    JsonOperation,
    MaxBatch,
    MaxFailed,
    MaybeFile,
    SshConfig,
    Verbose,
    ViaOption,
    WorkTimeout,
    Yes,
    duration,
    open_for_restarts,
)
from fournines.errors import FourninesError
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster

NodeName = Annotated[str, typer.Argument(metavar="NODE", help="The node, as named in the cluster file.")]


def add_to(app: typer.Typer) -> None:
    """Register the commands."""
    node_group.app.command()(drain)
    node_group.app.command()(evacuate)
    node_group.app.command()(resume)
    app.command()(reboot)


def _file(argument: Path | None, option: Path | None) -> Path | None:
    """All node commands take --cluster. Those for one node also take the file as an argument."""
    if argument and option:
        raise FourninesError("FILE and --cluster cannot be combined", hint="give only one of them")
    return argument or option


def drain(node: NodeName, file: MaybeFile = None, cluster: ClusterOption = None, dry_run: DryRun = False,
          as_json: JsonOperation = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
          verbose: Verbose = False, yes: Yes = False, work_timeout: WorkTimeout = None) -> int:
    """Move all roles and work off a node, so that it can be stopped.

    It moves VIPs, API requests, the database writer, the cache, queue leaders, routers, running instances
    and Pacemaker's resources, sets Ceph's noout, and waits for the node's running jobs. The node stays
    drained after a reboot. Refuses if the cluster could not do without the node.

    Examples: `fournines node drain ctl1` · `fournines node drain cmp2 --cluster cloud.yaml --dry-run`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.nodes import maintenance

    opened = open_for_restarts(_file(file, cluster), work_timeout)
    return run_operation(opened, maintenance.drain(node), dry_run=dry_run, as_json=as_json, via=via,
                         ssh_config=ssh_config, verbose=verbose, yes=yes)


def evacuate(node: NodeName, file: MaybeFile = None, cluster: ClusterOption = None,
             is_off: Annotated[bool, typer.Option("--is-off", help=(
                 "State that the compute has no power, and gets none until the command ends. Needed where "
                 "Ceph's blocklist cannot keep it from all its disks."))] = False,
             dry_run: DryRun = False, yes: Yes = False, as_json: JsonOperation = False,
             via: ViaOption = Via.AUTO, ssh_config: SshConfig = None, verbose: Verbose = False) -> int:
    """Restart the servers of a dead compute on the others, and take it out for repair.

    Shows the plan and asks for confirmation. It first makes sure that the compute cannot write to its disks.
    Stopped servers stay stopped. Servers that fit nowhere or have local disks are left there, and are listed
    with the reason. Other commands go on without the compute until `fournines node resume`.

    Examples: `fournines node evacuate cmp2` · `fournines node evacuate cmp2 --cluster cloud.yaml --dry-run` ·
    `fournines node evacuate cmp2 --is-off --yes`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.nodes import evacuation

    opened = open_cluster(_file(file, cluster))
    return run_operation(opened, evacuation.evacuate(node, is_off=is_off), dry_run=dry_run, as_json=as_json,
                         via=via, ssh_config=ssh_config, verbose=verbose, yes=yes)


def resume(node: NodeName, file: MaybeFile = None, cluster: ClusterOption = None, dry_run: DryRun = False,
           as_json: JsonOperation = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
           verbose: Verbose = False, yes: Yes = False) -> int:
    """Put a drained or evacuated node back into service, and wait until every invariant holds.

    Nothing moves back. An evacuated compute starts the servers that were left on it.

    Example: `fournines node resume ctl1`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.nodes import maintenance

    return run_operation(open_cluster(_file(file, cluster)), maintenance.resume(node), dry_run=dry_run,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose, yes=yes)


def reboot(
    file: MaybeFile = None,
    nodes: Annotated[list[str] | None, typer.Option(
        "--node", metavar="NODE", help="Reboot only this node. May be repeated.")] = None,
    wait: Annotated[str, typer.Option("--wait", metavar="TIME", help=(
        "How long each node may take to boot, and then the cluster to become healthy. The second wait goes "
        "on while data move."))] = "15m",
    dry_run: DryRun = False, yes: Yes = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False, work_timeout: WorkTimeout = None,
    max_batch: MaxBatch = None, max_failed: MaxFailed = None,
) -> int:
    """Reboot the nodes in turn: drain, reboot, wait until the cluster is healthy, resume.

    Shows the plan and asks for confirmation. Refuses unless the cluster is healthy. Nodes that are only
    computes come last, in batches, and it goes on without a few that fail. It stops at any other failure, and
    the same command continues with the nodes that are left.

    Examples: `fournines reboot` · `fournines reboot cluster.yaml --node ctl1 --node ctl2 --yes`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.nodes import maintenance

    operation = maintenance.reboot(nodes or (), within_s=duration("--wait", wait, "120m"),
                                   max_batch=max_batch, max_failed=max_failed)
    return run_operation(open_for_restarts(file, work_timeout), operation, dry_run=dry_run, yes=yes,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose)
