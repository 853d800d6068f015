"""The ``audit`` command."""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.cli.options import Json, SshConfig, ViaOption
from fournines.errors import FourninesError
from fournines.findings import Severity
from fournines.operations.auditing import cluster_files, collect_cloud, read_baseline, without_gc
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster
from fournines.operations.drill.reporting import write_text

if TYPE_CHECKING:
    from fournines.audit.cloud import Cloud
    from fournines.audit.evaluate import Audit


def add_to(app: typer.Typer) -> None:
    """Register the command."""
    app.command()(audit)


def audit(
    paths: Annotated[list[Path] | None, typer.Argument(
        metavar="PATH...", help="A node's /etc, a directory with one folder per node, a sosreport or crm "
                                "report, single files, or a cluster file.")] = None,
    as_json: Json = False,
    live: Annotated[bool, typer.Option(
        "--live", help="With a cluster file: audit its running nodes, not the rendered files.")] = False,
    host: Annotated[list[str] | None, typer.Option(
        "--host", metavar="[USER@]HOST[:PORT]", help="Audit a running node over SSH. Repeatable.")] = None,
    sudo: Annotated[bool, typer.Option(
        "--sudo/--no-sudo", help="With --host: use sudo if the SSH user is not root.")] = True,
    via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
    spof: Annotated[bool, typer.Option(
        "--spof", help="With a cluster file: list the single and double failures that take a service down, "
                       "with the cheapest remedy.")] = False,
    picture: Annotated[Path | None, typer.Option(
        "--picture", metavar="FILE", dir_okay=False, help="With --spof: also write an SVG diagram.")] = None,
    timing: Annotated[bool, typer.Option(
        "--timing", help="Calculate from the configured timers how long each failure lasts.")] = False,
    recover_within: Annotated[str, typer.Option(
        "--recover-within", metavar="DURATION",
        help="The recovery target, such as 60s. Default: the cluster file's, or 30s.")] = "",
    fix: Annotated[bool, typer.Option(
        "--fix", help="Print safe corrections as a diff for patch -p0. Nothing is written.")] = False,
    sarif: Annotated[Path | None, typer.Option(
        "--sarif", metavar="FILE", dir_okay=False, help="Also write the findings as SARIF 2.1.0.")] = None,
    junit: Annotated[Path | None, typer.Option(
        "--junit", metavar="FILE", dir_okay=False, help="Also write JUnit XML, one case per rule.")] = None,
    fail_on: Annotated[Severity, typer.Option(
        "--fail-on", help="The lowest severity that gives exit code 1.")] = Severity.ERROR,
    explain: Annotated[str, typer.Option(
        "--explain", metavar="ID", help="Describe a rule, such as HAP005.")] = "",
    format_of: Annotated[list[str] | None, typer.Option(
        "--format-of", metavar="PATH=KIND",
        help="Read this file as KIND, such as haproxy, keepalived, my-cnf or oslo. Repeatable.")] = None,
    baseline: Annotated[Path | None, typer.Option(
        "--baseline", metavar="FILE", dir_okay=False,
        help="The --json output of an earlier audit. Only new findings are shown and fail.")] = None,
    verbose: Annotated[bool, typer.Option(
        "--verbose", "-v", help="List every place of a finding, and every file read or skipped.")] = False,
    notes: Annotated[bool, typer.Option(
        "--notes", help="List the notes too, as --verbose and --fail-on info do.")] = False,
) -> int:
    """Find configuration that would break a cluster in a failure. Changes nothing.

    Audit all nodes together, because many faults are between files. Every run ends with what was read,
    skipped and not understood. To accept a finding, add a comment: `# fournines: ignore HAP003 because
    REASON`. The exit code is 1 if a finding is as severe as `--fail-on`, or nothing could be audited.

    Examples: `fournines audit /etc` · `fournines audit sosreport-ctl*.tar.xz` ·
    `fournines audit --host ctl1 --host ctl2` · `fournines audit my-cluster.yaml --live` ·
    `fournines audit --format-of lb.txt=haproxy` · `fournines audit configs/ --baseline baseline.json` ·
    `fournines audit my-cluster.yaml --spof` · `fournines audit /etc --timing --recover-within 60s` ·
    `fournines audit /etc --fix` · `fournines audit --explain HAP005`
    """
    from fournines.audit.baseline import with_baseline
    from fournines.audit.evaluate import evaluate
    from fournines.audit.views.findings_view import show_audit, summary
    from fournines.console import plain_screen

    if baseline is not None and (explain or spof or picture or timing):
        raise FourninesError("--baseline applies only to findings",
                             hint="leave it out with --explain, --spof and --timing")
    if format_of and (explain or spof or picture):
        raise FourninesError("--format-of applies only to audited files",
                             hint="leave it out with --explain and --spof")
    if explain:
        _explain(explain)
        return 0
    if spof or picture:
        return _weak_points(paths or (), as_json, picture)
    known = read_baseline(baseline)
    with without_gc():
        cloud = collect_cloud(paths or (), hosts=host or (), live=live, sudo=sudo,
                              recover_within=recover_within, via=via, ssh_config=ssh_config,
                              on_notice=lambda text: print(text, file=sys.stderr),
                              formats=_formats(format_of or ()))
        if timing:
            return _recovery_times(cloud, as_json, verbose)
        found = with_baseline(evaluate(cloud), known)
    if sarif is not None:
        from fournines.audit.views.sarif import sarif_of

        write_text(sarif, json.dumps(sarif_of(found), indent=1) + "\n")
    if junit is not None:
        from fournines.audit.views.junit import audit_junit

        write_text(junit, audit_junit(found, fail_on))
    if fix:
        _corrections(cloud, found, paths or (), live, as_json)
    elif as_json:
        print(json.dumps(found.as_data(), indent=1))
    else:
        show_audit(plain_screen(), found, verbose=verbose,
                   notes=notes or verbose or fail_on is Severity.INFO)
    if fix or as_json:   # standard output is for programs
        print(summary(found, verbose=verbose), file=sys.stderr)
    return 1 if found.fails(fail_on) else 0


