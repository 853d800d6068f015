"""The output of an apply, shared by ``apply`` and ``lab up``."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path

from fournines.cli.options import confirm
from fournines.engine.events import ApplyEnded, Event
from fournines.engine.plan import Plan
from fournines.errors import Interrupted, PlanStale
from fournines.findings import Finding
from fournines.operations.applying import apply
from fournines.operations.connection import Via
from fournines.operations.context import Opened
from fournines.operations.credentials import has_keystone
from fournines.operations.record.changes import Unconfirmed

EXIT_CODES = {"done": 0, "interrupted": Interrupted.exit_code}
# The reader may be gone, as after Ctrl-C on `apply | tee` or when the terminal closes. That must not abandon
# a node in the middle of a step. Rich turns a broken pipe into SystemExit.
READER_GONE = (OSError, SystemExit)


def bring_about(opened: Opened, via: Via, ssh_config: Path | None, *, as_json: bool,
                saved: Plan | None = None, verbose: bool = False, preflight: bool = True,
                ask: bool = False, overview: bool = False) -> int:
    """Apply, print the progress, and return the exit code.

    With ``ask``, confirm disruptive changes first. With ``overview``, open with that of the plan.
    """
    accepted: tuple[Finding, ...] | None = () if ask else None
    content = opened.file.read_bytes()
    reviewed: Plan | None = None

    def review(plan: Plan | None) -> None:
        nonlocal reviewed
        if plan is None or as_json or not overview or plan.blocking:
            return
        if reviewed is None or reviewed.waves != plan.waves:
            from fournines.console import screen
            from fournines.report.cluster.plan_overview import show_overview

            with suppress(*READER_GONE):
                show_overview(screen(), plan, warnings=False)   # they go to standard error
        reviewed = plan

    while True:
        run = partial(apply, opened, saved, via=via, ssh_config=ssh_config, on_notice=print_note,
                      preflight=preflight, accepted=accepted)
        try:
            return _shown(run, review, opened, via, as_json=as_json, verbose=verbose)
        except Unconfirmed as question:   # the lock is free while the operator thinks
            accepted = question.disruptive
            review(question.plan)
        for finding in accepted:
            print(f"{finding.severity}: {finding.as_lines()}", file=sys.stderr)
        confirm("Apply these changes?", yes=False, hint="to accept the changes above, add --yes")
        if opened.file.read_bytes() != content:
            raise PlanStale(f"{opened.file} has changed meanwhile, so nothing was done", hint="apply again")


def _shown(run: Callable[..., ApplyEnded], review: Callable[[Plan], None], opened: Opened, via: Via, *,
           as_json: bool, verbose: bool) -> int:
    if as_json:
        return EXIT_CODES.get(run(on_event=print_json).outcome, 1)
    from fournines.report.cluster.progress import ApplyView

    with ApplyView(verbose=verbose) as view:
        def begin(plan: Plan) -> None:
            review(plan)
            view.expect(plan)

        def show(event: Event) -> None:
            with suppress(*READER_GONE):
                view.tell(event)

        ended = run(on_plan=begin, on_event=show)
    if ended.outcome in ("done", "partial") and has_keystone(opened):
        with suppress(*READER_GONE):
            print(_how_to_log_in(opened, via))
    return EXIT_CODES.get(ended.outcome, 1)


def event_data(event: Event) -> dict[str, object]:
    """An event as plain data, with its type in ``event``."""
    return {"event": type(event).__name__, **asdict(event)}


def _how_to_log_in(opened: Opened, via: Via) -> str:
    return "\n  ".join(("to log in:", *opened.locate(via).login_commands(opened.file)))


def print_json(event: Event) -> None:
    """Print an event as one line of JSON."""
    with suppress(*READER_GONE):
        print(json.dumps(event_data(event)), flush=True)


def print_note(note: str) -> None:
    """Print a notice on standard error."""
    print(f"note: {note}", file=sys.stderr)
