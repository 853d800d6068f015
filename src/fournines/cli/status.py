"""The commands that read the nodes' health: status, verify and exporter."""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Callable
from enum import StrEnum
from itertools import pairwise
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer
from typer.core import TyperCommand

from fournines.cli import exporter
from fournines.cli.options import Json, MaybeFile, SshConfig, ViaOption, duration
from fournines.errors import FourninesError
from fournines.operations import inspecting
from fournines.operations.connection import Via
from fournines.operations.context import Opened, open_cluster

if TYPE_CHECKING:
    from fournines.engine.status import Status
    from fournines.engine.verify import Checked

    Health = Callable[[Opened], tuple[Status, tuple[Checked, ...]]]

WATCH_INTERVAL = "5s"


class Format(StrEnum):
    """The output formats of ``verify``."""

    TEXT = "text"
    JSON = "json"
    NAGIOS = "nagios"
    PROMETHEUS = "prometheus"


class _VerifyCommand(TyperCommand):
    """Reports a wrong command line as UNKNOWN to Nagios, which would read exit code 1 as WARNING."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        for_nagios = "--format=nagios" in args or ("--format", "nagios") in pairwise(args)
        try:
            return super().parse_args(ctx, args)
        except typer.TyperException as problem:
            if not for_nagios:
                raise
            raise typer.Exit(_nagios_unknown(problem.format_message())) from None


def add_to(app: typer.Typer) -> None:
    """Register the commands."""
    app.command()(status)
    app.command(cls=_VerifyCommand)(verify)
    exporter.add_to(app)


def status(file: MaybeFile = None, as_json: Json = False, via: ViaOption = Via.AUTO,
           ssh_config: SshConfig = None,
           watch: Annotated[bool, typer.Option(
               "--watch", help="Poll and redraw until Ctrl-C. With --json, print a line per poll.")] = False,
           interval: Annotated[str, typer.Option(
               "--interval", metavar="TIME",
               help=f"The pause between the polls of --watch. Default: {WATCH_INTERVAL}.")] = "") -> int:
    """Show which services work, role holders, layer health, failure tolerance and capacity.

    Each API is sent a real request through its VIP. Exit code 0 if every service works, every layer has
    enough healthy members and every singleton role has one holder, even when degraded; else 1.
    With `--watch`, Ctrl-C exits with 0. Long lists of nodes are shortened, except with `--json`.

    Examples: `fournines status` · `fournines status --watch` ·
    `fournines status cluster.yaml --via ssh --json`
    """
    if watch:
        interval_s = duration("--interval", interval or WATCH_INTERVAL, "1h")
        return _watch(file, interval_s, as_json, via, ssh_config)
    if interval:
        raise FourninesError("--interval has no effect without --watch", hint="add --watch")
    state = inspecting.status(open_cluster(file), via=via, ssh_config=ssh_config)
    if as_json:
        print(json.dumps(state.as_data(), indent=1))
    else:
        from fournines.console import screen
        from fournines.report.cluster.tables import show_status

        show_status(screen(), state)
    return 0 if state.serves else 1


def _watch(file: Path | None, interval_s: float, as_json: bool, via: Via, ssh_config: Path | None) -> int:
    from fournines.console import screen
    from fournines.operations.monitoring import polls
    from fournines.report.cluster.watch_view import show_polls

    results = polls(open_cluster(file), interval_s, via=via, ssh_config=ssh_config)
    with exporter.until_signal():
        if as_json:
            for poll in results:
                print(json.dumps(poll.as_data()), flush=True)
        else:
            show_polls(screen(), results)
    return 0


def verify(file: MaybeFile = None,
           wait: Annotated[str, typer.Option(
               "--wait", metavar="TIME", help="Poll until every invariant holds, for at most this long, such "
                                              "as 10m. Default: check once.")] = "",
           as_json: Json = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
           output: Annotated[Format | None, typer.Option(
               "--format", help="nagios: a plugin's summary line and exit code. prometheus: the metrics of "
                                "the exporter, once. Default: text.")] = None,
           verbose: Annotated[bool, typer.Option(
               "--verbose", "-v", help="Also list the invariants that hold.")] = False) -> int:
    """Check every invariant of the running cluster. Suitable for monitoring.

    Exit code 0 if all hold, apart from warnings; 1 if one fails or is unknown. Use `--wait` between two
    nodes during maintenance.

    With `--format nagios`: 0 if all hold; 1 for warnings only; 2 if a required invariant fails or is unknown;
    3 if the check could not run.

    Examples: `fournines verify` · `fournines verify --wait 10m` · `fournines verify --format nagios` ·
    `fournines verify cluster.yaml --via ssh --json`
    """
    from fournines.engine.verify import exit_code

    def wait_s() -> float:
        return duration("--wait", wait, "24h") if wait else 0.0

    def health(opened: Opened) -> tuple[Status, tuple[Checked, ...]]:
        return inspecting.health(opened, wait_s=wait_s(), via=via, ssh_config=ssh_config, on_wait=_on_wait)

    if as_json and output not in (None, Format.JSON):
        conflict = f"--json and --format {output} cannot be combined"
        if output is Format.NAGIOS:
            return _nagios_unknown(conflict)
        raise FourninesError(conflict, hint="give only one of them")
    if output is Format.NAGIOS:
        return _nagios(file, health)
    if output is Format.PROMETHEUS:
        return _prometheus(file, health)
    checked = inspecting.verify(open_cluster(file), wait_s=wait_s(), via=via, ssh_config=ssh_config,
                                on_wait=_on_wait)
    if as_json or output is Format.JSON:
        print(json.dumps([{"invariant": item.invariant.name, "holds": item.evaluation.truth,
                           "severity": item.invariant.severity, "because": item.evaluation.because,
                           "remedy": item.remedy} for item in checked], indent=1))
    else:
        from fournines.console import screen
        from fournines.report.cluster.tables import show_checked

        show_checked(screen(), checked, verbose=verbose)
    return exit_code(checked)


def _on_wait(unmet: str, waited_s: float) -> None:
    print(f"after {waited_s:.0f} s: {unmet}", file=sys.stderr)


def _nagios(file: Path | None, health: Health) -> int:
    from fournines.report.cluster import nagios
    from fournines.report.cluster.poll import error_line

    began_s = time.monotonic()
    try:
        state, text = nagios.result(*health(open_cluster(file)), time.monotonic() - began_s)
    except Exception as problem:   # bugs too: a traceback exits with 1, which means WARNING
        if os.environ.get("FOURNINES_DEBUG"):
            raise
        return _nagios_unknown(error_line(problem))
    print(text)
    return state.value


def _nagios_unknown(reason: str) -> int:
    from fournines.report.cluster.nagios import State, summary

    print(summary(State.UNKNOWN, reason))
    return State.UNKNOWN.value


def _prometheus(file: Path | None, health: Health) -> int:
    """Print the metrics. An error is printed as a failed poll, so that a text file collector sees it."""
    from fournines.engine.verify import exit_code
    from fournines.report.cluster.metrics import Metrics
    from fournines.report.cluster.poll import Poll

    began_s, cluster = time.monotonic(), ""
    state: Status | None = None
    checked: tuple[Checked, ...] = ()
    try:
        opened = open_cluster(file)
        cluster = opened.cluster.name
        state, checked = health(opened)
    finally:
        metrics = Metrics(cluster)
        metrics.record(Poll(time.time(), time.monotonic() - began_s, state, checked))
        print(metrics.as_text(), end="")
    return exit_code(checked)
