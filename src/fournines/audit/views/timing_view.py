"""Print each timing chain with its total, its steps, and the place of each setting."""

from __future__ import annotations

from rich.console import Console

from fournines.audit.timing.analysis import RecoveryTimes
from fournines.audit.timing.chain import Chain, Stage, Standing
from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, count, line

_STYLES = {Standing.OVER: BAD, Standing.LEFT: DOUBTFUL, Standing.UNKNOWN: DOUBTFUL, Standing.WITHIN: GOOD}


def show_recovery_times(console: Console, found: RecoveryTimes) -> None:
    """Worst first. Each chain shows its deciding route in full, then the unknown steps of its other routes.
    """
    for chain in found.chains:
        standing = chain.standing(found.goal_s)
        console.print(line((chain.name, STRONG), f": {_total(chain)}: ",
                           (standing.label, _STYLES[standing])))
        for step in chain.longest:
            _show_step(console, step)
        for step in chain.unknowns:
            if step not in chain.longest:
                _show_step(console, step)
        if standing is Standing.LEFT:
            console.print(line((f"  {found.goal_s - chain.waits_s:g} s of the target are left for its "
                                "actions",
                                QUIET)))
    goal = f"{found.goal_s:g} s ({found.stated})" if found.stated else \
        f"{found.goal_s:g} s (the default; set it with --recover-within or a cluster file)"
    standings = ", ".join(f"{len(chains)} {standing.label}" for standing in Standing
                          if (chains := found.of(standing)))
    console.print(line(("recovery target ", STRONG), f"{goal}; {count(len(found.chains), 'chain')}"
                       + (f": {standings}" if standings else ": no component with timers was found")))


def _total(chain: Chain) -> str:
    if chain.unknowns:
        return f"at least {chain.waits_s:g} s"
    if not chain.allowed_s:
        return f"up to {chain.waits_s:g} s"
    return f"up to {chain.waits_s:g} s of waits, plus actions with {chain.allowed_s:g} s of timeouts"


def _show_step(console: Console, step: Stage) -> None:
    if step.upper_s is None:
        console.print(line(f"  {'?':>9}    {step.what}: ", (f"unknown: {step.unknown}", DOUBTFUL)))
        return
    formula = f" = {step.formula}" if step.formula != f"{step.upper_s:g} s" else ""
    of = " (a timeout; the files do not tell the actual duration)" if step.allowed else ""
    console.print(line(f"  {round(step.upper_s, 3):>9g} s  {step.what}", (formula + of, QUIET)))
    for value in step.values:
        console.print(line((f"               {value.shown}  {value.origin}", QUIET)))
