"""Runs one User-Mode Linux machine, as a script in new network, PID and mount namespaces.

    python3 -I -S uml_start.py PLAN

``PLAN`` is the file from ``uml.Start.as_json``. The script creates the machine's links and memory, notifies
``NOTIFY_SOCKET`` as its PID 1, and waits for the kernel to exit. The host's kernel removes all of it with the
namespaces. Uses only the standard library.
"""

from __future__ import annotations

import json
import os
import resource
import socket
import subprocess
import sys

LIBRARIES = "/usr/lib/x86_64-linux-gnu"
BESIDES_MIB = 512   # for a hole in the kernel's memory, which counts but uses no space


def main(plan: str) -> int:
    """The exit code of the machine's kernel."""
    with open(plan, encoding="utf-8") as file:
        start = json.load(file)
    for words in start["links"]:
        subprocess.run(["ip", *words], check=True)
    size = f"size={start['memory_mib'] + BESIDES_MIB}m,mode=0700"
    subprocess.run(["mount", "-t", "tmpfs", "-o", size, "memory", start["memory"]], check=True)
    os.sched_setaffinity(0, {start["processor"]})
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))   # a panic would dump the whole memory to disk
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications:
        notifications.sendto(b"READY=1", os.environ.pop("NOTIFY_SOCKET"))
    # Mount the kernel's C library over the host's. No host program can start after this.
    subprocess.run(["mount", "--bind", start["libraries"], LIBRARIES], check=True)
    kernel = subprocess.Popen(start["kernel"], stdin=subprocess.DEVNULL,
                              env={**os.environ, "TMPDIR": start["memory"], "HOME": start["memory"]})
    while True:   # as PID 1, reap orphans too
        pid, status = os.wait()
        if pid == kernel.pid:
            return os.waitstatus_to_exitcode(status)


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1]) != 0)
    except (OSError, subprocess.SubprocessError) as problem:
        sys.exit(f"cannot start the machine: {problem}")
