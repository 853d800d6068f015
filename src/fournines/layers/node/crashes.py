"""Tell which of this node's daemons have just crashed, or lost power with it.

They are back before their peers could take them for dead, but the messages that they had acknowledged are
lost all the same.
"""

from __future__ import annotations

import subprocess
import time
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

BOOT_ID = Path("/proc/sys/kernel/random/boot_id")
CRASH_LOOP_S = 60.0   # a daemon that crashes again this soon is taken never to have worked


@dataclass(frozen=True)
class Crash:
    """The end of some daemons."""

    what: str
    units: Sequence[str]
    at: datetime
    """In UTC and without a time zone, as in the services' tables."""


def _utc(timestamp: float) -> datetime:
    return datetime.fromtimestamp(timestamp, UTC).replace(tzinfo=None)


def restart_counts(units: Sequence[str]) -> dict[str, int]:
    """How often systemd has restarted each by itself. Empty if it does not say."""
    shown = subprocess.run(("systemctl", "show", "--property=NRestarts", "--value", *units),
                           capture_output=True, text=True, check=False).stdout.split()
    return dict(zip(units, map(int, shown), strict=True)) if len(shown) == len(units) else {}


class Crashes:
    """``marker`` holds the boot ID, and is touched at each poll. A clean stop must remove it."""

    def __init__(self, units: Sequence[str], marker: Path) -> None:
        self._units, self._marker = units, marker
        self._restarts: dict[str, int] = {}
        self._crashed_at: dict[str, float] = {}

    def poll(self) -> list[Crash]:
        """Those since the last call."""
        if not self._units:
            return []
        crashes, now = self._power_loss(), time.time()
        for unit, count in restart_counts(self._units).items():
            if count > self._restarts.get(unit, count):
                if now - self._crashed_at.get(unit, 0.0) > CRASH_LOOP_S:
                    crashes.append(Crash(f"{unit} has crashed", (unit,), _utc(now)))
                self._crashed_at[unit] = now
            self._restarts[unit] = count
        return crashes

    def _power_loss(self) -> list[Crash]:
        boot_id = BOOT_ID.read_bytes()
        try:
            if not self._marker.exists():
                self._marker.write_bytes(boot_id)
            last_poll = _utc(self._marker.stat().st_mtime)
            if self._marker.read_bytes() == boot_id:
                self._marker.touch()
                return []
            self._marker.write_bytes(boot_id)
        except OSError:   # a full or read-only disk must not end the watch over the peers
            return []
        return [Crash("this node was not shut down", self._units, last_poll)]
