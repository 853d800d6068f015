"""The commands that need only the cluster file: check, schema and render."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterable, Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.api import checking
from fournines.api.context import DEFAULT_FILE, Opened, open_cluster
from fournines.blueprint.node_names import name_list
from fournines.cli.options import File, Json
from fournines.cluster.topology import CONTROLLER
from fournines.errors import ClusterFileError, FourninesError
from fournines.findings import Finding, Severity

if TYPE_CHECKING:
    from fournines.engine.compile import Blueprint


def add_to(app: typer.Typer) -> None:
    """Register the commands."""
    app.command()(check)
    app.command()(schema)
    app.command()(render)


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
    explain: Annotated[bool, typer.Option("--explain", help="Show every timer with its formula and reason.")]
    = False,
    node: Annotated[str, typer.Option("--node", metavar="NAME", help="Only this node.")] = "",
    as_json: Json = False,
) -> int:
    """Print the files that each node would get, or with `--explain` the derived timers.

    No secret is created or shown: each is replaced by a placeholder.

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
        _write(blueprint, nodes, out)
    elif as_json:
        print(json.dumps({name: {item.path: item.content.decode(errors="replace")
                                 for item in blueprint.files[name]} for name in nodes}, indent=1))
    else:
        from fournines.report.console import plain_screen, show_files

        show_files(plain_screen(), {name: blueprint.files[name] for name in nodes})
    return 0


def _show_good(opened: Opened, warnings: Sequence[Finding]) -> None:
    cluster, good = opened.cluster, "good"
    if warnings:
        from fournines.report.cluster.tables import show_findings
        from fournines.report.console import count, screen

        located = zip(warnings, checking.with_lines(opened.file, warnings), strict=True)
        show_findings(screen(), (replace(each, detail=f"{each.detail} at {placed.where}".strip())
                                 for each, placed in located))
        good = f"good, with {count(len(warnings), 'warning')}"
    print(f"{opened.file}: {good}: cluster {cluster.name}, {_nodes_by_role(opened)}\n"
          f"layers: {', '.join(cluster.layers)}; recovers within {cluster.recovery.recover_within_s:g} s")


def _nodes_by_role(opened: Opened) -> str:
    total = len(opened.cluster.nodes)
    roles = ", ".join(f"{number} {role}" for role, number in opened.role_counts.items() if number)
    return f"{total} node{'s' * (total != 1)} ({roles})"


def _explain(opened: Opened, as_json: bool) -> None:
    from fournines.cluster.timers import explain, explain_chains
    from fournines.report.cluster.tables import show_timers
    from fournines.report.console import screen

    rows, chains = explain(opened.timers), explain_chains(opened.timers)
    if as_json:
        print(json.dumps({"timers": [asdict(row) for row in rows],
                          "failures": [asdict(chain) for chain in chains]}, indent=1))
    else:
        show_timers(screen(), rows, chains)


def _chosen(nodes: Iterable[str], name: str) -> tuple[str, ...]:
    names = tuple(nodes)
    if name and name not in names:
        raise FourninesError(f"the cluster has no node {name}", hint=f"it has: {name_list(names)}")
    return (name,) if name else names


def _write(blueprint: Blueprint, nodes: Iterable[str], out: Path) -> None:
    count = 0
    for node in nodes:
        for item in blueprint.files[node]:
            path = out / node / item.path.lstrip("/")
            try:
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(item.content)
            except OSError as problem:
                raise FourninesError(f"{path}: {problem.strerror}",
                                     hint="choose a writable directory") from problem
            count += 1
    print(f"{count} files in {out}")
