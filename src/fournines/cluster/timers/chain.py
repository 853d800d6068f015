"""Chain: how long one client path is unavailable after one failure, as a sum of timers."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Term:
    """One wait in a chain."""

    what: str
    """The event that ends it."""
    timers: tuple[str, ...]
    """The timers that determine it."""
    lower_s: float
    upper_s: float
    program: str = "tcp"
    """The component, if no timer names it."""

    @property
    def component(self) -> str:
        """The component that causes the wait: ``galera`` for ``galera.suspect_timeout``."""
        return self.timers[0].partition(".")[0] if self.timers else self.program


@dataclass(frozen=True, slots=True)
class Branch:
    """Consecutive waits."""

    terms: tuple[Term, ...]
    certain: bool = False
    """Every such failure takes this branch, wherever the roles are, so its lower bound holds."""

    @property
    def lower_s(self) -> float:
        return round(sum(term.lower_s for term in self.terms), 6) if self.certain else 0.0

    @property
    def upper_s(self) -> float:
        return round(sum(term.upper_s for term in self.terms), 6)


@dataclass(frozen=True, slots=True)
class Chain:
    """The effect of a fault on a client path."""

    fault: str
    path: str
    layer: str
    """The layer that the path needs."""
    branches: tuple[Branch, ...]
    """They run in parallel, so the longest decides."""
    pattern: str = ""
    """The pattern that the layer must have, or empty for any."""

    @property
    def name(self) -> str:
        """``node power loss: API request``."""
        return f"{self.fault}: {self.path}"

    @property
    def terms(self) -> tuple[Term, ...]:
        """The waits of the branch that decides the upper bound."""
        return max(self.branches, key=lambda branch: branch.upper_s).terms

    @property
    def lower_s(self) -> float:
        """A gap below this means that the fault did not take effect."""
        return max(branch.lower_s for branch in self.branches)

    @property
    def upper_s(self) -> float:
        """A gap above this means that something else went wrong too."""
        return max(branch.upper_s for branch in self.branches)

    @property
    def limit(self) -> Term:
        """The longest wait of the longest branch."""
        return max(self.terms, key=lambda term: term.upper_s)
