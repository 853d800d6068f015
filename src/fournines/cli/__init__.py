"""The command line. Each command parses its arguments, calls ``fournines.api``, and prints the result.

Exit codes: 0 success or nothing to do; 1 an error, a failing invariant or a failing audit; 2 a plan with
changes, or a drill with an unknown verdict; 130 interrupted. With ``FOURNINES_DEBUG=1``, expected errors show
their traceback.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence

import typer

from fournines.cli import (
    apply,
    audit,
    check,
    credentials,
    drill,
    drill_reevaluate,
    fence,
    init,
    lab,
    lab_faults,
    logs,
    pull,
    recover,
    report,
    secret_import,
    status,
)
from fournines.cli.operations import (
    backup,
    ceph,
    maintenance,
    members,
    node,
    power_cut,
    repair,
    site,
    upgrade,
)
from fournines.errors import ClusterFileError, FourninesError, Interrupted

app = typer.Typer(
    name="fournines", no_args_is_help=True, pretty_exceptions_enable=False, rich_markup_mode="markdown",
    context_settings={"help_option_names": ["-h", "--help"]},
    help="Deploy a highly available OpenStack cloud from one file, verify it, measure its failover with "
         "fault injection, and audit its configuration.")
for part in (init, check, audit, apply, pull, credentials, secret_import, status, backup, upgrade):
    part.add_to(app)
maintenance.add_to(app)
power_cut.add_to(app)
repair.add_to(app)
logs.add_to(app)
app.add_typer(node.app, name="node")
members.register()
app.add_typer(ceph.app, name="ceph")
app.add_typer(site.app, name="site")
app.add_typer(lab.app, name="lab")
lab_faults.add_to(lab.app)
app.add_typer(drill.app, name="drill")
drill_reevaluate.add_to(drill.app)
app.add_typer(fence.app, name="fence")
app.add_typer(recover.app, name="recover")
report.add_to(app)


@app.callback()
def _root(version: bool = typer.Option(False, "--version", help="Show the version.", is_eager=True,
                                       callback=check.show_version)) -> None:
    """The options that come before a command."""


def main(argv: Sequence[str] | None = None) -> None:
    """Run one command line and exit with its code."""
    sys.exit(run(sys.argv[1:] if argv is None else argv))


def run(argv: Sequence[str]) -> int:
    """Run one command line and return its exit code. Errors are printed on standard error."""
    try:
        code = app(args=list(argv), prog_name="fournines", standalone_mode=False)
        sys.stdout.flush()
        return code if isinstance(code, int) else 0
    except typer.TyperException as problem:
        _print_error(problem.format_message(), "add --help to see the commands and options")
        return 1
    except ClusterFileError as problem:
        for finding in problem.findings:
            print(finding.as_lines(), file=sys.stderr)
        _print_error(problem.message, problem.hint)
        return problem.exit_code
    except FourninesError as problem:
        if os.environ.get("FOURNINES_DEBUG"):
            raise
        _print_error(problem.message, problem.hint)
        return problem.exit_code
    except (KeyboardInterrupt, typer.Abort):
        _print_error("interrupted", "")
        return Interrupted.exit_code
    except BrokenPipeError:   # the reader closed the pipe, as head(1) does
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 1


def _print_error(what: str, hint: str) -> None:
    print(f"error: {what}", file=sys.stderr)
    if hint:
        print(f"hint: {hint}", file=sys.stderr)
