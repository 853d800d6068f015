"""The commands for a planned power cut: shutdown and start."""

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
    WorkTimeout,
    Yes,
    duration,
    open_for_restarts,
)
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster

Without = Annotated[list[str] | None, typer.Option(
    "--without", metavar="NODE", help="State that this node is off, and go on without it. May be repeated.")]


def add_to(app: typer.Typer) -> None:
    """Register the commands."""
    app.command()(shutdown)
    app.command()(start)


def shutdown(file: MaybeFile = None, without: Without = None, dry_run: DryRun = False, yes: Yes = False,
             as_json: JsonOperation = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
             verbose: Verbose = False, work_timeout: WorkTimeout = None) -> int:
    """Shut the whole cluster down for a power cut: its guests, its services, and then the nodes.

    Shows the plan and asks for confirmation. Running jobs finish first. Guests get the power button, and five
    minutes. Fencing, instance recovery and Ceph's rebalancing are held off until `fournines start`, which
    also undoes a shutdown that you have interrupted.

    Examples: `fournines shutdown` · `fournines shutdown cluster.yaml --dry-run` ·
    `fournines shutdown --without ctl3 --yes`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.power_cut import shutting_down

    return run_operation(open_for_restarts(file, work_timeout), shutting_down.shutdown(without=without or ()),
                         dry_run=dry_run, yes=yes, as_json=as_json, via=via, ssh_config=ssh_config,
                         verbose=verbose)


def start(
    file: MaybeFile = None, without: Without = None,
    wait: Annotated[str, typer.Option("--wait", metavar="TIME", help=(
        "How long the nodes may take to boot, and then each part to become healthy."))] = "15m",
    max_batch: Annotated[int | None, typer.Option("--max-batch", metavar="N", help=(
        "Start the guests of this many computes together. Default: a quarter of them, up to 32."))] = None,
    dry_run: DryRun = False, yes: Yes = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False,
) -> int:
    """Start the cluster after `fournines shutdown`, with the guests that ran.

    Power the servers on, in any order. It waits for them and for the control plane, and then starts the
    computes in batches. Each starts one guest at a time. It goes on without computes that fail, and then
    exits with 1. In a lab it also powers the machines on.

    Examples: `fournines start` · `fournines start cluster.yaml --wait 30m --without cmp7`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.power_cut import starting

    operation = starting.start(without=without or (), within_s=duration("--wait", wait, "120m"),
                               max_batch=max_batch)
    return run_operation(open_cluster(file), operation, dry_run=dry_run, yes=yes, as_json=as_json, via=via,
                         ssh_config=ssh_config, verbose=verbose)
