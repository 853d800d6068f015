"""``fournines fence``: try the fencing devices for real."""

from __future__ import annotations

import json
import sys
from contextlib import nullcontext, redirect_stdout, suppress
from dataclasses import asdict
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.cli.options import DryRun, Json, MaybeFile, SshConfig, Verbose, ViaOption, Yes, duration
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster

if TYPE_CHECKING:
    from fournines.layers.pacemaker.power_cycle import PowerCycles
    from fournines.operations.fence_test import LevelResult

app = typer.Typer(no_args_is_help=True, help="Test the fencing devices with a real power cycle.")


@app.callback()
def _group() -> None:
    """Without a callback, Typer would merge a single subcommand into its group."""


@app.command("test")
def power_cycle(
    node: Annotated[str, typer.Argument(metavar="NODE", help="The member to power-cycle.")],
    file: MaybeFile = None, yes: Yes = False,
    wait: Annotated[str, typer.Option("--wait", metavar="TIME", help=(
        "How long the node may take to boot, and then the cluster to become healthy."))] = "15m",
    as_json: Json = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None, dry_run: DryRun = False,
    verbose: Verbose = False,
) -> int:
    """Power-cycle a node through each of its fencing levels, and confirm that the right machine restarted.

    Shows the plan and asks for confirmation. Pacemaker's resources move away first. Refuses unless the
    cluster is healthy. Exit code 1 if a level fails.

    Examples: `fournines fence test node2` · `fournines fence test node2 cluster.yaml --yes --json`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.fence_test import LevelFailed, fence_test, power_cycles

    wait_s, opened = duration("--wait", wait, "120m"), open_cluster(file)
    planned = power_cycles(opened, node)
    results: list[LevelResult] = []
    test = fence_test(planned, boot_within_s=wait_s, on_progress=_progress, on_result=results.append)
    print(_plan_text(planned), file=sys.stderr if as_json else sys.stdout, flush=True)
    # With --json, standard output has one object and not the events.
    with suppress(LevelFailed), redirect_stdout(sys.stderr) if as_json and not dry_run else nullcontext():
        code = run_operation(opened, test, dry_run=dry_run, yes=yes, as_json=as_json and dry_run, via=via,
                             ssh_config=ssh_config, verbose=verbose)
        if code:
            return code
    passed = not any(each.problem for each in results)
    if as_json:
        print(json.dumps({"node": node, "passed": passed, "levels": [asdict(each) for each in results],
                          "untested": planned.untested}, indent=1))
    else:
        print(*(_result_text(node, each) for each in results), sep="\n")
    return 0 if passed else 1


def _progress(text: str) -> None:
    with suppress(OSError):   # a closed terminal must not leave the node off
        print(text, file=sys.stderr)


def _plan_text(planned: PowerCycles) -> str:
    node = planned.node
    return "\n".join((
        f"For each level, {node} leaves the cluster, {planned.by} powers it off and on, and it rejoins.",
        *(f"Not tested, because it switches no power: {each}" for each in planned.untested),
        f"Everything else on {node} stops as in a power cut. A miswired device powers another machine off, "
        "which can interrupt the service."))


def _result_text(node: str, result: LevelResult) -> str:
    if result.problem:
        return f"level {result.level} failed: {result.problem}\nhint: {result.remedy}"
    return (f"level {result.level} passed: {node} was off after {result.off_s:g} s, and restarted"
            + (f"\nwarning: {result.warning}" if result.warning else ""))
