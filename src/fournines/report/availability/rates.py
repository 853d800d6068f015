"""Failure and repair rates. The defaults are planning values, not measurements."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from fournines.drills.views.budget import YEAR_S

HOUR_S = 3600.0
PROCESS, OTHER_DOMAIN, MANUAL_RECOVERY = "process", "domain", "manual_recovery"
DEFAULT_HOURS: Mapping[str, tuple[float, float]] = {
    "node": (2_000, 4), "supply": (100_000, 4), "link": (50_000, 4), "switch": (50_000, 4),
    "connection": (50_000, 8), "gateway": (50_000, 4), "power": (25_000, 2), "rack": (200_000, 8),
    OTHER_DOMAIN: (200_000, 8), PROCESS: (4_000, 0)}
"""MTTF and MTTR of each kind of component. A process is restarted within its measured gap."""
DEFAULT_MANUAL_RECOVERY_S = HOUR_S


@dataclass(frozen=True, slots=True)
class Rate:
    """The mean times to failure and to repair of one component."""

    mttf_s: float
    mttr_s: float

    @property
    def unavailability(self) -> float:
        """The share of time in which it is failed."""
        return self.mttr_s / (self.mttf_s + self.mttr_s)

    @property
    def failures_a_year(self) -> float:
        return YEAR_S / (self.mttf_s + self.mttr_s)


@dataclass(frozen=True, slots=True)
class Rates:
    """The effective rates of one cluster."""

    overrides: Mapping[str, float]
    """``Cluster.availability``."""

    def of(self, kind: str) -> Rate:
        """The rate of a kind of component."""
        kind = setting_of(kind)
        mttf_h, mttr_h = DEFAULT_HOURS[kind]
        return Rate(self.overrides.get(f"{kind}.mttf", mttf_h * HOUR_S),
                    self.overrides.get(f"{kind}.mttr", mttr_h * HOUR_S))

    @property
    def manual_recovery_s(self) -> float:
        """How long an operator needs when the cluster does not recover by itself."""
        return self.overrides.get(MANUAL_RECOVERY, DEFAULT_MANUAL_RECOVERY_S)


def setting_of(kind: str) -> str:
    """The key below ``availability`` for a kind of component. The operator's own domains share one."""
    return kind if kind in DEFAULT_HOURS else OTHER_DOMAIN
