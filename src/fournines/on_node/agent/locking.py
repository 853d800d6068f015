"""Hold a file lock for the operator's run, until the agent exits or the run stops renewing it."""

from __future__ import annotations

import fcntl
import os
import threading

TYPE_CHECKING = False   # importing typing would take longer than most requests
if TYPE_CHECKING:
    from fournines.on_node.agent import Facts
    from fournines.on_node.agent.commands import Batch

CHANGING = threading.Lock()
HELD: dict[str, tuple[int, threading.Timer]] = {}   # by path: the descriptor, and the timer that closes it


def hold_lock(batch: Batch, path: str, holder: str, lease_s: float) -> Facts:
    """Take the lock or renew it. The file keeps the last holder's name after the lock is released."""
    with CHANGING:
        if path in HELD:
            descriptor, timer = HELD.pop(path)
            timer.cancel()
        else:
            descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            held = True
        except BlockingIOError:
            held = False
        last = os.pread(descriptor, 4096, 0).decode("utf-8", "replace")
        if not held:
            os.close(descriptor)
            return {"held": False, "last": last}
        timer = threading.Timer(lease_s, expire, (path,))
        timer.daemon = True
        HELD[path] = descriptor, timer
        timer.start()
        if last != holder:
            os.ftruncate(descriptor, 0)
            os.pwrite(descriptor, holder.encode(), 0)
        return {"held": True, "last": last}


def expire(path: str) -> None:
    """If the operator's machine dies, nothing closes the connection, and the agent lives on."""
    with CHANGING:
        if path in HELD and HELD[path][1] is threading.current_thread():   # not renewed meanwhile
            os.close(HELD.pop(path)[0])
