"""``python -m fournines.drills.clients``: the client process of a drill."""

import asyncio
import contextlib
import fcntl
import sys

from fournines.drills.clients.probe_loop import OUTPUT_BUFFER, and_leave, main

if __name__ == "__main__":
    with contextlib.suppress(OSError):   # not a pipe
        fcntl.fcntl(sys.stdout, fcntl.F_SETPIPE_SZ, OUTPUT_BUFFER)
    asyncio.run(and_leave(main()))
