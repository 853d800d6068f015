"""The commands that plan and make changes: plan, apply and rotate."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.cli.operations import rotate
from fournines.cli.options import (
    FILE_HELP,
    Json,
    JsonEvents,
    MaybeFile,
    NoPreflight,
    SshConfig,
    Verbose,
    ViaOption,
    WorkTimeout,
    Yes,
    open_for_restarts,
)
from fournines.cli.sites import on_each_site
from fournines.operations import inspecting
from fournines.operations.connection import Via
from fournines.operations.context import Opened, open_cluster

if TYPE_CHECKING:
    from fournines.engine.plan import Plan

rotating = typer.Typer(no_args_is_help=True, help="Rotate keys, passwords and certificates.")


def add_to(app: typer.Typer) -> None:
    """Register the commands."""
    app.command()(plan)
    app.command()(apply)
    rotate.add_to(rotating)
    app.add_typer(rotating, name="rotate")


def plan(
    file: MaybeFile = None,
    out: Annotated[Path | None, typer.Option("--out", metavar="FILE", dir_okay=False,
                                             help="Save the plan to a .json file for `apply`.")] = None,
    as_json: Json = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
    no_preflight: NoPreflight = False,
    verbose: Annotated[bool, typer.Option(
        "--verbose", "-v", help="Like --details, with raw facts and probe errors.")] = False,
    details: Annotated[bool, typer.Option(
        "--details", help="Show each action with its requests, diffs and conditions.")] = False,
) -> int:
    """Show what `apply` would do, on which nodes, in which order and why. Changes no node.

    It opens with the changed options, the services that restart and what tenants will notice.
    On real hosts it first runs a preflight: platform, addresses, disk, memory, clock, ports and upgrades.

    Exit code 0: nothing to do; 2: there are changes; 1: an error or an unreachable node. An unreachable
    compute-only node is skipped, and gives 1 only if there are no other changes.

    With two sites it shows both. `--out` and `--json` cover the primary, or with `FILE:standby` the standby.

    Examples: `fournines plan` · `fournines plan --details` ·
    `fournines plan cluster.yaml --via ssh --out plan.json`
    """
    def show(site: Opened) -> int:
        found = inspecting.plan(site, via=via, ssh_config=ssh_config, preflight=not no_preflight,
                                on_notice=lambda note: print(f"note: {note}", file=sys.stderr))
        return _show_plan(site, found, out, as_json=as_json, verbose=verbose, details=details)

    opened = open_cluster(file)
    opened.tell_warnings()
    return show(opened) if out or as_json else on_each_site(opened, show)


def _show_plan(opened: Opened, plan: Plan, out: Path | None, *, as_json: bool, verbose: bool,
               details: bool) -> int:
    for finding in plan.preflight:
        print(f"{finding.severity}: {finding.as_lines()}", file=sys.stderr)
    from fournines.engine import plan_file

    if out is not None:
        plan_file.save(plan, opened.site_path.resolve(), out)
    if as_json:
        print(json.dumps({**plan_file.as_data(plan),
                          "warnings": [finding.as_data() for finding in opened.warnings]}, indent=1))
    elif plan.exit_code == 0:   # the usual case, in which loading Rich would only cost time
        print(f"nothing to do: {plan.cluster} is as its file says")
    else:
        from fournines.console import screen
        from fournines.report.cluster.plan_view import show_plan

        show_plan(screen(), plan, raw=verbose, details=details)
        if out is not None:
            print(f"saved; to apply exactly this plan: fournines apply {out}")
    return plan.exit_code


def apply(
    file: Annotated[Path | None, typer.Argument(
        metavar="[FILE | PLAN.json]", help=f"{FILE_HELP} Or a saved plan.")] = None,
    as_json: JsonEvents = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
    verbose: Verbose = False, no_preflight: NoPreflight = False, yes: Yes = False,
    work_timeout: WorkTimeout = None,
) -> int:
    """Bring the nodes to the state in the cluster file, then check every invariant.

    It opens like `plan`. A second run changes nothing, and an interrupted run continues when repeated.
    A saved plan is refused if anything that it relied on has changed.
    After changes, the invariants get up to two minutes to hold.
    A compute-only node that is unreachable or fails is skipped, and the other nodes are finished.
    With two sites it applies the primary and then the standby. `FILE:standby` names only that.
    It is refused while another run holds the cluster's lock, or if your secret store is outdated: see `pull`.
    It asks before a change that users will notice. Without a terminal, that needs `--yes` or a saved plan.

    Exit code 0: applied and healthy; 1: an error, a skipped node or a failing invariant; 130: interrupted.

    Examples: `fournines apply` · `fournines apply cluster.yaml --via ssh --verbose` ·
    `fournines apply plan.json`
    """
    from fournines.cli.work import bring_about
    from fournines.engine import plan_file

    saved = plan_file.load(file) if file is not None and file.suffix == ".json" else None
    opened = open_for_restarts(saved.cluster_file if saved else file, work_timeout)
    opened.tell_warnings()

    def run(site: Opened) -> int:
        return bring_about(site, via, ssh_config, as_json=as_json, saved=saved.plan if saved else None,
                           verbose=verbose, preflight=not no_preflight, overview=True,
                           ask=not yes and saved is None)

    return run(opened) if saved else on_each_site(opened, run)
