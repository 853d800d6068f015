#!/usr/bin/python3
"""Stores one controller's archive from standard input, and removes that controller's oldest ones.

    receive_backup.py DIRECTORY CLUSTER CONTROLLER KEEP

It is the forced command of that controller's SSH key. The client's command is ``NAME BYTES SHA256``. A client
cannot read or replace a file, nor write under another controller's name. Uses only the standard library.
"""

from __future__ import annotations

import hashlib
import os
import re
import sys
from pathlib import Path
from typing import IO

from fournines.on_node.backup.archive_directory import Failed, is_of, prune, refuse_full, whole_file

CHUNK_BYTES = 1 << 20


def receive(directory: Path, cluster: str, node: str, keep: int, command: str, source: IO[bytes]) -> None:
    """Nothing is removed before the new archive is on disk."""
    asked = re.fullmatch(r"(\S+) ([0-9]{1,18}) ([0-9a-f]{64})", command)
    if not asked or not is_of(asked[1], cluster, node):
        raise Failed(f"this key only stores archives of {node}")
    path, left, digest = directory / asked[1], int(asked[2]), hashlib.sha256()
    if path.exists():
        raise Failed(f"{path} exists")
    with whole_file(path, cluster, node) as file:
        while data := source.read(min(left, CHUNK_BYTES)):
            refuse_full(directory, left)
            file.write(data)
            digest.update(data)
            left -= len(data)
        if digest.hexdigest() != asked[3]:
            raise Failed(f"{path.name} arrived incomplete or damaged")
    prune(path, cluster, node, keep)


if __name__ == "__main__":
    os.umask(0o077)
    try:
        receive(Path(sys.argv[1]), sys.argv[2], sys.argv[3], int(sys.argv[4]),
                os.environ.get("SSH_ORIGINAL_COMMAND", ""), sys.stdin.buffer)
    except (Failed, OSError) as error:
        sys.exit(str(error))
