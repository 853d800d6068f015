"""The commands about the wheels of a release that is installed from a lock. They reach no node."""

from __future__ import annotations

import json
import re
import sys
from dataclasses import asdict
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.api.context import open_cluster
from fournines.cli.options import Json, MaybeFile
from fournines.cluster.wheels import URL_PATTERN
from fournines.errors import FourninesError

if TYPE_CHECKING:
    from fournines.api.checking.advisories import Advisories

OSV_URL = "https://api.osv.dev"


def add_to(app: typer.Typer) -> None:
    """Register the commands."""
    app.command()(advisories)
    app.command()(fetch_wheels)


def advisories(
    file: MaybeFile = None,
    osv: Annotated[bool, typer.Option(
        "--osv", help="Also send the names and versions of the cluster's wheels to OSV.")] = False,
    osv_url: Annotated[str, typer.Option(
        "--osv-url", metavar="URL", help=f"As --osv, with this server instead of {OSV_URL}.")] = "",
    as_json: Json = False,
) -> int:
    """List the known security advisories of the release's wheels, and whether the cluster is exposed.

    It judges the cluster file with its pins, and not what the nodes run. The list is as old as this version
    of Fournines; `--osv` adds what the OSV database has today. Exit code 1 if the cluster is exposed, else 2
    if a status is unknown or OSV could not be asked.

    Examples: `fournines advisories cluster.yaml` · `fournines advisories --osv --json`
    """
    from fournines.api.checking import advisories as assessing
    from fournines.api.checking.exposure import Status

    if osv_url and not re.fullmatch(URL_PATTERN, osv_url, re.ASCII):
        raise FourninesError("--osv-url is not a URL without a login", hint=f"write one such as {OSV_URL}")
    opened, url = open_cluster(file), osv_url or (OSV_URL if osv else "")
    if url and opened.cluster.platform.release.environment:
        print(f"note: asking {url}", file=sys.stderr)
    result = assessing.advisories(opened, osv_url=url)
    if as_json:
        print(json.dumps(asdict(result), indent=1))
    else:
        _show(result)
    if result.osv_error:
        print(f"warning: {result.osv_error}. Only the release's own list is shown", file=sys.stderr)
    if result.having(Status.EXPOSED):
        return 1
    return 2 if result.osv_error or result.having(Status.UNKNOWN) else 0


def fetch_wheels(
    file: MaybeFile = None,
    everything: Annotated[bool, typer.Option(
        "--all", help="Also those of the services that the cluster does not use.")] = False,
    as_json: Json = False,
) -> int:
    """Fill the cache with the wheels of the cluster's release and pins, without reaching a node.

    For a site without a package index: run it where there is one, and copy the cache to the workstation.
    There it downloads nothing, and confirms that every wheel has its hash. `XDG_CACHE_HOME` moves the cache.

    Examples: `fournines fetch-wheels cluster.yaml` · `fournines fetch-wheels cluster.yaml --all`
    """
    from fournines.api.checking import wheel_cache

    filled = wheel_cache.fetch_wheels(open_cluster(file), everything=everything,
                                      on_notice=lambda note: print(f"note: {note}", file=sys.stderr))
    if as_json:
        print(json.dumps(asdict(filled), indent=1))
    elif filled.wheels:
        print(f"{filled.cache} has all {len(filled.wheels)} wheels for release {filled.release}; "
              f"{filled.fetched} of them are new")
    else:
        print(f"this cluster needs no wheels on release {filled.release}")
    return 0


def _show(result: Advisories) -> None:
    from rich.table import Table

    from fournines.api.checking.exposure import Status
    from fournines.report.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, line, screen

    if not result.is_locked:
        print(f"release {result.release} comes from Debian's packages, so Fournines has no list for it. "
              "See https://security-tracker.debian.org; fournines upgrade installs the fixes")
        return
    styles = {Status.EXPOSED: BAD, Status.UNKNOWN: DOUBTFUL, Status.PROTECTED: GOOD, Status.UNUSED: QUIET}
    table = Table.grid(padding=(0, 2))
    table.add_column(no_wrap=True)
    for advisory in result.advisories:
        table.add_row(line((advisory.status, styles[advisory.status])),
                      line((", ".join((advisory.id, *advisory.aliases)), STRONG),
                           f" in {advisory.package} {advisory.version}"))
        table.add_row("", line(advisory.effect))
        for label, text in (("here", advisory.reason), ("hint", advisory.remedy)):
            if text:
                table.add_row("", line((f"{label}: ", QUIET), text))
    screen().print(table)
    counts = [f"{len(result.having(status))} {status}" for status in Status if result.having(status)]
    print(f"release {result.release}: {', '.join(counts) or 'no known advisory'}; "
          f"OSV was {'asked' if result.osv_asked else 'not asked'}")
