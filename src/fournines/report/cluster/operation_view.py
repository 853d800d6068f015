"""Print the preview of an operation, and its progress."""

from __future__ import annotations

from rich.console import Console

from fournines.blueprint.node_names import name_list
from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, count, line, seconds
from fournines.engine.events import (
    ApplyBegan,
    ApplyEnded,
    Event,
    OperationBegan,
    OperationEnded,
    StageBegan,
)
from fournines.engine.plan import Plan, Preview
from fournines.report.cluster.plan_view import show_step
from fournines.report.cluster.progress import OUTCOMES, ApplyView
from fournines.report.cluster.tables import show_findings


def show_preview(console: Console, preview: Preview, *, in_full: bool) -> None:
    """Print the stages with their steps, and what would be destroyed. ``in_full`` adds every action."""
    if preview.exit_code == 0:
        console.print(line(f"{preview.operation}: ", ("nothing to do", GOOD)))
        return
    for number, stage in enumerate(preview.stages, start=1):
        console.print(line((f"stage {number} of {len(preview.stages)}: {stage.title}", STRONG),
                           (" (nothing to do)" if stage.is_idle and stage.plan and stage.plan.relied_on
                            else "", QUIET)))
        if stage.plan is not None:
            _show_stage(console, stage.plan, in_full)
    for what in preview.destroys:
        console.print(line(("destroys: ", BAD), what))
    if preview.exit_code == 1:
        console.print(line(("nothing will be done", BAD), " until this is fixed"))
    else:
        console.print(f"{preview.operation}: {count(len(preview.stages), 'stage')}")


def _show_stage(console: Console, plan: Plan, in_full: bool) -> None:
    for step in plan.steps:
        if in_full:
            show_step(console, step)
        else:
            nodes = name_list(action.node for action in step.actions)
            console.print(line(f"  {step.name}", (f" on {nodes}", QUIET)))
    if findings := (*plan.blocking, *plan.preflight):
        show_findings(console, findings)


class OperationView(ApplyView):
    """Prints a heading for each stage, its progress as for an apply, and one summary at the end."""

    def tell(self, event: Event) -> None:
        """Show one event."""
        match event:
            case OperationBegan() if event.resumes:
                self._console.print(line((f"note: {event.resumes}; continuing", DOUBTFUL)))
            case StageBegan():
                self._console.print(line((f"stage {event.number} of {event.stages}: {event.title}", STRONG)))
            case ApplyBegan():
                pass
            case ApplyEnded():
                self._problems(event)
            case OperationEnded():
                self._operation_ended(event)
            case _:
                super().tell(event)

    def _operation_ended(self, event: OperationEnded) -> None:
        if event.outcome == "done" and not event.changed:
            self._console.print(line(f"{event.operation}: ", ("nothing to do", GOOD)))
        elif event.changed or not event.problem:   # a refusal speaks for itself
            words = ("stopped unhealthy", BAD) if event.outcome == "not whole" else OUTCOMES[event.outcome]
            self._console.print(line(f"{event.operation}: ", words, f" in {seconds(event.seconds)}"))
            if event.outcome != "done":
                self._console.print("completed steps are kept; run the same command to continue")
