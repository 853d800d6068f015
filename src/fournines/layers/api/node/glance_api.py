#!/usr/bin/python3 -P
"""Glance's API as its package starts it, but for how its workers keep files and look for garbage.

    glance_api.py [--files-in-threads] OPTIONS OF glance-api

An image is on the disks before it is acknowledged: the file store only closes it. A worker has one thread for
all its requests and the health page; with ``--files-in-threads`` it goes on with those while a file takes its
time (decision 87; Glance 25 and glance_store 4.1).
Shipped as /usr/lib/fournines/glance_api.py; needs Glance, and nothing of ours.
"""

from __future__ import annotations

import gc
import io
import os
import sys
from functools import partial
from importlib import import_module

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

PACKAGED, IN_THREADS = "/usr/bin/glance-api", "--files-in-threads"
# What is left to write at the end has to take less than a load balancer waits for the answer, on any disk.
SYNC_EVERY_BYTES = 128 * 1024 * 1024


class Durable(io.BufferedWriter):
    """A file that is on its disk once it is closed. OSError where it is not, as from ``write``."""

    _unsynced_bytes = 0

    def write(self, data: Any) -> int:
        """See ``io.BufferedWriter``."""
        written = super().write(data)
        self._unsynced_bytes += written
        if self._unsynced_bytes >= SYNC_EVERY_BYTES:
            self._sync()
        return written

    def close(self) -> None:
        """See ``io.BufferedWriter``."""
        try:
            if not self.closed:
                self._sync()
        finally:
            super().close()

    def _sync(self) -> None:
        self.flush()
        os.fsync(self.fileno())
        self._unsynced_bytes = 0


def open_image(path: str, mode: str) -> io.BufferedIOBase:
    """``open`` for the file store, which asks for ``rb`` or ``wb``."""
    raw = io.FileIO(path, mode)
    return Durable(raw) if raw.writable() else io.BufferedReader(raw)


def use_threads(store: Any) -> None:
    """All that the module ``store`` does to files. Only for a worker: threads do not outlive a fork."""
    proxy = import_module("eventlet.tpool").Proxy
    store.open = proxy(open_image, autowrap=(io.BufferedIOBase,))
    store.os = proxy(os, autowrap_names=("path",))


def main(options: list[str]) -> None:
    """Returns when Glance ends."""
    sys.argv = [PACKAGED, *(each for each in options if each != IN_THREADS)]   # it finds files by its name
    api = import_module("glance.cmd.api")   # first, for it has eventlet patch what the others import
    store: Any = import_module("glance_store._drivers.filesystem")
    store.open = open_image
    if IN_THREADS in options:
        os.register_at_fork(after_in_child=partial(use_threads, store))
    # What is there when the workers are forked stays; each would stand still to look through it for garbage.
    os.register_at_fork(before=gc.freeze)
    api.main()


if __name__ == "__main__":
    main(sys.argv[1:])
