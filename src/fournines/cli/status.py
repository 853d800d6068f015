"""The commands that read the nodes' health: status and verify."""

from __future__ import annotations

import json
import sys
from typing import Annotated

import typer

from fournines.api import inspecting
from fournines.api.connection import Via
from fournines.api.context import open_cluster
from fournines.cli.options import Json, MaybeFile, SshConfig, ViaOption, duration


def add_to(app: typer.Typer) -> None:
    """Register the commands."""
    app.command()(status)
    app.command()(verify)


def status(file: MaybeFile = None, as_json: Json = False, via: ViaOption = Via.AUTO,
           ssh_config: SshConfig = None) -> int:
    """Show VIP holders, the database writer, layer health and remaining failure tolerance.

    Exit code 0 if every layer has enough healthy members and every singleton role has one holder, else 1.
    Long lists of nodes are shortened, except with `--json`.

    Examples: `fournines status` · `fournines status cluster.yaml --via ssh --json`
    """
    state = inspecting.status(open_cluster(file), via=via, ssh_config=ssh_config)
    if as_json:
        print(json.dumps(state.as_data(), indent=1))
    else:
        from fournines.report.cluster.tables import show_status
        from fournines.report.console import screen

        show_status(screen(), state)
    return 0 if state.serves else 1


def verify(file: MaybeFile = None,
           wait: Annotated[str, typer.Option(
               "--wait", metavar="TIME", help="Poll until every invariant holds, for at most this long, such "
                                              "as 10m. Default: check once.")] = "",
           as_json: Json = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None) -> int:
    """Check every invariant of the running cluster. Suitable for monitoring.

    Exit code 0 if all hold, apart from warnings; 1 if one fails or is unknown. Use `--wait` between two
    nodes during maintenance.

    Examples: `fournines verify` · `fournines verify --wait 10m` ·
    `fournines verify cluster.yaml --via ssh --json`
    """
    from fournines.engine.verify import exit_code

    def on_wait(unmet: str, waited_s: float) -> None:
        print(f"after {waited_s:.0f} s: {unmet}", file=sys.stderr)

    checked = inspecting.verify(open_cluster(file), wait_s=duration("--wait", wait, "24h") if wait else 0.0,
                                via=via, ssh_config=ssh_config, on_wait=on_wait)
    if as_json:
        print(json.dumps([{"invariant": item.invariant.name, "holds": item.judgement.truth,
                           "severity": item.invariant.severity, "because": item.judgement.because,
                           "remedy": item.remedy} for item in checked], indent=1))
    else:
        from fournines.report.cluster.tables import show_checked
        from fournines.report.console import screen

        show_checked(screen(), checked)
    return exit_code(checked)
