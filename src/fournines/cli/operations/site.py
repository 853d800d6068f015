"""``fournines site``: change which of two sites is the primary."""

from __future__ import annotations

import json
import sys
from contextlib import redirect_stdout
from dataclasses import asdict
from enum import StrEnum
from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from fournines.cli.options import DryRun, Json, JsonOperation, MaybeFile, SshConfig, Verbose, ViaOption, Yes
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster
from fournines.operations.location.choice import file_or_new

app = typer.Typer(no_args_is_help=True, help="Move the cloud between its two sites.")


class SiteName(StrEnum):
    """The top level of the cluster file, and its section second_site."""

    FIRST = "first"
    SECOND = "second"

    @property
    def other(self) -> str:
        return "second" if self is SiteName.FIRST else "first"


Site = Annotated[SiteName, typer.Argument(metavar="SITE", help="first or second.")]


@app.command()
def promote(
        site: Site, file: MaybeFile = None,
        hosts: Annotated[list[str] | None, typer.Option(
            "--from", metavar="[USER@]HOST[:PORT]",
            help="A controller of that site, which has the cluster file and the secret store if yours are "
                 "lost. Can be repeated.")] = None,
        primary_is_off: Annotated[bool, typer.Option(
            "--primary-is-off", help="State that the primary's nodes have no power, where no BMC can tell.")]
        = False,
        dry_run: DryRun = False, yes: Yes = False, as_json: JsonOperation = False, verbose: Verbose = False,
        via: ViaOption = Via.AUTO, ssh_config: SshConfig = None) -> int:
    """After the loss of the primary site, make the standby serve.

    It powers off what is left of the primary, starts the control plane from its copy, starts the servers that
    were running, and lists what was lost. It changes `primary` in the cluster file. After an interruption,
    run the same command again. Exit code 1 also if a server that ran finds no compute.

    Examples: `fournines site promote second --dry-run` ·
    `fournines site promote second cluster.yaml --from dr1 --primary-is-off`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.cli.work import print_note
    from fournines.operations.sites import promoting

    path: Path = file_or_new(file)
    opened = promoting.unpack_from(hosts, path, ssh_config, print_note) if hosts else open_cluster(path)
    return run_operation(opened.at_site(site.value, primary=site.other),
                         promoting.promote(primary_is_off=primary_is_off), dry_run=dry_run, yes=yes,
                         as_json=as_json, verbose=verbose, via=via, ssh_config=ssh_config)


@app.command()
def demote(site: Site, file: MaybeFile = None, dry_run: DryRun = False, yes: Yes = False,
           as_json: JsonOperation = False, verbose: Verbose = False, via: ViaOption = Via.AUTO,
           ssh_config: SshConfig = None) -> int:
    """Make a former primary the standby, once it has power again.

    It erases that site's control plane, and has its disks copied again from the primary. Disks that the
    primary does not have go to Ceph's trash.

    Example: `fournines site demote first`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.sites import demoting

    return run_operation(open_cluster(file).at_site(site.value, primary=site.value), demoting.demote(),
                         dry_run=dry_run, yes=yes, as_json=as_json, verbose=verbose, via=via,
                         ssh_config=ssh_config)


@app.command()
def switch(site: Site, file: MaybeFile = None, dry_run: DryRun = False, yes: Yes = False,
           as_json: JsonOperation = False, verbose: Verbose = False, via: ViaOption = Via.AUTO,
           ssh_config: SshConfig = None) -> int:
    """Make SITE the primary and the other site its standby, without losing a write.

    All instances are shut down and start again there, and the APIs are away meanwhile. It runs three
    operations: a hand-over, `promote` and `demote`. `--dry-run` shows the next of them that has work. After
    an interruption, run the same command again.

    Example: `fournines site switch first`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.sites.switching import switch as operations

    run = partial(run_operation, dry_run=dry_run, as_json=as_json, verbose=verbose, via=via,
                  ssh_config=ssh_config)
    for number, (opened, operation) in enumerate(operations(open_cluster(file), site.value)):
        if code := run(opened, operation, yes=yes or number > 0):
            return code
    return 0


@app.command()
def drill(file: MaybeFile = None,
          planned: Annotated[bool, typer.Option(
              "--planned", help="Run `site switch` instead. No write may be lost.")] = False,
          as_json: Json = False, verbose: Verbose = False) -> int:
    """In a lab: cut the power of the primary site while an instance writes, promote the standby, and measure.

    It then powers the former primary on, checks that it serves nothing, and makes it the standby. The sites
    keep their new roles. Exit code 1 if more than `max_lag` of writes was lost, or if anything ran twice.

    Examples: `fournines site drill` · `fournines site drill --planned --json`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.cli.work import print_note
    from fournines.operations.sites.drill import site_drill

    run = partial(run_operation, dry_run=False, yes=True, as_json=False, verbose=verbose, via=Via.LAB,
                  ssh_config=None)
    with redirect_stdout(sys.stderr):
        result = site_drill(open_cluster(file), run, planned=planned, on_notice=print_note)
    if as_json:
        print(json.dumps({**asdict(result), "passed": result.passed}, indent=1))
    else:
        print(f"the APIs were back after {result.api_back_s:.0f} s, and the instance after "
              f"{result.instance_back_s:.0f} s")
        for disk, lost_s in result.lost_s.items():
            lost = f"the last {lost_s:.0f} s of writes were lost" if lost_s else "no write was lost"
            print(f"{disk.replace('_', ' ')}: {lost}, of {result.writes} that were acknowledged")
        print(f"at the former primary ran: {', '.join(result.at_former_primary) or 'nothing'}")
        print("passed" if result.passed else "failed")
    return 0 if result.passed else 1
