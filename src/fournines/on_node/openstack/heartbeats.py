"""Tell how long a daemon has been silent from the heartbeats of other daemons.

No clock is involved, and an outage of the database, which silences all daemons, makes none look dead.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any


class Heartbeats:
    """Follows the heartbeats from one reading of the database to the next."""

    def __init__(self) -> None:
        self.latest: dict[str, Any] = {}
        """Each daemon's latest heartbeat, or None if it has recorded none."""
        self._silent_s: dict[str, Counter[str]] = {}
        """For each daemon, the time since its last heartbeat, as the heartbeats of each other daemon tell."""

    def observe(self, heartbeats: Mapping[str, tuple[Any, int]], unlisted: Iterable[str] = ()) -> None:
        """Take in each daemon's last heartbeat and the seconds between two. The daemons in ``unlisted`` are
        followed even if they have no record."""
        beating: Counter[str] = Counter()
        latest = {}
        for daemon, (beat, interval_s) in heartbeats.items():
            before = self.latest.get(daemon, beat)
            is_new = beat is not None and (before is None or beat > before)
            latest[daemon] = beat if is_new else before
            if is_new:
                beating[daemon] = interval_s
        self.latest = latest
        silent_s: dict[str, Counter[str]] = {}
        for daemon in {*heartbeats, *unlisted}:
            was_silent = daemon in self._silent_s and daemon not in beating
            silent_s[daemon] = self._silent_s[daemon] + beating if was_silent else Counter()
        self._silent_s = silent_s

    def silent_s(self) -> dict[str, int]:
        """For each daemon, the longest silence that one other daemon tells of."""
        return {daemon: max(by_peer.values(), default=0) for daemon, by_peer in self._silent_s.items()}
