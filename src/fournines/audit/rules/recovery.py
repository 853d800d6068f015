"""Add up the timers along each failure path, and compare the total with the recovery target."""

from __future__ import annotations

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.timing.analysis import RecoveryTimes, recovery_times
from fournines.audit.timing.chain import Chain, Found, Standing
from fournines.cluster.timers.timer import Unit
from fournines.findings import Severity


@rule("TOP011", Severity.WARNING, Effect.SLOW, "Recovery takes longer than the target",
      consequence="Timeouts run one after another, so clients wait for their sum even when everything works "
                  "as configured.",
      fix="shorten the longest wait first; fournines audit --timing shows the calculation",
      source="the components' manuals, as named at each value by fournines audit --timing",
      errata=("E008", "E033"))
def over_the_goal(cloud: Cloud) -> Hits:
    found = recovery_times(cloud)
    for chain in found.of(Standing.OVER):
        setting = _longest(chain)
        if setting is not None:
            atleast = "at least" if chain.unknowns else "up to"
            yield Hit(setting.at,
                      f"{chain.name}: {atleast} {chain.waits_s:g} s, and the target is {found.goal_s:g} s: "
                      f"{_sum(chain)}; the longest is {setting.shown}",
                      None if found.stated else Severity.INFO)
    yield from _left(found)


def _left(found: RecoveryTimes) -> Hits:
    """Of the chains that depend on how long actions take, report the one with the least time left."""
    chain = max(found.of(Standing.LEFT), key=lambda each: each.waits_s, default=None)
    setting = _longest(chain) if chain is not None else None
    if chain is not None and setting is not None:
        left_s = round(found.goal_s - chain.waits_s, 3)
        yield Hit(setting.at,
                  f"{chain.name}: waits take {chain.waits_s:g} s, so the target of {found.goal_s:g} s "
                  f"leaves its actions {left_s:g} s, and their timeouts allow {chain.allowed_s:g} s",
                  Severity.INFO, "measure how long the actions take; fournines audit --timing lists them")


def _longest(chain: Chain) -> Found | None:
    """The largest setting of the longest wait, preferring durations to counts. None if no file sets one."""
    return max((value for value in chain.dominating.values if value.at.file),
               key=lambda value: (value.unit is Unit.SECONDS, value.value), default=None)


def _sum(chain: Chain) -> str:
    return " + ".join(f"{step.what} {step.upper_s:g} s" for step in chain.longest
                      if step.upper_s is not None and not step.allowed)
