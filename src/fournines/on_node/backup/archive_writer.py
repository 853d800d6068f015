"""Writes the plain text of a backup: a tar stream, in constant memory. Uses only the standard library.

    backup.json             what the archive holds, with the format version; always first
    site/...                the cluster file, the files that it names and the secret store
    outside/N               named files that are not below the cluster file's directory
    data/NAME.000000 ...    each dataset in pieces, because tar needs a member's size before its content
    SHA256SUMS              of the members above, as sha256sum(1) prints them
    SHA256SUMS.sig          its Ed25519 signature, from format 2 on; always last
"""

from __future__ import annotations

import hashlib
import json
import os
import tarfile
import time
from collections.abc import Callable, Mapping

FORMAT = 2
HEADER, SUMS, SIGNATURE = "backup.json", "SHA256SUMS", "SHA256SUMS.sig"
PIECE_BYTES = 16 << 20
SUFFIX = ".tar.age"


def file_name(cluster: str, at_s: float, node: str = "") -> str:
    """The name of an archive. Those of one cluster sort by time."""
    stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(at_s))
    return "-".join(filter(None, (cluster, stamp, node))) + SUFFIX


class ArchiveWriter:
    """Call ``begin``, ``add`` and ``end`` for each dataset, then ``finish``."""

    def __init__(self, write: Callable[[bytes], object], description: Mapping[str, object],
                 files: Mapping[str, bytes], at_s: float) -> None:
        self._write, self._at_s = write, int(at_s)
        self._sums: list[str] = []
        self._name, self._pieces, self._buffer = "", 0, bytearray()
        header = {"format": FORMAT, "id": os.urandom(16).hex(),
                  "created": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(at_s)), **description}
        self._member(HEADER, json.dumps(header, indent=1).encode() + b"\n")
        for name, content in files.items():
            self._member(name, content)

    def begin(self, name: str) -> None:
        self._name, self._pieces = name, 0

    def add(self, data: bytes) -> None:
        self._buffer += data
        while len(self._buffer) >= PIECE_BYTES:
            self._piece()

    def end(self) -> None:
        if self._buffer or not self._pieces:
            self._piece()

    def finish(self, sign: Callable[[bytes], bytes]) -> None:
        sums = "".join(self._sums).encode()
        self._member(SUMS, sums)
        self._member(SIGNATURE, sign(sums))
        self._write(bytes(2 * tarfile.BLOCKSIZE))

    def _piece(self) -> None:
        self._member(f"data/{self._name}.{self._pieces:06d}", bytes(self._buffer[:PIECE_BYTES]))
        del self._buffer[:PIECE_BYTES]
        self._pieces += 1

    def _member(self, name: str, content: bytes) -> None:
        info = tarfile.TarInfo(name)
        info.size, info.mtime, info.mode = len(content), self._at_s, 0o600
        for block in (info.tobuf(), content, bytes(-len(content) % tarfile.BLOCKSIZE)):
            self._write(block)
        self._sums.append(f"{hashlib.sha256(content).hexdigest()}  {name}\n")
