#!/usr/bin/python3
"""Takes one backup on this node, encrypts it with age(1), and removes this node's oldest ones.

    scheduled_backup.py SETTINGS

The node has only the operator's public key, so it cannot read its archives. Uses only the standard library.
"""

from __future__ import annotations

import base64
import json
import os
import re
import shutil
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path
from typing import IO, Any

sys.path.append("/usr/lib/fournines/python")   # see shipped_library.py
from fournines.layers.node import data_command
from fournines.layers.node.archive_writer import SUFFIX, ArchiveWriter, file_name

RESERVE_BYTES = 5 << 30


class Failed(Exception):
    """No archive was kept."""


def refuse_full(directory: Path) -> None:
    """The database may be on the same file system, so a tenth of it, up to 5 GiB, stays free."""
    usage = shutil.disk_usage(directory)
    if usage.free < min(usage.total // 10, RESERVE_BYTES):
        raise Failed(f"{directory} has only {usage.free >> 20} MiB free: free some space, or lower keep")


def dump(settings: dict[str, Any], into: IO[bytes], at_s: float) -> None:
    """Write the plain text of the archive."""
    def write(data: bytes) -> None:
        refuse_full(Path(settings["directory"]))
        into.write(data)

    operator = settings["operator"]
    files = {name: base64.b64decode(content) for name, content in operator["files"].items()}
    archive = ArchiveWriter(write, {**settings["description"], **operator["description"]}, files, at_s)
    for each in settings["datasets"]:
        archive.begin(each["name"])
        if problem := (data_command.run(each["ready"], "", len)
                       or data_command.run(each["dump"], each["harmless"], archive.add)):
            raise Failed(f"cannot read {each['title']}: {problem}")
        archive.end()
    archive.finish()


def write_archive(settings: dict[str, Any], path: Path, at_s: float) -> None:
    """The archive appears complete or not at all. The next run overwrites what a killed one left."""
    partial = path.with_name(f".{settings['description']['cluster']}-{settings['node']}.partial")
    try:
        with partial.open("wb") as sealed:
            with suppress(BrokenPipeError), subprocess.Popen(
                    ("age", "--recipient", settings["operator"]["recipient"]), stdin=subprocess.PIPE,
                    stdout=sealed) as age:
                assert age.stdin is not None
                dump(settings, age.stdin, at_s)
            if age.wait():
                raise Failed(f"age failed with exit status {age.returncode}")
            os.fsync(sealed.fileno())
        partial.replace(path)
    finally:
        partial.unlink(missing_ok=True)
    directory = os.open(path.parent, os.O_RDONLY)
    try:
        os.fsync(directory)   # before older archives are removed
    finally:
        os.close(directory)


def prune(newest: Path, cluster: str, node: str, keep: int) -> None:
    """The directory may be shared, so other nodes' and clusters' archives stay."""
    ours = re.compile(rf"{re.escape(cluster)}-\d{{8}}T\d{{6}}Z-{re.escape(node + SUFFIX)}")
    older = sorted(path for path in newest.parent.iterdir() if ours.fullmatch(path.name) and path != newest)
    for path in older[:max(0, len(older) + 1 - keep)]:
        path.unlink()
        print(f"removed {path}")


def back_up(settings: dict[str, Any], at_s: float) -> None:
    """A backup counts only once it is copied off the node, if the settings say so."""
    directory, cluster = Path(settings["directory"]), settings["description"]["cluster"]
    directory.mkdir(0o700, parents=True, exist_ok=True)
    path = directory / file_name(cluster, at_s, settings["node"])
    write_archive(settings, path, at_s)
    print(f"wrote {path}, {path.stat().st_size} bytes")
    prune(path, cluster, settings["node"], settings["keep"])
    if copy := [str(path) if word == "{}" else word for word in settings["copy"]]:
        status = subprocess.run(copy, stdin=subprocess.DEVNULL, check=False).returncode
        if status:
            raise Failed(f"{path} was not copied: {copy[0]} failed with exit status {status}")
    draft = Path(f"{settings['last_success']}.new")
    draft.write_text(f"{int(at_s)}\n")
    draft.replace(settings["last_success"])


if __name__ == "__main__":
    try:
        back_up(json.loads(Path(sys.argv[1]).read_bytes()), time.time())
    except (Failed, OSError) as error:
        sys.exit(str(error))
