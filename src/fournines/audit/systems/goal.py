"""The recovery target that timers are compared with: the stated one, or a default."""

from __future__ import annotations

from fournines.audit.cloud import Cloud, Goal

DEFAULT = Goal(30.0, "")
"""The default recovery target. Operators who state none rarely accept a longer gap."""


def goal(cloud: Cloud) -> Goal:
    """The stated recovery target, or the default."""
    return cloud.goal or DEFAULT


def detection_s(cloud: Cloud) -> float:
    """The longest detection time that one timer may have: half of the default target, or the stated target if
    that is longer. Whole chains are checked against a stated target too, and detection may take more than
    half of it."""
    return max(cloud.goal.seconds if cloud.goal else 0.0, DEFAULT.seconds / 2)
