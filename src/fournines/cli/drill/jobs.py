"""The options with which drills run a tenant's jobs."""

from __future__ import annotations

from typing import Annotated, TypeAlias

import typer

from fournines.cli.options import duration
from fournines.drills.model.jobs import PAUSE_S, SETTLE_S, JobKind, JobOptions
from fournines.errors import FourninesError

MOST_CLIENTS = 20
_PANEL = "A tenant's jobs"

Jobs: TypeAlias = Annotated[bool, typer.Option(
    "--jobs", rich_help_panel=_PANEL,
    help="Also create and delete volumes, backups, images, servers and more, and check that this work gets "
         "done. A node that a drill has powered off stays off until they have settled.")]
JobOption: TypeAlias = Annotated[list[JobKind] | None, typer.Option(
    "--job", metavar="KIND", rich_help_panel=_PANEL,
    help=f"Run only this job: {', '.join(JobKind)}. May be repeated.")]
Settle: TypeAlias = Annotated[str, typer.Option(
    "--settle", metavar="TIME", rich_help_panel=_PANEL,
    help="How long an interrupted job may take to succeed, or to fail and be deleted. Default: 5m.")]
JobPause: TypeAlias = Annotated[str, typer.Option(
    "--job-pause", metavar="TIME", rich_help_panel=_PANEL,
    help="The pause between two jobs of one kind. Default: 10s.")]
JobClients: TypeAlias = Annotated[int | None, typer.Option(
    "--job-clients", metavar="N", min=1, max=MOST_CLIENTS, rich_help_panel=_PANEL,
    help="How many jobs of each kind run at once. Default: 1.")]


def job_options(jobs: bool, kinds: list[JobKind] | None, settle: str, pause: str,
                clients: int | None) -> JobOptions | None:
    """None if no jobs run."""
    if not jobs and not kinds:
        if settle or pause or clients:
            raise FourninesError("--settle, --job-pause and --job-clients apply only to jobs",
                                 hint="add --jobs, or leave them out")
        return None
    return JobOptions(frozenset(kinds or ()), duration("--settle", settle, "1h") if settle else SETTLE_S,
                      duration("--job-pause", pause, "1h") if pause else PAUSE_S, clients or 1)
