#!/usr/bin/python3
"""Inspect MariaDB's data directory, and put one on the database's volume.

    mysql_data.py own DIRECTORY  print a JSON list of the user databases in a data directory
    mysql_data.py facts          print a JSON object, see ``facts``
    mysql_data.py make           create a data directory on the empty volume, before Pacemaker has it
    mysql_data.py move           instead, move the existing one from under the mount point

Installed as /usr/lib/fournines/mysql_data.py. Standard library only.
"""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import stat
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from fournines.on_node.lib import commands
from fournines.on_node.lib.errors import reported

SETTINGS = "/etc/fournines/mysql-data.json"
SEEN = Path("/var/lib/fournines/mysql-data")   # this node has seen a data directory on the volume
UNFINISHED = ".fournines-unfinished"
OF_THE_SERVER = ("mysql", "performance_schema", "sys", "test", "lost+found")
OF_BEFORE = ".before-fournines"                # the suffix of the original after a move
TOOL_TIMEOUT_S = 280.0
COPY_TIMEOUT_S = 6 * 3600.0


def run(*argv: str, timeout_s: float = TOOL_TIMEOUT_S) -> None:
    """With the time that MariaDB's tools need."""
    commands.run(*argv, timeout_s=timeout_s)


@contextmanager
def primary(volume: str, *, promotes: bool) -> Iterator[None]:
    """Promote a DRBD volume for the duration. For a shared disk, the calling step has checked that no node
    has it mounted."""
    if promotes:
        run("drbdadm", "primary", volume)
    try:
        yield
    finally:
        if promotes:
            run("drbdadm", "secondary", volume)


@contextmanager
def mounted(device: str, kind: str) -> Iterator[Path]:
    """Mount a file system at a temporary directory."""
    with tempfile.TemporaryDirectory(dir="/run", prefix="fournines-volume-") as place:
        run("mount", "-t", kind, device, place)
        try:
            yield Path(place)
        finally:
            run("umount", place)


@contextmanager
def volume(settings: dict[str, str]) -> Iterator[Path]:
    """The volume's file system, on this node."""
    with (primary(settings["volume"], promotes=bool(settings["promotes"])),
          mounted(settings["device"], settings["filesystem"]) as directory):
        yield directory


def is_data(directory: Path) -> bool:
    """Whether it is a fully initialised data directory."""
    return (directory / "mysql").is_dir() and (directory / "ibdata1").is_file()


def is_finished(directory: Path) -> bool:
    """Whether it holds a data directory that was written completely."""
    return is_data(directory) and not (directory / UNFINISHED).exists()


@contextmanager
def filling(directory: Path) -> Iterator[None]:
    """Mark the directory as unfinished while it is filled. The remains of an earlier attempt are removed, and
    any other content is refused."""
    mark = directory / UNFINISHED
    found = [each.name for each in directory.iterdir() if each.name != "lost+found"]
    if found and not mark.exists():
        raise SystemExit(f"the volume holds {', '.join(sorted(found)[:5])}, which is not a MariaDB data "
                         "directory: nothing was written")
    for each in directory.iterdir():
        if each != mark and each.name != "lost+found":
            run("rm", "-rf", str(each))
    mark.touch()
    os.sync()
    yield
    os.sync()
    mark.unlink()
    os.sync()


def make(directory: Path) -> None:
    """Create a data directory in an empty one. root authenticates through the socket."""
    if is_finished(directory):
        print("the volume has a data directory already")
        return
    with filling(directory):
        run("mariadb-install-db", f"--datadir={directory}", "--user=mysql", "--skip-test-db",
            "--auth-root-authentication-method=socket")
        run("chown", "mysql:mysql", str(directory))
        directory.chmod(0o750)
    print("made a data directory on the volume")


