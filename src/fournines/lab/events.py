"""Progress events, which the lab passes to a callback. The caller decides how to show them."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Event:
    """One progress message."""

    about: str
    """Its subject: ``image``, ``lab`` or a node's name."""
    message: str
    detail: bool = False
    """Whether it is one of many small steps, such as a package, which a plain log omits."""


Progress = Callable[[Event], None]


def silently(event: Event) -> None:
    """A callback that ignores events."""
