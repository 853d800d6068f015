"""Units that must be disabled at boot, above all those that Pacemaker runs on one node.

Their packages enable them. Unless a step disables them, systemd would start them on every node.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Either, Fact, Not, OnEvery, Test
from fournines.blueprint.requests import JsonValue, Request, Unit, UnitFacts
from fournines.blueprint.resources import PACEMAKER_UNIT, Runs, runs_on_one
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step

_SEEN_S = 30.0


@dataclass(frozen=True, slots=True)
class Boot:
    """The state of some units on a node."""

    starts: tuple[str, ...]
    """Those that are enabled."""
    active: tuple[str, ...] = ()
    """Those that are running, starting or stopping."""
    pacemaker: bool = False
    """Pacemaker's unit is not inactive. If it has failed, its resources may still be running."""

    @property
    def disabled_at_boot(self) -> bool:
        return not self.starts


def parse_boot(reply: JsonValue) -> Boot:
    """Parse a ``UnitFacts`` reply that includes Pacemaker's unit."""
    units = replies.units(reply)
    pacemaker = units.pop(PACEMAKER_UNIT, None)
    enabled = tuple(name for name, unit in units.items() if unit.enabled.startswith("enabled"))
    running = tuple(name for name, unit in units.items() if not unit.is_stopped)
    return Boot(enabled, running, pacemaker is not None and pacemaker.active != "inactive")


@dataclass(frozen=True, slots=True)
class BootDisabled:
    """Units of one layer that are disabled at boot on ``nodes``."""

    probe: str
    """The name of their probe."""
    units: tuple[str, ...]
    nodes: tuple[str, ...]

    @property
    def alone(self) -> Fact:
        """None of them is enabled on the node."""
        return Fact(self.probe, "disabled_at_boot")

    def asked(self) -> Probe:
        """The probe. Its value is a ``Boot``."""
        return Probe(self.probe, dict.fromkeys(self.nodes, UnitFacts((*self.units, PACEMAKER_UNIT))),
                     parse_boot)

    def let_go(self, step: str, why: str, *, stop: bool = False, needs: Sequence[str] = ()) -> Step:
        """The step that disables them. With ``stop`` it also stops them."""
        stops = [Unit("stop", unit) for unit in self.units] if stop else []
        requests: tuple[Request, ...] = (
            *(Unit("disable", unit) for unit in self.units), Unit("daemon-reload"), *stops)
        return Step(step, On.EACH, dict.fromkeys(self.nodes, requests), why=why, unless=self.alone,
                    until=Gate(self.alone, _SEEN_S), needs=tuple(needs))

    def stop(self, step: str, resource: str) -> Step:
        """The step before ``let_go``: stop those that systemd started, but not where Pacemaker runs
        ``resource``. Before Pacemaker is started, it runs nothing."""
        at_rest, runs = Fact(self.probe, "active", Test.EQ, ()), Runs(resource, self.nodes)
        stops: tuple[Request, ...] = tuple(Unit("stop", each) for each in self.units)
        return Step(step, On.EACH, dict.fromkeys(self.nodes, stops),
                    why="systemd started it, but Pacemaker must manage it",
                    unless=Either((self.alone, at_rest, runs)),
                    only_if=Either((Fact(self.probe, "pacemaker", Test.EQ, False), Not(runs))),
                    refusal=f"it cannot be known whether Pacemaker runs {resource} there (crm_mon -1); if it "
                            f"failed, crm_resource --cleanup --resource {resource}; then apply again",
                    until=Gate(at_rest, _SEEN_S))

    def invariant(self, name: str, remedy: str = "fournines apply") -> Invariant:
        """None of them is enabled on any node."""
        return Invariant(name, OnEvery(self.nodes, self.alone), remedy)


def on_one_node(what: str, resource: str, nodes: tuple[str, ...]) -> Invariant:
    """Exactly one node runs ``resource``, which messages call ``what``."""
    return Invariant(f"exactly one node runs {what}", runs_on_one(resource, nodes),
                     "crm_mon -1 shows what Pacemaker tried; then: crm_resource --cleanup --resource "
                     f"{resource}")