def _formats(given: Sequence[str]) -> dict[Path, str]:
    formats: dict[Path, str] = {}
    for text in given:
        path, _, kind = text.rpartition("=")
        if not path:
            raise FourninesError(f"--format-of {text}: expected PATH=KIND",
                                 hint="for example: --format-of lb.txt=haproxy")
        if formats.setdefault(Path(path), kind) != kind:
            raise FourninesError(f"--format-of {text}: {path} is already {formats[Path(path)]}",
                                 hint="give one format per file")
    return formats


def _recovery_times(cloud: Cloud, as_json: bool, verbose: bool) -> int:
    """Exit code 1 if a recovery takes longer than the target, or nothing could be audited."""
    from fournines.audit.coverage import coverage_of
    from fournines.audit.timing.analysis import recovery_times
    from fournines.audit.timing.chain import Standing
    from fournines.audit.views.findings_view import coverage_lines
    from fournines.audit.views.timing_view import show_recovery_times
    from fournines.console import plain_screen

    found = recovery_times(cloud)
    if as_json:
        print(json.dumps(found.as_data(), indent=1))
    else:
        show_recovery_times(plain_screen(), found)
    coverage = coverage_of(cloud)
    print(*coverage_lines(coverage, verbose=verbose), sep="\n", file=sys.stderr)
    return 1 if found.of(Standing.OVER) or not coverage.evaluated else 0


def _corrections(cloud: Cloud, found: Audit, paths: Sequence[Path], live: bool, as_json: bool) -> None:
    from fournines.audit.fixing import fixes
    from fournines.audit.views.fix_view import fixes_text

    if cluster_files(paths) and not live:
        raise FourninesError("--fix cannot correct files that are rendered from a cluster file",
                             hint="change the cluster file; run the audit without --fix to see the findings")
    corrected = fixes(cloud, found)
    print(json.dumps(corrected.as_data(), indent=1) + "\n" if as_json else fixes_text(corrected), end="")


def _weak_points(paths: Sequence[Path], as_json: bool, drawn: Path | None) -> int:
    """Exit code 1 if there is a single point of failure."""
    from fournines.audit.spof.analysis import weak_points
    from fournines.audit.views.spof_picture import picture
    from fournines.audit.views.spof_view import show_weak_points
    from fournines.console import plain_screen

    if len(paths) != 1 or not cluster_files(paths):
        raise FourninesError("--spof needs exactly one cluster file",
                             hint="fournines audit my-cluster.yaml --spof")
    cluster = open_cluster(paths[0]).cluster
    found = weak_points(cluster)
    if drawn is not None:
        write_text(drawn, picture(cluster.name, found))
    if as_json:
        print(json.dumps(found.as_data(), indent=1))
    else:
        show_weak_points(plain_screen(), cluster.name, found)
    return 1 if found.singles else 0


def _explain(name: str) -> None:
    import fournines.audit.rules  # noqa: F401  registers the rules
    from fournines.audit.rule import RULES
    from fournines.audit.views.findings_view import show_rule
    from fournines.console import screen

    rule = RULES.get(name.upper())
    if rule is None:
        raise FourninesError(f"there is no rule {name}", hint=f"the rules are: {', '.join(sorted(RULES))}")
    show_rule(screen(), rule)
