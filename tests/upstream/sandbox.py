"""A controller's software without a cluster: a root file system, in namespaces of its own, with MariaDB."""

from __future__ import annotations

import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from textwrap import dedent
from typing import Any

import pymysql

import fournines
from fournines.distros import Release
from fournines.lab.image.builder import in_namespaces

SOCKET = "/run/mysqld/mysqld.sock"
PASSWORD = "not-secret"
SOURCE = Path(fournines.__file__).parent
_START_TIMEOUT_S, _COMMAND_TIMEOUT_S = 120.0, 600.0
_ENVIRONMENT = {"LANG": "C.UTF-8", "HOME": "/root"}

# The shell is the first process of its namespaces, and ends them when its input is closed.
_START = """
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2,workdir=$3/work" "$3/root"
cd "$3/root"
mkdir -p source/fournines run/mysqld
mount --bind -o ro "$3/source" source/fournines
mount --rbind /dev dev
mount -t proc proc proc
ip link set lo up
chroot . sh -c 'chown mysql /run/mysqld && exec mariadbd --user=mysql --innodb-log-file-size=8M \
    --innodb-file-per-table=0 --innodb-flush-log-at-trx-commit=0 --debug-no-sync' &
exec chroot . cat
"""


class Sandbox:
    """What a test can do in it. Its network has only loopback, where MariaDB listens on port 3306."""

    def __init__(self, release: Release, pid: int) -> None:
        assert release.environment
        self.release = release
        self._pid = pid
        self._path = f"{release.environment.link}/bin:/usr/sbin:/usr/bin"

    def path(self, inside: str) -> Path:
        """The path under which a test reaches one of its files. Absolute links lead out of it."""
        return Path(f"/proc/{self._pid}/root{inside}")

    def write(self, inside: str, text: str, mode: int = 0o644) -> None:
        path = self.path(inside)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(mode)

    def command(self, *argv: str, user: str = "root", env: Mapping[str, str] | None = None) -> list[str]:
        """The command line that runs ``argv`` in it, with the release's programs on the PATH."""
        variables = {**_ENVIRONMENT, "PATH": self._path, **(env or {})}
        return ["nsenter", f"--target={self._pid}", "--mount", "--net", "--pid", "--root", "--wd",
                "setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups",
                "env", "-i", *(f"{name}={value}" for name, value in variables.items()), *argv]

    def run(self, *argv: str, stdin: str = "", user: str = "root", env: Mapping[str, str] | None = None,
            accept: Sequence[int] = (0,)) -> str:
        """A command's output. Any other exit code than those accepted fails the test."""
        done = subprocess.run(self.command(*argv, user=user, env=env), input=stdin, capture_output=True,
                              text=True, timeout=_COMMAND_TIMEOUT_S, check=False)
        assert done.returncode in accept, (f"{' '.join(argv)} exited with {done.returncode}:\n"
                                           f"{done.stdout[-2000:]}\n{done.stderr[-6000:]}")
        return done.stdout

    def start(self, *argv: str, log: str) -> None:
        """Start a daemon, which ends with the sandbox. Its output goes to the file ``log``."""
        self.run("sh", "-c", 'setsid "$@" >"$0" 2>&1 </dev/null &', log, *argv)

    def python(self, source: str, *arguments: str) -> str:
        """The output of a program in the release's Python, which can also import our node scripts."""
        return self.run("python", "-B", "-", *arguments, stdin=dedent(source), env={"PYTHONPATH": "/source"})

    def connect(self, database: str | None = None) -> pymysql.Connection[Any]:
        """As MariaDB's root, with autocommit."""
        return pymysql.connect(unix_socket=str(self.path(SOCKET)), user="root", database=database,
                               autocommit=True)

    def sql(self, statement: str, *values: object, database: str | None = None) -> list[tuple[Any, ...]]:
        """The rows of one statement."""
        with self.connect(database) as connection, connection.cursor() as cursor:
            cursor.execute(statement, values or None)
            return list(cursor.fetchall())

    def insert(self, table: str, **columns: object) -> int:
        """Add a row to ``DATABASE.TABLE``, and return its automatic ID. Required columns that are not given
        get MariaDB's empty value, and foreign keys are not checked. A column that does not exist fails."""
        names = ", ".join(f"`{name}`" for name in columns)
        places = ", ".join(["%s"] * len(columns))
        with self.connect() as connection, connection.cursor() as cursor:
            cursor.execute("SET sql_mode = '', foreign_key_checks = 0")
            cursor.execute(f"INSERT INTO {table} ({names}) VALUES ({places})", tuple(columns.values()))
            return int(cursor.lastrowid)


@contextmanager
def started(release: Release, layers: Sequence[Path], keep: Path | None = None) -> Iterator[Sandbox]:
    """A sandbox on an overlay of ``layers``, the uppermost first. Its changes are dropped, or else written to
    the new directory ``keep``."""
    with tempfile.TemporaryDirectory(prefix="sandbox-", dir=keep.parent if keep else None) as name:
        home = Path(name)
        upper = keep or home / "upper"
        for directory in (upper, home / "work", home / "root"):
            directory.mkdir()
            directory.chmod(0o755)
        # As on a node, a script's packages are empty: ours import what only a workstation has.
        shutil.copytree(SOURCE, home / "source", ignore=shutil.ignore_patterns("__init__.py", "__pycache__"),
                        copy_function=shutil.copy)
        argv = in_namespaces(["unshare", "--net", "sh", "-ec", _START, "sh", ":".join(map(str, layers)),
                              str(upper), name])
        with (home / "log").open("w") as log, subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=log,
                                                               stderr=log) as holder:
            yield _when_ready(release, holder, home / "log")


def _when_ready(release: Release, holder: subprocess.Popen[bytes], log: Path) -> Sandbox:
    children = Path(f"/proc/{holder.pid}/task/{holder.pid}/children")
    deadline = time.monotonic() + _START_TIMEOUT_S
    while holder.poll() is None and time.monotonic() < deadline:
        # Until the chroot, the sandbox's paths are those of this machine.
        for pid in children.read_text().split():
            sandbox = Sandbox(release, int(pid))
            if not sandbox.path("/").samefile("/") and sandbox.path(SOCKET).exists():
                sandbox.sql("SELECT 1")
                return sandbox
        time.sleep(0.05)
    raise AssertionError(f"MariaDB did not start:\n{log.read_text()[-4000:]}")
