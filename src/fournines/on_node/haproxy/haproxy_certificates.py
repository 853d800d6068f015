#!/usr/bin/python3
"""Make a running HAProxy read its certificate files again, without a reload.

    haproxy_certificates.py SOCKET

SOCKET is a stats socket of level admin. Established connections are not affected. A file that HAProxy refuses
leaves its old certificate in use.

Installed as /usr/lib/fournines/haproxy_certificates.py.
"""

from __future__ import annotations

import socket
import sys
from pathlib import Path

TIMEOUT_S = 20.0


def ask(path: str, command: str) -> str:
    """HAProxy's answer to one command."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(TIMEOUT_S)
        connection.connect(path)
        connection.sendall(f"{command}\n".encode())
        with connection.makefile(encoding="utf-8") as answer:
            return answer.read().strip()


def main(path: str) -> None:
    """Exit with HAProxy's reason if it refuses a file."""
    for name in (line for line in ask(path, "show ssl cert").splitlines() if line.startswith("/")):
        lines = filter(None, Path(name).read_text(encoding="ascii").splitlines())   # an empty line ends it
        staged = ask(path, f"set ssl cert {name} <<\n" + "".join(f"{line}\n" for line in lines))
        answer = ask(path, f"commit ssl cert {name}") if staged.startswith("Transaction") else staged
        if "Success!" not in answer:
            ask(path, f"abort ssl cert {name}")
            # Only the first line: after a parse error, HAProxy quotes the rest of the file as commands.
            sys.exit(f"HAProxy refused {name}: {answer.splitlines()[0] if answer else 'no answer'}")


if __name__ == "__main__":
    main(sys.argv[1])
