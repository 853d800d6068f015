"""The part of the recovery target that the VIP, the database, the broker and the cache may use."""

from __future__ import annotations

from fournines.cluster.timers.definition import Calculated, Definition, Given
from fournines.cluster.timers.timer import RECOVER_WITHIN, Unit, shown

BACKENDS_WITHIN = "backends.recover_within"
_CATCH_UP_S = 5.0
_LEAST_S = 5.0   # the shortest target for which false alarms were measured


def _within(given: Given) -> tuple[float, str]:
    if given.is_large:
        return given.target_s, f"all of {RECOVER_WITHIN}, because a large cloud's back ends are busier"
    least_s = min(given.target_s, _LEAST_S)
    formula = f"{RECOVER_WITHIN} - {shown(_CATCH_UP_S)}, but at least {shown(least_s)}"
    return round(max(given.target_s - _CATCH_UP_S, least_s), 6), formula


DEFINITIONS: tuple[Definition, ...] = (
    Calculated(BACKENDS_WITHIN, _within, unit=Unit.SECONDS, grain=0.01,
               source="Fournines' drills of a whole cloud",
               because="Every request waits for the VIP, the database, the broker or the cache. Once they "
                       "are back, the services must reconnect and serve what has queued meanwhile."),
)
