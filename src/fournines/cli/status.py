"""Commands that ask the machines and change nothing: status, verify."""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.api.connection import Via, connected
from fournines.api.context import Opened, open_cluster
from fournines.cli.options import Json, MaybeFile, SshConfig, ViaOption, duration

if TYPE_CHECKING:
    from fournines.blueprint.snapshot import Snapshot
    from fournines.engine.compile import Blueprint
    from fournines.engine.verify import Checked
    from fournines.nodes.node import Node


def add_to(app: typer.Typer) -> None:
    """Register the commands."""
    app.command()(status)
    app.command()(verify)


def status(file: MaybeFile = None, as_json: Json = False, via: ViaOption = Via.AUTO,
           ssh_config: SshConfig = None) -> int:
    """Show on one screen who holds each address and seat, how each layer is, and what may still fail.

    Exit code 0 where everything serves, else 1.

    Examples: `fournines status` · `fournines status cluster.yaml --via ssh --json`
    """
    from fournines.engine.status import status as status_of

    opened = open_cluster(file)
    blueprint, snapshot = asyncio.run(_look(opened, via, ssh_config))
    state = status_of(opened.cluster, blueprint, snapshot)
    if as_json:
        print(json.dumps(state.as_data(), indent=1))
    else:
        from fournines.report.cluster.tables import show_status
        from fournines.report.console import screen

        show_status(screen(), state)
    return 0 if state.serves else 1


def verify(file: MaybeFile = None,
           wait: Annotated[str, typer.Option(
               "--wait", metavar="TIME", help="Look until every invariant holds, for at most this long, such "
                                              "as 10m; without it, once.")] = "",
           as_json: Json = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None) -> int:
    """Judge every invariant of the cluster now; for your monitoring.

    Exit code 0 where every one that must hold does; 1 where one does not, or cannot be known.

    Examples: `fournines verify` · `fournines verify --wait 10m` before the next node is worked on ·
    `fournines verify cluster.yaml --via ssh --json`
    """
    from fournines.engine.verify import exit_code

    opened = open_cluster(file)
    checked = asyncio.run(_verify(opened, via, ssh_config, duration("--wait", wait, "24h") if wait else 0.0))
    if as_json:
        print(json.dumps([{"invariant": item.invariant.name, "holds": item.judgement.truth,
                           "severity": item.invariant.severity, "because": item.judgement.because,
                           "remedy": item.remedy} for item in checked], indent=1))
    else:
        from fournines.report.cluster.tables import show_checked
        from fournines.report.console import screen

        show_checked(screen(), checked)
    return exit_code(checked)


async def _verify(opened: Opened, via: Via, ssh_config: Path | None, wait_s: float) -> Sequence[Checked]:
    """What was seen last. Every change of what is missing first is told on standard error."""
    from fournines.engine.wait_healthy import check

    def tell(missing: str, waited_s: float) -> None:
        print(f"after {waited_s:.0f} s: {missing}", file=sys.stderr)

    async with _connected(opened, via, ssh_config) as (nodes, blueprint):
        return await check(blueprint, nodes, wait_s, tell)


@asynccontextmanager
async def _connected(opened: Opened, via: Via,
                     ssh_config: Path | None) -> AsyncIterator[tuple[Mapping[str, Node], Blueprint]]:
    """The ways to the nodes open while it compiles."""
    store = opened.store()
    async with connected(opened, via, ssh_config) as nodes:
        yield nodes, await asyncio.to_thread(opened.blueprint, store)


async def _look(opened: Opened, via: Via, ssh_config: Path | None) -> tuple[Blueprint, Snapshot]:
    from fournines.engine.observe import observe

    async with _connected(opened, via, ssh_config) as (nodes, blueprint):
        return blueprint, await observe(nodes, blueprint.probes)
