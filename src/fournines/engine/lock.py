"""A lock on the cluster's state directory, so that only one run uses it at a time.

``transport/lock.py`` excludes the runs from other directories.
"""

from __future__ import annotations

import fcntl
import getpass
import json
import os
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

from fournines.durable import PRIVATE_FILE, make_private_directory
from fournines.errors import FourninesError, Refused

_HOLDER = "{what} by {user} on {host}, process {pid}, since {since}"


@contextmanager
def only_one(state: Path, what: str) -> Iterator[None]:
    """Hold the lock during the block. Other runs see ``what`` in their error message.

    The kernel releases it however this process ends. Raises ``Refused`` if another process holds it.
    """
    try:
        make_private_directory(state)
        descriptor = os.open(state / "lock", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, PRIVATE_FILE)
    except OSError as problem:
        raise FourninesError(f"{state}: {problem.strerror}",
                             hint="the directory of the cluster file has to be writable") from problem
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Refused(f"another run is under way: {_holder(descriptor)}",
                          hint="wait for it to end, or stop it with Ctrl-C where it runs") from None
        _record_holder(descriptor, what)
        yield
    finally:
        os.close(descriptor)


def this_run(what: str) -> str:
    """How other runs are told about this one."""
    return _HOLDER.format_map(_facts(what))


def operator() -> str:
    """The user and the machine."""
    return f"{_user()} on {socket.gethostname()}"


def _facts(what: str) -> dict[str, object]:
    return {"what": what, "user": _user(), "pid": os.getpid(), "host": socket.gethostname(),
            "since": datetime.now(UTC).isoformat(timespec="seconds")}


def _record_holder(descriptor: int, what: str) -> None:
    os.ftruncate(descriptor, 0)
    os.pwrite(descriptor, json.dumps(_facts(what)).encode(), 0)


def _user() -> str:
    try:
        return getpass.getuser()
    except (KeyError, OSError):   # a UID without a name, as in a container
        return str(os.getuid())


def _holder(descriptor: int) -> str:
    try:
        held = json.loads(os.pread(descriptor, 4096, 0))
        return _HOLDER.format_map(held)
    except (ValueError, KeyError, TypeError):   # the holder has not recorded itself yet
        return "it has just started"
