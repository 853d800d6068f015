"""A client that keeps working while a test changes the cluster."""

from __future__ import annotations

import threading
from contextlib import contextmanager


@contextmanager
def repeating(call, pause_s):
    """Call the function after each pause, until the block ends. Yields the list of its results."""
    results, stop = [], threading.Event()

    def run():
        while not stop.wait(pause_s):
            results.append(call())

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield results
    finally:
        stop.set()
        thread.join()
