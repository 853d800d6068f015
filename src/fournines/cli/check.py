"""The commands that need only the cluster file: check, schema, render, advisories and fetch-wheels."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterable, Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.blueprint.node_names import name_list
from fournines.cli.options import File, Json, MaybeFile
from fournines.cluster.topology import CONTROLLER
from fournines.errors import ClusterFileError, FourninesError
from fournines.findings import Finding, Severity
from fournines.operations import checking
from fournines.operations.context import DEFAULT_FILE, Opened, open_cluster

if TYPE_CHECKING:
    from fournines.operations.checking.advisories import Advisories

OSV_URL = "https://api.osv.dev"


def add_to(app: typer.Typer) -> None:
    """Register the commands."""
    app.command()(check)
    app.command()(schema)
    app.command()(render)
    app.command()(advisories)
    app.command()(fetch_wheels)


def show_version(desired: bool) -> None:
    """For ``--version``."""
    if desired:
        from fournines import __version__

        print(__version__)
        raise typer.Exit


def check(file: File, as_json: Json = False) -> int:
    """Validate a cluster file. Prints each problem with its line and a remedy, or the nodes per role.

    Valid but risky settings, such as all nodes in one rack, are warnings. Exit code 0 if the file is valid,
    with or without warnings, else 1. `--json` prints a list of findings. Each has its line in `place`, and
    its line or setting in `where`. If any node has a role other than controller, the last entry has the
    severity `info` and the counts in `roles`. A note names the advisories to which the cluster is exposed.

    Example: `fournines check examples/three-controllers.yaml`
    """
    path = file or DEFAULT_FILE   # errors from opening the file have their own path
    try:
        opened = open_cluster(file)
        path = opened.file
        warnings = checking.check(opened)
    except ClusterFileError as problem:
        if not as_json:
            raise ClusterFileError(checking.with_lines(path, problem.findings)) from None
        print(json.dumps(checking.as_data(path, problem.findings), indent=1))
        return problem.exit_code
    if as_json:
        entries = checking.as_data(path, warnings)
        if any(node.roles != (CONTROLLER,) for node in opened.cluster.nodes if not node.arbitrator):
            summary = Finding(Severity.INFO, _nodes_by_role(opened), where="nodes")
            entries.append({**summary.as_data(), "roles": opened.role_counts})
        print(json.dumps(entries, indent=1))
    else:
        _show_good(opened, warnings)
    if exposed := checking.open_advisories(opened):
        print(f"note: {exposed}", file=sys.stderr)
    return 0


def schema() -> int:
    """Print the JSON Schema of cluster files, for editors.

    Example: `fournines schema > fournines.schema.json`
    """
    from fournines.cluster.schema import schema as schema_of
    from fournines.layers import SPECS

    print(json.dumps(schema_of(SPECS), indent=1))
    return 0


def render(
    file: File,
    out: Annotated[Path | None, typer.Option("--out", metavar="DIR", file_okay=False,
                                             help="Write the files to DIR/NODE/PATH.")] = None,
    explain: Annotated[bool, typer.Option("--explain", help="Show every size and timer with its reason.")]
    = False,
    node: Annotated[str, typer.Option("--node", metavar="NAME", help="Only this node.")] = "",
    as_json: Json = False,
) -> int:
    """Print the files that each node would get, or with `--explain` the derived sizes and timers.

    No secret is created or shown: each is replaced by a placeholder. `--out` refuses a directory with files
    of an earlier run that the nodes would no longer get.

    Examples: `fournines render cluster.yaml --out rendered/` ·
    `fournines render cluster.yaml --node ctl1` · `fournines render cluster.yaml --explain`
    """
    opened = open_cluster(file)
    if explain:
        _explain(opened, as_json)
        return 0
    try:
        blueprint = opened.blueprint_with_placeholders()
    except ClusterFileError as problem:
        raise ClusterFileError(checking.with_lines(opened.file, problem.findings)) from None
    nodes = _chosen(blueprint.nodes, node)
    if out is not None:
        from fournines.operations.rendering import write_files

        print(f"{write_files(blueprint, node, out)} files in {out}")
    elif as_json:
        print(json.dumps({name: {item.path: item.content.decode(errors="replace")
                                 for item in blueprint.files[name]} for name in nodes}, indent=1))
    else:
        from fournines.console import plain_screen, show_files

        show_files(plain_screen(), {name: blueprint.files[name] for name in nodes})
    return 0


def advisories(
    file: MaybeFile = None,
    osv: Annotated[bool, typer.Option(
        "--osv", help="Also send the names and versions of the wheels and engines to OSV.")] = False,
    osv_url: Annotated[str, typer.Option(
        "--osv-url", metavar="URL", help=f"As --osv, with this server instead of {OSV_URL}.")] = "",
    as_json: Json = False,
) -> int:
    """List the known security advisories of wheels, Ceph and engines, and whether the cluster is exposed.

    It evaluates the cluster file with its pins, and not what the nodes run. The list is as old as this
    version of Fournines; `--osv` adds what the OSV database has today. Exit code 1 if the cluster is exposed,
    else 2 if a status is unknown or OSV could not be asked. Of the engines, it lists what Debian 13 has not
    fixed; `fournines verify` warns of Debian's pending fixes.

    Examples: `fournines advisories cluster.yaml` · `fournines advisories --osv --json`
    """
    from fournines.cluster.wheels import URL_PATTERN
    from fournines.operations.checking import advisories as assessing
    from fournines.operations.checking.exposure import Status

    if osv_url and not re.fullmatch(URL_PATTERN, osv_url, re.ASCII):
        raise FourninesError("--osv-url is not a URL without a login", hint=f"write one such as {OSV_URL}")
    opened, url = open_cluster(file), osv_url or (OSV_URL if osv else "")
    if url and assessing.osv_covers(opened.cluster):
        print(f"note: asking {url}", file=sys.stderr)
    result = assessing.advisories(opened, osv_url=url)
    if as_json:
        print(json.dumps(asdict(result), indent=1))
    else:
        _show_advisories(result)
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
    The packages of a built-in Ceph's daemons are fetched too.

    Examples: `fournines fetch-wheels cluster.yaml` · `fournines fetch-wheels cluster.yaml --all`
    """
    from fournines.operations.checking import wheel_cache

    filled = wheel_cache.fetch_wheels(open_cluster(file), everything=everything,
                                      on_notice=lambda note: print(f"note: {note}", file=sys.stderr))
    if as_json:
        print(json.dumps(asdict(filled), indent=1))
    elif filled.wheels:
        print(f"{filled.cache} has all {len(filled.wheels)} wheels for release {filled.release}; "
              f"{filled.fetched} of them are new")
    else:
        print(f"this cluster needs no wheels on release {filled.release}")
    if filled.packages and not as_json:
        print(f"{Path(filled.cache).with_name('packages')} has all {filled.packages} packages of Ceph")
    return 0


