"""The model of a timing chain: settings, the steps that follow from them, and chains of steps."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from fournines.cluster.timers.timer import Unit, shown
from fournines.findings import Place

NODE = "node power loss or link cut"
"""Peers and clients cannot tell these two apart."""
KILL = "process kill"
HANG = "process hang"


@dataclass(frozen=True, slots=True)
class Found:
    """The effective value of a setting."""

    name: str
    value: float
    at: Place
    """Its line, or the section that lacks it. Empty if there is neither."""
    default: str = ""
    """Where the default is documented. Empty if the value is configured."""
    unit: Unit = Unit.SECONDS

    @property
    def shown(self) -> str:
        """``timeout check 5 s``."""
        return f"{self.name} {shown(self.value, self.unit)}"

    @property
    def origin(self) -> str:
        """``ctl1/etc/haproxy/haproxy.cfg:12``, or ``default: HAProxy configuration manual, 4.2``."""
        return f"default: {self.default}" if self.default else str(self.at)

    def as_data(self) -> dict[str, object]:
        return {"name": self.name, "value": self.value, "unit": self.unit, "file": self.at.file,
                "line": self.at.line, "default": self.default}


@dataclass(frozen=True, slots=True)
class Stage:
    """One step between a failure and the recovery of clients."""

    what: str
    formula: str
    """The calculation, with its numbers filled in."""
    values: tuple[Found, ...]
    lower_s: float
    upper_s: float | None
    """None if the files do not determine it."""
    allowed: bool = False
    """Whether this is an action with the timeout ``upper_s``, and not a wait."""
    unknown: str = ""
    """Why ``upper_s`` is None."""

    def as_data(self) -> dict[str, object]:
        return {"what": self.what, "formula": self.formula, "lower_s": self.lower_s, "upper_s": self.upper_s,
                "allowed": self.allowed, "unknown": self.unknown,
                "values": [value.as_data() for value in self.values]}


def unknown(what: str, why: str) -> Stage:
    """A step whose duration the files do not determine."""
    return Stage(what, "", (), 0.0, None, unknown=why)


Route = tuple[Stage, ...]
"""Consecutive steps."""


class Standing(StrEnum):
    """How a chain compares with the recovery target. The values are what JSON carries."""

    OVER = "over the goal"
    LEFT = "within the goal if its actions are fast enough"
    UNKNOWN = "not known"
    WITHIN = "within the goal"

    @property
    def label(self) -> str:
        """The words on the screen."""
        return "unknown" if self is Standing.UNKNOWN else self.value.replace("goal", "target")


@dataclass(frozen=True, slots=True)
class Chain:
    """``fault`` as a client of ``path`` sees it. The routes run in parallel, and the longest decides."""

    fault: str
    path: str
    routes: tuple[Route, ...]

    @property
    def name(self) -> str:
        return f"{self.fault}: {self.path}"

    @property
    def longest(self) -> Route:
        """The deciding route: that with the longest known waits, and then the longest action timeouts."""
        return max(self.routes, key=lambda route: (_waits_s(route), _allowed_s(route)))

    @property
    def waits_s(self) -> float:
        """The sum of the waits, without actions. It is a lower bound if a step is unknown."""
        return round(_waits_s(self.longest), 3)

    @property
    def allowed_s(self) -> float:
        """The sum of the action timeouts on the deciding route."""
        return round(_allowed_s(self.longest), 3)

    @property
    def unknowns(self) -> tuple[Stage, ...]:
        """The steps of all routes whose duration is unknown."""
        return tuple(dict.fromkeys(step for route in self.routes for step in route if step.upper_s is None))

    @property
    def at_most_s(self) -> float | None:
        """Waits plus action timeouts, or None if a step is unknown."""
        return None if self.unknowns else round(max(_waits_s(route) + _allowed_s(route)
                                                    for route in self.routes), 3)

    @property
    def dominating(self) -> Stage:
        """The longest wait of the deciding route, which is the first to shorten."""
        return max((step for step in self.longest if not step.allowed),
                   key=lambda step: step.upper_s or 0.0, default=self.longest[0])

    def standing(self, goal_s: float) -> Standing:
        """Compare with the target. Known waits that exceed it decide, even if other steps are unknown."""
        if self.waits_s > goal_s:
            return Standing.OVER
        if self.unknowns:
            return Standing.UNKNOWN
        return Standing.LEFT if (self.at_most_s or 0.0) > goal_s else Standing.WITHIN

    def as_data(self, goal_s: float) -> dict[str, object]:
        """Plain data for ``--json``."""
        return {"fault": self.fault, "path": self.path, "waits_s": self.waits_s, "allowed_s": self.allowed_s,
                "at_most_s": self.at_most_s, "standing": self.standing(goal_s),
                "unknown": [f"{step.what}: {step.unknown}" for step in self.unknowns],
                "routes": [[step.as_data() for step in route] for route in self.routes]}


def _waits_s(route: Route) -> float:
    return sum(step.upper_s or 0.0 for step in route if not step.allowed)


def _allowed_s(route: Route) -> float:
    return sum(step.upper_s or 0.0 for step in route if step.allowed)
