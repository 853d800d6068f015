"""Lets a daemon say that it cannot query its subject: in its journal, and in its unit's status text.

``verify`` reads that text from every unit whose name starts with ``fournines-``. The unit needs
``NotifyAccess=main``. Source: sd_notify(3). Standard library only.
"""

from __future__ import annotations

import os
import socket
import subprocess
import time
from contextlib import suppress

CANNOT_QUERY = "cannot query "
PATIENCE_S = 60.0   # longer than a failover or a restart of the subject
_REASON_CHARACTERS = 200
_SYSTEMCTL_TIMEOUT_S = 30


class UnitStatus:
    """The outcomes of a daemon's queries. A process has one, which may follow several subjects."""

    def __init__(self, patience_s: float = PATIENCE_S) -> None:
        self._patience_s = patience_s
        # Children must not inherit it: systemd logs a warning for each message of theirs.
        self._socket = os.environ.pop("NOTIFY_SOCKET", "")
        self._failing_since_s: dict[str, float] = {}
        self._reported: dict[str, str] = {}

    def failed(self, subject: str, reason: object, unit: str = "") -> None:
        """Record a failed query, which is reported if all fail for ``patience_s``. ``reason`` must hold no
        secret. While the subject's ``unit`` is not active, no answer is expected. Naming it needs root."""
        now_s = time.monotonic()
        if now_s - self._failing_since_s.setdefault(subject, now_s) < self._patience_s:
            return
        if unit and not is_active(unit):
            self.stopped(subject)
        elif subject not in self._reported:
            one_line = " ".join(str(reason).split())[:_REASON_CHARACTERS]
            self._reported[subject] = f"{CANNOT_QUERY}{subject}: {one_line}"
            self._publish(self._reported[subject])

    def answered(self, subject: str) -> None:
        """Record a successful query."""
        self._forget(subject, f"can query {subject} again")

    def stopped(self, subject: str) -> None:
        """Record that the subject is not running, which other checks report."""
        self._forget(subject, f"cannot expect to query {subject}: not running")

    def _forget(self, subject: str, news: str) -> None:
        self._failing_since_s.pop(subject, None)
        if self._reported.pop(subject, None):
            self._publish(news)

    def _publish(self, news: str) -> None:
        print(news, flush=True)
        message = f"STATUS={'; '.join(self._reported.values())}"
        with suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as link:
            link.sendto(message.encode(errors="replace"), self._socket)


def is_active(unit: str) -> bool:
    """Whether the unit has started and is not stopping. True if systemd does not answer."""
    try:
        done = subprocess.run(["systemctl", "is-active", "--quiet", unit], check=False,
                              timeout=_SYSTEMCTL_TIMEOUT_S)
    except subprocess.TimeoutExpired:
        return True
    return done.returncode == 0
