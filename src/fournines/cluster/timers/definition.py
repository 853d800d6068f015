"""The four kinds of timer definition.

A definition sees the recovery target, the topology and the timers before it (``Given``), so an override also
changes every timer that is derived from it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from math import floor
from typing import Protocol

from fournines.cluster.fencing_speed import LAB_BMC_S
from fournines.cluster.timers.timer import RECOVER_WITHIN, Unit, shown


@dataclass(frozen=True, slots=True)
class Given:
    """The inputs of a definition."""

    target_s: float
    controllers: int
    values: Mapping[str, float]
    """The timers derived so far."""
    arbitrated: bool = False
    """Whether Corosync has an arbitrator."""
    knows_who_is_cut_off: bool = False
    """Whether the members can tell which of them lost its client link."""
    power_action_s: float = LAB_BMC_S
    """How long a fencing device needs for one action."""
    shared_disks: bool = False
    """Whether volumes are on a SAN, whose paths can fail over."""
    overridden: Collection[str] = ()
    """The names of the timers that the cluster file sets."""
    remote_nodes: bool = False
    """Whether Pacemaker watches the computes."""
    is_large: bool = False
    """Whether the cloud has so many computes that its sizes grow."""

    def of(self, name: str) -> float:
        """The value of an earlier timer, or the recovery target."""
        return self.target_s if name == RECOVER_WITHIN else self.values[name]


class Definition(Protocol):
    """A timer without its value. ``grain`` is the smallest step and ``least`` the smallest value that its
    component accepts."""

    @property
    def name(self) -> str: ...
    @property
    def unit(self) -> Unit: ...
    @property
    def grain(self) -> float: ...
    @property
    def least(self) -> float: ...
    @property
    def source(self) -> str: ...
    @property
    def because(self) -> str: ...

    def value(self, given: Given) -> tuple[float, str]:
        """The value, and the formula with its numbers filled in."""
        ...


@dataclass(frozen=True, slots=True)
class Share:
    """A multiple of the recovery target or of another duration."""

    name: str
    factor: float
    at_least: float
    """The floor, below which false alarms begin or the component fails."""
    at_most: float
    """The ceiling, usually the vendor's default."""
    source: str
    because: str
    of: str = RECOVER_WITHIN
    grain: float = 0.01
    """The value is rounded down to a multiple of this."""
    unit: Unit = Unit.SECONDS
    refused_below: float = 0.0
    """The smallest value that the component accepts, even as an override."""

    @property
    def least(self) -> float:
        return max(self.grain, self.refused_below)

    def value(self, given: Given) -> tuple[float, str]:
        base = given.of(self.of)
        exact = self.factor * base
        grained = to_grain(exact, self.grain)
        value = min(max(grained, self.at_least), self.at_most)
        formula = f"{self.factor:g} x {self.of} = {self.factor:g} x {shown(base)} = {shown(round(exact, 6))}"
        if self.grain == 1 and exact != grained:
            formula += ", in whole seconds"
        return value, formula + limited(value, grained)


@dataclass(frozen=True, slots=True)
class Fixed:
    """A value that does not depend on the recovery target."""

    name: str
    fixed: float
    source: str
    because: str
    unit: Unit = Unit.SECONDS
    grain: float = 1
    least: float = 1

    def value(self, given: Given) -> tuple[float, str]:
        return self.fixed, f"always {shown(self.fixed, self.unit)}"


@dataclass(frozen=True, slots=True)
class Steps:
    """A count that grows with the recovery target."""

    name: str
    steps: tuple[tuple[float, int], ...]
    """Pairs of the target in seconds from which a count applies, and that count."""
    source: str
    because: str
    unit: Unit = Unit.COUNT
    grain: float = 1
    least: float = 1

    def value(self, given: Given) -> tuple[float, str]:
        count = [count for since_s, count in self.steps if given.target_s >= since_s][-1]
        rest = ", ".join(f"{count} from {shown(since_s)}" for since_s, count in self.steps[1:])
        return count, f"{self.steps[0][1]}; {rest} of {RECOVER_WITHIN} on"


@dataclass(frozen=True, slots=True)
class Calculated:
    """A value with a formula of its own."""

    name: str
    calculate: Callable[[Given], tuple[float, str]]
    source: str
    because: str
    unit: Unit = Unit.COUNT
    grain: float = 1
    least: float = 1

    def value(self, given: Given) -> tuple[float, str]:
        return self.calculate(given)


def limited(value: float, exact: float) -> str:
    """The suffix of a formula whose result was raised to the floor or lowered to the ceiling."""
    return "" if value == exact else f", but at {'least' if value > exact else 'most'} {shown(value)}"


def to_grain(value: float, grain: float) -> float:
    """Round down to a multiple of ``grain``, ignoring floating-point noise."""
    return round(floor(value / grain + 1e-9) * grain, 6)
