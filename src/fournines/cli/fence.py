"""``fournines fence``: try the fencing devices for real."""

from __future__ import annotations

import json
import sys
from contextlib import suppress
from dataclasses import asdict
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.api.connection import Via
from fournines.api.context import open_cluster
from fournines.cli.options import Json, MaybeFile, SshConfig, ViaOption, Yes, confirm, duration

if TYPE_CHECKING:
    from fournines.api.fence_test import LevelResult
    from fournines.layers.membership.power_cycle import PowerCycles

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
    as_json: Json = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
) -> int:
    """Power-cycle a node through each of its fencing levels, and confirm that the right machine restarted.

    Shows the plan and asks for confirmation. Pacemaker's resources move away first. Refuses unless the
    cluster is healthy. Exit code 1 if a level fails.

    Examples: `fournines fence test node2` · `fournines fence test node2 cluster.yaml --yes --json`
    """
    from fournines.api.fence_test import plan_fence_test, run_fence_test

    wait_s, opened = duration("--wait", wait, "120m"), open_cluster(file)
    planned = plan_fence_test(opened, node, via=via, ssh_config=ssh_config)
    print(_plan_text(planned), file=sys.stderr if as_json else sys.stdout, flush=True)
    confirm(f"Power {node} off and on?", yes=yes, hint="read the plan, then add --yes")
    results = run_fence_test(opened, planned, boot_within_s=wait_s, via=via, ssh_config=ssh_config,
                             on_progress=_progress)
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
        f"For each level, {node} leaves the cluster, {planned.by} powers it off and on, and it rejoins:",
        *(f"  level {level.number}: {', '.join(f'{each.name} ({each.agent})' for each in level.switches)}"
          for level in planned.levels),
        *(f"  not tested, because it switches no power: {each}" for each in planned.untested),
        f"Everything else on {node} stops as in a power cut. A miswired device powers another machine off, "
        "which can interrupt the service."))


def _result_text(node: str, result: LevelResult) -> str:
    if result.problem:
        return f"level {result.level} failed: {result.problem}\nhint: {result.remedy}"
    return (f"level {result.level} passed: {node} was off after {result.off_s:g} s, and restarted"
            + (f"\nwarning: {result.warning}" if result.warning else ""))
