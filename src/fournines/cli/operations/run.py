"""Preview, confirm and run an operation, and print its progress."""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.cli.options import confirm
from fournines.cli.work import EXIT_CODES, READER_GONE, print_json, print_note
from fournines.console import screen
from fournines.operations.connection import Via
from fournines.operations.context import Opened
from fournines.operations.running import operate, preview
from fournines.report.cluster.operation_view import OperationView, show_preview

if TYPE_CHECKING:
    from fournines.engine.events import Event
    from fournines.operations.operation import Operation


def run_operation(opened: Opened, operation: Operation, *, dry_run: bool, as_json: bool, via: Via,
                  ssh_config: Path | None, yes: bool = False, verbose: bool = False) -> int:
    """Return the exit code: that of ``plan`` for a dry run, else that of ``apply``."""
    shown = None
    if dry_run or (operation.question and not yes):
        shown = preview(opened, operation, via=via, ssh_config=ssh_config, on_notice=print_note)
        if dry_run and as_json:
            print(json.dumps(asdict(shown), indent=1))
        elif dry_run or shown.exit_code:
            show_preview(screen(stderr=as_json), shown, in_full=dry_run or verbose)
        if dry_run or shown.exit_code == 1:
            return shown.exit_code
        if shown.exit_code:
            confirm(operation.question, yes=False, hint="read the plan, then add --yes")
    run = partial(operate, opened, operation, shown, via=via, ssh_config=ssh_config, on_notice=print_note)
    if as_json:
        return EXIT_CODES.get(run(on_event=print_json).outcome, 1)
    with OperationView(verbose=verbose) as view:
        def show(event: Event) -> None:
            with suppress(*READER_GONE):
                view.tell(event)

        return EXIT_CODES.get(run(on_plan=view.expect, on_event=show).outcome, 1)