def _show_advisories(result: Advisories) -> None:
    from rich.table import Table

    from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, line, screen
    from fournines.operations.checking.exposure import Status

    if not result.is_locked:
        unlisted = "OpenStack" if result.covers_engines else "OpenStack or the engines"
        print(f"release {result.release} comes from Debian's packages, so Fournines has no list for "
              f"{unlisted}. See https://security-tracker.debian.org; "
              "fournines upgrade installs the fixes")
        if not result.advisories and not result.covers_engines:
            return
    styles = {Status.EXPOSED: BAD, Status.UNKNOWN: DOUBTFUL, Status.PROTECTED: GOOD, Status.UNUSED: QUIET}
    table = Table.grid(padding=(0, 2))
    table.add_column(no_wrap=True)
    for advisory in result.advisories:
        table.add_row(line((advisory.status, styles[advisory.status])),
                      line((", ".join((advisory.id, *advisory.aliases)), STRONG),
                           f" in {advisory.package} {advisory.version}"))
        table.add_row("", line(advisory.effect))
        for label, text in (("here", advisory.reason), ("hint", advisory.remedy),
                            ("from", advisory.reference)):
            if text:
                table.add_row("", line((f"{label}: ", QUIET), text))
    screen().print(table)
    counts = [f"{len(result.having(status))} {status}" for status in Status if result.having(status)]
    print(f"release {result.release}: {', '.join(counts) or 'no known advisory'}; "
          f"OSV was {'asked' if result.osv_asked else 'not asked'}")


def _show_good(opened: Opened, warnings: Sequence[Finding]) -> None:
    from fournines.cluster.timers import data_path

    cluster, good = opened.cluster, "good"
    if warnings:
        from fournines.console import count, screen
        from fournines.report.cluster.tables import show_findings

        located = zip(warnings, checking.with_lines(opened.file, warnings), strict=True)
        show_findings(screen(), (replace(each, detail=f"{each.detail} at {placed.where}".strip())
                                 for each, placed in located))
        good = f"good, with {count(len(warnings), 'warning')}"
    target_s = cluster.recovery.recover_within_s
    late_paths = dict.fromkeys(chain.path for chain in data_path.late(opened.timers.chains, target_s))
    exceptions = f", except: {', '.join(late_paths)}" if late_paths else ""
    print(f"{opened.file}: {good}: cluster {cluster.name}, {_nodes_by_role(opened)}\n"
          f"layers: {', '.join(cluster.layers)}; recovers within {target_s:g} s{exceptions}")


def _nodes_by_role(opened: Opened) -> str:
    total = len(opened.cluster.nodes)
    roles = ", ".join(f"{number} {role}" for role, number in opened.role_counts.items() if number)
    return f"{total} node{'s' * (total != 1)} ({roles})"


def _explain(opened: Opened, as_json: bool) -> None:
    from fournines.cluster import sizes
    from fournines.cluster.timers import explain, explain_chains
    from fournines.console import screen
    from fournines.report.cluster.tables import show_sizes, show_timers

    rows, chains = explain(opened.timers), explain_chains(opened.timers)
    size_rows = sizes.explain(opened.cluster)
    if as_json:
        print(json.dumps({"sizes": [asdict(row) for row in size_rows],
                          "timers": [asdict(row) for row in rows],
                          "failures": [asdict(chain) for chain in chains]}, indent=1))
    else:
        show_sizes(screen(), size_rows)
        show_timers(screen(), rows, chains)


def _chosen(nodes: Iterable[str], name: str) -> tuple[str, ...]:
    names = tuple(nodes)
    if name and name not in names:
        raise FourninesError(f"the cluster has no node {name}", hint=f"it has: {name_list(names)}")
    return (name,) if name else names
