#!/usr/bin/python3
"""Takes one backup on this node, signs and encrypts it, copies it off, and removes this node's oldest ones.

    scheduled_backup.py SETTINGS
    scheduled_backup.py SETTINGS PATH   only write it, for the standby site

The node has only the operator's public key, so it cannot read its archives. Uses only the standard library.
"""

from __future__ import annotations

import base64
import hashlib
import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import IO, Any

from fournines.on_node.backup import data_command
from fournines.on_node.backup.archive_directory import Failed, prune, refuse_full, whole_file
from fournines.on_node.backup.archive_writer import ArchiveWriter, file_name
from fournines.on_node.lib import commands, files

NETWORK_FILE_SYSTEMS = ("nfs", "nfs4", "cifs", "smb3", "ceph", "fuse.ceph-fuse", "fuse.sshfs")
REUSED, REUSE_S = Path("/run/fournines/reused-dumps"), 3600


def sign(sums: bytes, key: str) -> bytes:
    """For Ed25519, openssl reads only a file."""
    with tempfile.NamedTemporaryFile() as message:
        message.write(sums)
        message.flush()
        done = subprocess.run(("openssl", "pkeyutl", "-sign", "-rawin", "-inkey", key, "-in", message.name),
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, check=False)
    if done.returncode:
        raise Failed(f"openssl failed with exit status {done.returncode}")
    return done.stdout


def read(dataset: dict[str, Any], sink: Callable[[bytes], object]) -> None:
    """Dump one dataset."""
    if problem := (data_command.run(dataset["ready"], "", len)
                   or data_command.run(dataset["dump"], dataset["harmless"], sink)):
        raise Failed(f"cannot read {dataset['title']}: {problem}")


def dump(settings: dict[str, Any], into: IO[bytes], at_s: float) -> None:
    """Write the plain text of the archive."""
    def write(data: bytes) -> None:
        refuse_full(Path(settings["directory"]), len(data))
        into.write(data)

    operator = settings["operator"]
    files = {name: base64.b64decode(content) for name, content in operator["files"].items()}
    archive = ArchiveWriter(write, {**settings["description"], **operator["description"]}, files, at_s)
    for each in settings["datasets"]:
        archive.begin(each["name"])
        read(each, archive.add)
        archive.end()
    archive.finish(lambda sums: sign(sums, settings["signing_key"]))


def write_archive(settings: dict[str, Any], path: Path, at_s: float) -> None:
    with whole_file(path, settings["description"]["cluster"], settings["node"]) as sealed:
        with suppress(BrokenPipeError), subprocess.Popen(
                ("age", "--recipient", settings["operator"]["recipient"]), stdin=subprocess.PIPE,
                stdout=sealed) as age:
            assert age.stdin is not None
            dump(settings, age.stdin, at_s)
        if age.wait():
            raise Failed(f"age failed with exit status {age.returncode}")


def send(path: Path, holder: str, ssh: Sequence[str]) -> bool:
    """Whether that node has stored it. ``receive_backup.py`` is the far end."""
    with path.open("rb") as archive:
        digest = hashlib.file_digest(archive, "sha256").hexdigest()
    with path.open("rb") as archive:
        status = subprocess.run((*ssh, f"{path.name} {path.stat().st_size} {digest}"), stdin=archive,
                                stdout=subprocess.DEVNULL, check=False).returncode
    print(f"cannot copy it to {holder}: ssh failed with exit status {status}" if status
          else f"copied it to {holder}")
    return not status


def run_copy(path: Path, copy: Sequence[str]) -> str:
    """Why the operator's command failed, or an empty string."""
    try:
        status = subprocess.run([str(path) if word == "{}" else word for word in copy],
                                stdin=subprocess.DEVNULL, check=False).returncode
    except OSError as error:
        return f"cannot run {copy[0]}: {error.strerror}"
    return f"{copy[0]} failed with exit status {status}" if status else ""


def is_remote(directory: Path) -> bool:
    """An unmounted directory is on the controller's own disk. An automounter's entry is listed first."""
    kinds = commands.run("findmnt", "--noheadings", "--output=FSTYPE", "--target", directory,
                         check=False).split()
    return bool(kinds) and kinds[-1] in NETWORK_FILE_SYSTEMS


def reusing_dumps(settings: dict[str, Any]) -> dict[str, Any]:
    """With the data that change rarely read from files, which are renewed here. RabbitMQ's tools would
    otherwise take most of a backup's time."""
    datasets = []
    for each in settings["datasets"]:
        path = REUSED / each["name"]
        is_recent = path.exists() and 0 <= time.time() - path.stat().st_mtime < REUSE_S
        if each["changes_rarely"] and not is_recent:
            REUSED.mkdir(0o700, parents=True, exist_ok=True)
            try:
                with files.replacing(path, 0o600, sync=False) as file:
                    read(each, file.write)
            except Failed:
                if not path.exists():   # an older one is better than no copy of the databases
                    raise
        datasets.append({**each, "ready": ["true"], "dump": ["cat", str(path)], "harmless": ""}
                        if each["changes_rarely"] else each)
    return {**settings, "datasets": datasets}


def for_this_node(settings: dict[str, Any]) -> dict[str, Any] | None:
    """The node that runs the first active-passive service takes the backup, and the others get None.

    The data of a further one that runs elsewhere are left out."""
    passive = [each for each in settings["datasets"] if each["active_passive"]]
    elsewhere = [each for each in passive if data_command.run(each["ready"], "", len)]
    if passive and passive[0] in elsewhere:
        print(f"no backup is taken here: this node does not serve {passive[0]['title']}")
        return None
    here = [each for each in settings["datasets"] if each not in elsewhere]
    left_out = [*settings["description"]["left_out"],
                *(f"{each['title']}, which {settings['node']} did not serve" for each in elsewhere)]
    return {**settings, "datasets": here, "description": {
        **settings["description"], "datasets": {each["name"]: each["title"] for each in here},
        "left_out": left_out}}


def back_up(settings: dict[str, Any], at_s: float) -> None:
    """A backup counts only once it is off the controllers. One node that takes its copy is enough."""
    directory, cluster = Path(settings["directory"]), settings["description"]["cluster"]
    record, copy = Path(settings["last_success"]), settings["copy"]
    directory.mkdir(0o700, parents=True, exist_ok=True)
    path = directory / file_name(cluster, at_s, settings["node"])
    write_archive(settings, path, at_s)
    print(f"wrote {path}, {path.stat().st_size} bytes", flush=True)
    sent = [send(path, holder, ssh) for holder, ssh in settings["holders"].items()]
    problem = run_copy(path, copy) if copy else ""
    has_left = any(sent) or bool(copy and not problem) or is_remote(directory)
    if has_left:
        files.write(record, f"{int(at_s)} {path.name}\n")
    prune(path, cluster, settings["node"], settings["keep"],
          spared=record.read_text().split()[1:] if record.exists() else ())
    if problem or not has_left:
        raise Failed(f"{path} was not copied: " + (problem or (
            "no node has stored it" if sent else f"{directory} is not on a network file system")))


if __name__ == "__main__":
    try:
        own = for_this_node(json.loads(Path(sys.argv[1]).read_bytes()))
        if own and sys.argv[2:]:
            only = Path(sys.argv[2])
            write_archive({**reusing_dumps(own), "directory": only.parent}, only, time.time())
        elif own:
            back_up(own, time.time())
    except (Failed, OSError) as error:
        sys.exit(str(error))
