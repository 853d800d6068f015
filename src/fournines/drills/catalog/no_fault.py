"""The drill without a fault, which measures a planned operation. No suite includes it."""

from __future__ import annotations

from dataclasses import replace

from fournines.drills.model.drill import Act, Drill, Effect, Fault, Target

NO_FAULT = "no-fault"
_DRILL = Drill(NO_FAULT, "the clients work during a planned operation, and nothing is injected",
               Fault(Act.NOTHING, Act.NOTHING, Target.ALL, frozenset(), Effect.NONE))


def no_fault(during: str = "") -> Drill:
    """With a command, it lasts as long as the command does."""
    return replace(_DRILL, during=during, observe_s=0.0) if during else _DRILL
