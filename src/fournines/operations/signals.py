"""Signals during an apply or a drill.

The first SIGINT or SIGTERM stops gracefully, and the second stops at once. SIGHUP only stops gracefully.
"""

from __future__ import annotations

import asyncio
import signal
import sys
import threading
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager
from typing import TypeVar

from fournines.errors import Interrupted

Done = TypeVar("Done")
SIGNALS = (signal.SIGINT, signal.SIGTERM)


def run(work: Coroutine[None, None, Done], hint: str) -> Done:
    """Run ``work`` to completion. Raises ``Interrupted`` with ``hint`` if a signal cancels it."""
    try:
        return asyncio.run(work)
    except asyncio.CancelledError:
        raise Interrupted("interrupted", hint=hint) from None


@contextmanager
def stop_on_signals() -> Iterator[asyncio.Event]:
    """Yield an event that the first signal sets. The second signal cancels the calling task.

    SIGHUP never cancels, because both the shell and the kernel may send it when a terminal closes. Outside
    the main thread, which alone can handle signals, the event is never set.
    """
    loop, task, stop = asyncio.get_running_loop(), asyncio.current_task(), asyncio.Event()
    if threading.current_thread() is not threading.main_thread():
        yield stop
        return

    def on_signal() -> None:
        if stop.is_set() and task is not None:
            task.cancel()
            return
        stop.set()
        print("stopping after the running commands finish; press Ctrl-C again to stop now", file=sys.stderr)

    handlers = dict.fromkeys(SIGNALS, on_signal)
    if signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:   # nohup ignores it
        handlers[signal.SIGHUP] = stop.set
    previous = {number: signal.getsignal(number) for number in handlers}
    for number, handler in handlers.items():
        loop.add_signal_handler(number, handler)
    try:
        yield stop
    finally:
        for number, earlier in previous.items():
            loop.remove_signal_handler(number)
            if earlier is not None:   # the calling program's own handler
                signal.signal(number, earlier)
