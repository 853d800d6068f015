"""The command that judges configuration as it lies in files: audit."""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.api.auditing import cluster_files, collect_cloud, without_gc
from fournines.api.connection import Via
from fournines.api.context import open_cluster
from fournines.cli.options import Json, SshConfig, ViaOption
from fournines.errors import FourninesError
from fournines.findings import Severity

if TYPE_CHECKING:
    from fournines.audit.cloud import Cloud
    from fournines.audit.judge import Audit


def add_to(app: typer.Typer) -> None:
    """Register the command."""
    app.command()(audit)


def audit(
    paths: Annotated[list[Path] | None, typer.Argument(
        metavar="PATH...", help="A node's /etc, a directory with one folder for each node, single files, or "
                                "a cluster file, whose rendered files are then audited.")] = None,
    as_json: Json = False,
    live: Annotated[bool, typer.Option("--live", help="Of a cluster file: what its nodes have, not what they "
                                                      "should have.")] = False,
    host: Annotated[list[str] | None, typer.Option(
        "--host", metavar="[USER@]HOST[:PORT]", help="A running node, over SSH; may be given again. It is "
                                                     "asked once, and nothing on it is changed.")] = None,
    sudo: Annotated[bool,
                    typer.Option("--sudo/--no-sudo", help="Whether other users than root read as root.")]
    = True,
    via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
    spof: Annotated[bool, typer.Option("--spof", help="Of a cluster file: which one or two losses take which "
                                                      "service down, and the cheapest remedy.")] = False,
    picture: Annotated[Path | None, typer.Option("--picture", metavar="FILE", dir_okay=False,
                                                 help="With --spof: also draw it, as SVG.")] = None,
    timing: Annotated[bool, typer.Option("--timing", help="How long each failure lasts for clients by the "
                                                          "timers found, with the arithmetic, against the "
                                                          "goal.")]
    = False,
    recover_within: Annotated[str, typer.Option(
        "--recover-within", metavar="DURATION", help="The goal, such as 60s; else that of the cluster "
                                                     "file, else 30s.")] = "",
    fix: Annotated[bool, typer.Option("--fix", help="Print the certain corrections as a diff for patch "
                                                    "-p0, and what is to be done by hand. Nothing is "
                                                    "written.")] = False,
    sarif: Annotated[Path | None, typer.Option("--sarif", metavar="FILE", dir_okay=False,
                                               help="Also write the findings as SARIF 2.1.0.")] = None,
    junit: Annotated[Path | None, typer.Option("--junit", metavar="FILE", dir_okay=False,
                                               help="Also write a JUnit XML: a case for each rule.")] = None,
    fail_on: Annotated[Severity, typer.Option("--fail-on", help="The least severity that makes the exit code "
                                                                "1.")]
    = Severity.ERROR,
    explain: Annotated[str,
                       typer.Option("--explain", metavar="ID", help="Say all about a rule, such as HAP005.")]
    = "",
) -> int:
    """Find what would break a cluster in the configuration files of its nodes, and change nothing.

    Works without root on any operating system, on a live /etc or a copy. What cannot be read or understood is
    a finding too. A comment accepts a finding: `# fournines: ignore HAP003 because REASON`; a cluster
    file all of a rule: `audit: {accept: {HAP003: REASON}}`.
    Exit code 0 where nothing is as bad as `--fail-on`, else 1.

    Examples: `fournines audit /etc` · `fournines audit my-cluster.yaml --fail-on warning` ·
    `fournines audit my-cluster.yaml --live` · `fournines audit --host ctl1 --host ctl2` ·
    `fournines audit sosreport-ctl1.tar.xz --json` · `fournines audit my-cluster.yaml --spof` ·
    `fournines audit /etc --timing --recover-within 60s` · `fournines audit /etc --fix` ·
    `fournines audit --explain HAP005`
    """
    from fournines.audit.judge import judge

    if explain:
        _explain(explain)
        return 0
    if spof or picture:
        return _weak_points(paths or (), as_json, picture)
    with without_gc():
        cloud = collect_cloud(paths or (), hosts=host or (), live=live, sudo=sudo,
                              recover_within=recover_within, via=via, ssh_config=ssh_config,
                              on_notice=lambda text: print(text, file=sys.stderr))
        if timing:
            return _recovery_times(cloud, as_json)
        found = judge(cloud)
    if sarif is not None:
        from fournines.report.audit.sarif import sarif_of

        _write(sarif, json.dumps(sarif_of(found), indent=1) + "\n")
    if junit is not None:
        from fournines.report.audit.junit import audit_junit

        _write(junit, audit_junit(found, fail_on))
    if fix:
        _corrections(cloud, found, paths or (), live, as_json)
    elif as_json:
        print(json.dumps([verdict.as_data() for verdict in found.verdicts], indent=1))
    else:
        from fournines.report.audit.findings_view import show_audit
        from fournines.report.console import plain_screen

        show_audit(plain_screen(), found)
    return 1 if found.fails(fail_on) else 0


def _recovery_times(cloud: Cloud, as_json: bool) -> int:
    """Exit code 1 where a chain is over the goal."""
    from fournines.audit.timing.analysis import recovery_times
    from fournines.audit.timing.chain import Standing
    from fournines.report.audit.timing_view import show_recovery_times
    from fournines.report.console import plain_screen

    found = recovery_times(cloud)
    if as_json:
        print(json.dumps(found.as_data(), indent=1))
    else:
        show_recovery_times(plain_screen(), found)
    return 1 if found.of(Standing.OVER) else 0


def _corrections(cloud: Cloud, found: Audit, paths: Sequence[Path], live: bool, as_json: bool) -> None:
    from fournines.audit.fixing import fixes
    from fournines.report.audit.fix_view import fixes_text

    if cluster_files(paths) and not live:
        raise FourninesError("what a cluster file becomes is corrected in the cluster file",
                             hint="fournines audit my-cluster.yaml says what; --fix is for files of nodes")
    corrected = fixes(cloud, found)
    print(json.dumps(corrected.as_data(), indent=1) + "\n" if as_json else fixes_text(corrected), end="")


def _weak_points(paths: Sequence[Path], as_json: bool, drawn: Path | None) -> int:
    """Exit code 1 where one loss is enough."""
    from fournines.audit.spof.analysis import weak_points
    from fournines.report.audit.spof_picture import picture
    from fournines.report.audit.spof_view import show_weak_points
    from fournines.report.console import plain_screen

    if len(paths) != 1 or not cluster_files(paths):
        raise FourninesError("single points of failure are found of one cluster file",
                             hint="fournines audit my-cluster.yaml --spof")
    cluster = open_cluster(paths[0]).cluster
    found = weak_points(cluster)
    if drawn is not None:
        _write(drawn, picture(cluster.name, found))
    if as_json:
        print(json.dumps(found.as_data(), indent=1))
    else:
        show_weak_points(plain_screen(), cluster.name, found)
    return 1 if found.singles else 0


def _explain(name: str) -> None:
    import fournines.audit.rules  # noqa: F401  registers the rules
    from fournines.audit.rule import RULES
    from fournines.report.audit.findings_view import show_rule
    from fournines.report.console import screen

    rule = RULES.get(name.upper())
    if rule is None:
        raise FourninesError(f"there is no rule {name}", hint=f"the rules are: {', '.join(sorted(RULES))}")
    show_rule(screen(), rule)


def _write(path: Path, text: str) -> None:
    try:
        path.write_text(text, encoding="utf-8")
    except OSError as problem:
        raise FourninesError(f"{path}: {problem.strerror}",
                             hint="choose a file that can be written") from problem
