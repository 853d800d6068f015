"""Runs a command that dumps or loads data. Uses only the standard library.

Sent to a node as a program, it connects the command to Fournines. Both directions carry frames: a length of
four bytes, then the data. An empty frame ends a stream. The first frame to the node is the command as JSON,
and the frame after the end of the output says why the command failed, or is empty.
"""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress

READY = b"fournines data command 1\n"
CHUNK_BYTES = 1 << 20
_ENVIRONMENT = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8",
                "HOME": "/root"}
_SAID_CHARACTERS = 600


def frame(data: bytes) -> bytes:
    return len(data).to_bytes(4, "big") + data


def run(argv: Sequence[str], harmless: str, sink: Callable[[bytes], object],
        feed: Callable[[subprocess.Popen[bytes]], None] | None = None) -> str:
    """Pass the command's output to ``sink``, and return why it failed, or an empty string.

    ``harmless`` is as in ``Dataset``. ``feed`` runs in a thread and writes the command's input.
    """
    with tempfile.TemporaryFile() as errors:
        try:
            process = subprocess.Popen(argv, stdin=subprocess.PIPE if feed else subprocess.DEVNULL,
                                       stdout=subprocess.PIPE, stderr=errors, env=_ENVIRONMENT, cwd="/",
                                       start_new_session=True)
        except OSError as error:
            return f"cannot run {argv[0]}: {error.strerror}"
        assert process.stdout is not None
        if feed:
            threading.Thread(target=feed, args=(process,), daemon=True).start()
        with process.stdout as output:
            try:
                while data := os.read(output.fileno(), CHUNK_BYTES):
                    sink(data)
            except BaseException:
                _kill(process)
                raise
            finally:
                status = process.wait()
        errors.seek(0)
        lines = errors.read().decode(errors="replace").splitlines()
    # tar exits with 1 if a file changed. MariaDB's client echoes a failed statement, which holds data.
    said = [line for line in _without_statements(lines) if not (harmless and re.fullmatch(harmless, line))]
    if status == 0 if not harmless else status in (0, 1) and not said:
        return ""
    return "; ".join(said)[-_SAID_CHARACTERS:] or f"exit status {status}"


def _without_statements(lines: Sequence[str]) -> list[str]:
    kept, quoting = [], False
    for line in lines:
        if line == "-" * 14:
            quoting = not quoting
        elif line.strip() and not quoting:
            kept.append(line)
    return kept


def _kill(process: subprocess.Popen[bytes]) -> None:
    if process.returncode is None:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)


def _next_frame() -> bytes:
    head = sys.stdin.buffer.read(4)
    size = int.from_bytes(head, "big")
    data = sys.stdin.buffer.read(size)
    if len(head) < 4 or len(data) < size:
        raise EOFError
    return data


def _feed(process: subprocess.Popen[bytes]) -> None:
    """Copy the input. If the connection ends, kill the command: it must not take half a stream for all."""
    assert process.stdin is not None
    with suppress(EOFError):
        with suppress(BrokenPipeError):   # its exit status tells whether it needed the rest
            while data := _next_frame():
                process.stdin.write(data)
            process.stdin.close()
        while True:
            _next_frame()
    _kill(process)


def _send(data: bytes) -> None:
    sys.stdout.buffer.write(frame(data))
    sys.stdout.buffer.flush()


def main() -> None:
    with suppress(EOFError, BrokenPipeError):
        sys.stdout.buffer.write(READY)
        sys.stdout.buffer.flush()
        desired = json.loads(_next_frame())
        problem = run(desired["argv"], desired["harmless"], _send, _feed)
        _send(b"")
        _send(problem.encode())
    os._exit(0)   # the thread still holds standard input


if __name__ == "__main__":
    main()
