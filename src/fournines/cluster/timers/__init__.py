"""Derive every timeout from ``recovery.recover_within`` and the topology. No I/O.

Each component has one file of definitions with formula, source and reason. ``waits`` and ``chains`` give the
recovery time for each failure, ``stalls`` the risk of false alarms, and ``relations`` the constraints between
timers.
"""

from __future__ import annotations

from fournines.cluster.timers.chain import Branch, Chain, Term
from fournines.cluster.timers.derive import BY_NAME, derive, smallest_target_s
from fournines.cluster.timers.explain import ChainRow, Row, explain, explain_chains
from fournines.cluster.timers.stalls import Stall, tolerated_stalls
from fournines.cluster.timers.timer import RECOVER_WITHIN, Timer, Timers, Unit

NAMES: tuple[str, ...] = tuple(BY_NAME)
"""Every timer that can be overridden."""

__all__ = ["NAMES", "RECOVER_WITHIN", "Branch", "Chain", "ChainRow", "Row", "Stall", "Term", "Timer",
           "Timers", "Unit", "derive", "explain", "explain_chains", "smallest_target_s", "tolerated_stalls"]
