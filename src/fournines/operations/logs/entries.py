"""What a search of the journals finds, and its form as text."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum

# oslo.log's time, process and level, which the entry has itself.
_OSLO_PREFIX = re.compile(r"\A\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} \d+ [A-Z]+ ")


class Level(StrEnum):
    """The journal's priorities, from the lowest."""

    DEBUG = "debug"
    INFO = "info"
    NOTICE = "notice"
    WARNING = "warning"
    ERROR = "error"
    CRITICAL = "critical"

    @property
    def priority(self) -> int:
        """Its number in syslog."""
        return 7 - list(Level).index(self)

    @staticmethod
    def of(priority: int) -> Level:
        """Alerts and emergencies count as critical."""
        return next((level for level in Level if priority >= level.priority), Level.CRITICAL)


@dataclass(frozen=True, slots=True)
class Entry:
    """One entry of a node's journal."""

    time: datetime
    node: str
    unit: str
    level: Level
    message: str

    def as_line(self) -> str:
        """One line without control characters, since tenants choose parts of messages. The time is UTC."""
        time = f"{self.time:%Y-%m-%dT%H:%M:%S.%f}"[:-3]
        message = _OSLO_PREFIX.sub("", self.message).rstrip()
        return printable(f"{time}Z {self.node} {self.unit.removesuffix('.service')} {self.level} {message}")


@dataclass(frozen=True, slots=True)
class Logs:
    """The result of a search."""

    entries: tuple[Entry, ...]
    """The newest that match, oldest first."""
    truncated: bool
    """Whether older ones match too."""
    incomplete: Mapping[str, str]
    """The nodes that were not searched to the end, such as unreachable ones, each with the reason."""


def printable(text: str) -> str:
    """The text with escapes such as ``\\x1b`` for whatever a terminal would not show as it is."""
    if text.isprintable():
        return text
    return "".join(letter if letter.isprintable() else repr(letter)[1:-1] for letter in text)