def move(source: Path, directory: Path) -> None:
    """Copy the data directory ``source`` into an empty one, and compare every file. ``source`` is not
    changed. Raises SystemExit if it is in use, has symlinks, or does not fit."""
    if source.is_mount():
        raise SystemExit(f"{source} is a mount point, so the volume cannot be mounted there: unmount it, "
                         "remove it from /etc/fstab, and copy its files into the directory")
    if not is_data(source):
        raise SystemExit(f"{source} is not a MariaDB data directory: nothing was written")
    if user := in_use(source):
        raise SystemExit(f"process {user} works in {source}: shut that server down first")
    before = tree(source)
    if not is_finished(directory):
        needed, free = sum(each[-2] for each in before.values()), shutil.disk_usage(directory).free
        if needed > free:
            raise SystemExit(f"{source} has {needed >> 20} MiB of files, and the volume has room for "
                             f"{free >> 20} MiB: nothing was written")
        with filling(directory):
            run("cp", "--archive", "--no-target-directory", str(source), str(directory),
                timeout_s=COPY_TIMEOUT_S)
    after = {name: each for name, each in tree(directory).items()
             if name.parts[0] not in (UNFINISHED, "lost+found")}
    differing = sorted(str(name) for name in before.keys() | after.keys()
                       if before.get(name) != after.get(name))
    if differing:
        raise SystemExit(f"{len(differing)} files on the volume differ from {source}, the first is "
                         f"{differing[0]}: empty the volume; {source} is unchanged")
    print(f"moved {len(before)} files, each of which was compared, from {source}")


def in_use(directory: Path) -> int | None:
    """The PID of a process with this working directory, as MariaDB and MySQL have."""
    for entry in Path("/proc").iterdir():
        if entry.name.isdigit():
            try:
                if os.path.samefile(entry / "cwd", directory):
                    return int(entry.name)
            except OSError:   # it has ended meanwhile
                continue
    return None


def tree(top: Path) -> dict[Path, tuple[int, int, int, int, str]]:
    """Mode, owner, group, size and digest of everything below ``top``, except sockets and pipes. Raises
    SystemExit for a symlink, which could point outside the volume."""
    found: dict[Path, tuple[int, int, int, int, str]] = {}
    for path in sorted(top.rglob("*")):
        status = path.lstat()
        if stat.S_ISLNK(status.st_mode):
            raise SystemExit(f"{path} is a link to {os.readlink(path)}: replace it with its target")
        if stat.S_ISDIR(status.st_mode) or stat.S_ISREG(status.st_mode):
            is_file = stat.S_ISREG(status.st_mode)
            found[path.relative_to(top)] = (status.st_mode, status.st_uid, status.st_gid,
                                            status.st_size if is_file else 0, digest(path) if is_file else "")
    return found


def digest(path: Path) -> str:
    """SHA-256 of a file's content."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def set_aside(datadir: Path) -> None:
    """Rename the original directory, and create an empty one in its place."""
    status, old = datadir.stat(), Path(f"{datadir}{OF_BEFORE}")
    if old.exists():
        raise SystemExit(f"{old} already exists: remove it if it is not needed")
    datadir.rename(old)
    datadir.mkdir(mode=0o700)
    os.chown(datadir, status.st_uid, status.st_gid)
    datadir.chmod(stat.S_IMODE(status.st_mode))
    print(f"the original {datadir} is now {old}; remove it once you have checked the database")


def facts(datadir: Path, device: Path) -> dict[str, object]:
    """``made`` and ``own``, see ``Data`` in the layer's health.py."""
    over = is_on(device, datadir)
    if over and is_data(datadir) and not SEEN.exists():
        remember()
    return {"made": SEEN.exists(), "own": [] if over else own_databases(datadir)}


def own_databases(datadir: Path) -> list[str]:
    """The databases other than the server's own."""
    if not datadir.is_dir():
        return []
    return sorted(each.name for each in datadir.iterdir() if each.is_dir() and each.name not in OF_THE_SERVER)


def is_on(device: Path, directory: Path) -> bool:
    """Whether a directory is on the device's file system."""
    try:
        return directory.stat().st_dev == device.stat().st_rdev
    except OSError:
        return False


def remember() -> None:
    """Record that this node has seen a data directory on the volume."""
    SEEN.parent.mkdir(parents=True, exist_ok=True)
    SEEN.touch()


def main(arguments: Sequence[str]) -> None:
    """Run one command. All but ``own`` read the volume's settings."""
    if arguments[:1] == ["own"]:
        print(json.dumps(own_databases(Path(arguments[1]))))
        return
    settings = json.loads(Path(SETTINGS).read_text(encoding="utf-8"))
    datadir, device = Path(settings["datadir"]), settings["device"]
    match arguments:
        case ["facts"]:
            print(json.dumps(facts(datadir, Path(device))))
        case ["make"]:
            with volume(settings) as directory:
                make(directory)
            remember()
        case ["move"]:
            with volume(settings) as directory:
                move(datadir, directory)
            remember()   # first: the data are on the volume even if the rename is interrupted
            set_aside(datadir)
        case _:
            raise SystemExit("usage: own DIRECTORY | facts | make | move")


if __name__ == "__main__":
    with reported():
        main(sys.argv[1:])
