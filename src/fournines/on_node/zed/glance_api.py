#!/usr/bin/python3 -P
"""Start glance-api with durable image writes, optional threaded file I/O, and less garbage collection.

    glance_api.py [--files-in-threads] OPTIONS OF glance-api

The file store only closes an image file. This wrapper syncs it before the upload is acknowledged.

A worker serves all its requests and its health page from one thread, so a slow file would block the health
check. ``--files-in-threads`` moves file I/O to a thread pool.

Written for Glance 25 and glance_store 4.1. Installed as /usr/lib/fournines/glance_api.py; needs only Glance.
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
# Even on a slow disk, the final sync must finish within the load balancer's server timeout.
SYNC_EVERY_BYTES = 128 * 1024 * 1024


class Durable(io.BufferedWriter):
    """A file that is synced when it is closed. A failed sync raises OSError, as ``write`` does."""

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
    """``open`` for the file store, which uses ``rb`` or ``wb``."""
    raw = io.FileIO(path, mode)
    return Durable(raw) if raw.writable() else io.BufferedReader(raw)


def use_threads(store: Any) -> None:
    """Run the file operations of the module ``store`` in threads. Call it in a worker: threads do not survive
    a fork."""
    proxy = import_module("eventlet.tpool").Proxy
    store.open = proxy(open_image, autowrap=(io.BufferedIOBase,))
    store.os = proxy(os, autowrap_names=("path",))


def main(options: list[str]) -> None:
    """Run Glance until it exits."""
    sys.argv = [PACKAGED, *(each for each in options if each != IN_THREADS)]   # it finds its files by argv[0]
    api = import_module("glance.cmd.api")   # first, because it applies eventlet's monkey patches
    store: Any = import_module("glance_store._drivers.filesystem")
    store.open = open_image
    if IN_THREADS in options:
        os.register_at_fork(after_in_child=partial(use_threads, store))
    # Objects that exist at the fork are permanent. Otherwise each worker would pause to scan them for
    # garbage.
    os.register_at_fork(before=gc.freeze)
    api.main()


if __name__ == "__main__":
    main(sys.argv[1:])
