"""What the daemons share: the main loop, the journal's severities, systemd's watchdog and the status text.

``layers/common/daemon_unit.py`` writes their units. Sources: sd_notify(3) and sd-daemon(3).
"""

from __future__ import annotations

import faulthandler
import logging
import os
import signal
import socket
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import NoReturn

from fournines.on_node.lib import commands
from fournines.on_node.lib.errors import Refused

CANNOT_QUERY = "cannot query "
PATIENCE_S = 60.0   # longer than a failover or a restart of the subject
WATCHDOG_S, WATCHDOG_SIGNAL = 120, signal.SIGUSR1
_NOTIFY_EVERY_S = 1.0
_JOB_S = 700.0   # for a unit to stop and start
_REASON_CHARACTERS = 200
_PRIORITIES = {logging.ERROR: 3, logging.WARNING: 4}   # of syslog(3)
_INFO = 6
_notify_socket = ""


class _Journal(logging.Handler):
    """Standard output. The journal takes each line's priority from a prefix."""

    def emit(self, record: logging.LogRecord) -> None:
        prefix = f"<{_PRIORITIES.get(record.levelno, _INFO)}>" if "JOURNAL_STREAM" in os.environ else ""
        print("".join(f"{prefix}{line}\n" for line in self.format(record).splitlines()), end="", flush=True)


log = logging.Logger("fournines", logging.INFO)
log.addHandler(_Journal())


def notify(message: str) -> None:
    """Send systemd a message, without blocking."""
    global _notify_socket
    # Children must not inherit the variable: systemd logs a warning for each message of theirs.
    _notify_socket = os.environ.pop("NOTIFY_SOCKET", _notify_socket)
    with suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as link:
        link.sendto(message.encode(errors="replace"), _notify_socket)


def allow(seconds: float) -> None:
    """Announce a step that can take this long, so that systemd does not take the daemon for hung."""
    notify(f"WATCHDOG_USEC={round((seconds + WATCHDOG_S) * 1e6)}\nWATCHDOG=1")


def run(poll: Callable[[], float | None], pause_s: float) -> NoReturn:
    """Poll forever. A poll may return another pause.

    If one hangs, systemd sends ``WATCHDOG_SIGNAL``, for which the journal gets the stack of each thread, and
    then restarts the daemon."""
    faulthandler.register(WATCHDOG_SIGNAL)
    notified_s = -_NOTIFY_EVERY_S
    while True:
        if time.monotonic() - notified_s >= _NOTIFY_EVERY_S:
            notified_s = time.monotonic()
            allow(pause_s)
        own_pause_s = poll()
        time.sleep(pause_s if own_pause_s is None else own_pause_s)


def in_background(loop: Callable[[], object]) -> None:
    """Run a loop in a thread. If it ends, so does the daemon, which systemd then restarts."""
    def run_loop() -> None:
        try:
            loop()
        except Exception:
            log.exception("a thread has failed")
        finally:
            os._exit(1)

    threading.Thread(target=run_loop, daemon=True).start()


class UnitStatus:
    """Lets a daemon say that it cannot query a subject: in its journal, and in its unit's status text, which
    ``verify`` reads. A process has one, which may follow several subjects."""

    def __init__(self, patience_s: float = PATIENCE_S) -> None:
        self._patience_s = patience_s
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
            log.error(self._reported[subject])
            self._publish()

    def answered(self, subject: str) -> None:
        """Record a successful query."""
        self._forget(subject, f"can query {subject} again")

    def stopped(self, subject: str) -> None:
        """Record that the subject is not running, which other checks report."""
        self._forget(subject, f"cannot expect to query {subject}: not running")

    def _forget(self, subject: str, news: str) -> None:
        self._failing_since_s.pop(subject, None)
        if self._reported.pop(subject, None):
            log.info(news)
            self._publish()

    def _publish(self) -> None:
        notify(f"STATUS={'; '.join(self._reported.values())}")


def systemctl(*words: str) -> None:
    """Wait for a job of systemd. A failure is only logged, because the next poll shows the result."""
    allow(_JOB_S)
    try:
        commands.run("systemctl", *words, timeout_s=_JOB_S)
    except Refused as error:
        log.warning(error)


def is_active(unit: str) -> bool:
    """Whether the unit has started and is not stopping. True if systemd does not answer."""
    try:
        return commands.attempt("systemctl", "is-active", "--quiet", unit, timeout_s=30).returncode == 0
    except commands.TimedOut:
        return True
