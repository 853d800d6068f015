#!/usr/bin/python3
"""Link all of the broker's modules into one directory, which Erlang searches first.

    rabbitmq_code.py make       create the directory
    rabbitmq_code.py current    exit with 0 if it matches the installed packages, else 1

RabbitMQ loads each module on first use and searches the directory of every plugin, enabled or not. That makes
52,000 failed lookups, each handed to another thread. With the links, a start takes a fifth of the CPU time
(measured with RabbitMQ 3.10 and Erlang 25). After a package upgrade a link may dangle, and Erlang then falls
back to the normal search.

Installed as /usr/lib/fournines/rabbitmq_code.py. Standard library only.
"""

from __future__ import annotations

import os
import shutil
import sys
from collections.abc import Sequence
from pathlib import Path

CODE = Path("/usr/lib/fournines/erlang")
SOURCES = ("/usr/lib/erlang/lib/*/ebin", "/usr/lib/rabbitmq/lib/rabbitmq_server-*/plugins/*/ebin")
# Erlang refuses to load these applications from another directory, and has already loaded them.
ITS_OWN = ("kernel-", "stdlib-", "compiler-")


def modules(root: Path = Path("/")) -> dict[str, str]:
    """Map file names to paths. Of two files with one name, take the one that Erlang would find first."""
    found: dict[str, str] = {}
    for pattern in SOURCES:
        for directory in sorted(root.glob(pattern.lstrip("/"))):
            if directory.parent.name.startswith(ITS_OWN):
                continue
            for path in sorted(directory.iterdir()):
                if path.suffix in (".beam", ".app"):
                    found.setdefault(path.name, str(path))
    return found


def present(directory: Path) -> dict[str, str]:
    """The links that the directory has now."""
    return {path.name: os.readlink(path) for path in directory.iterdir()} if directory.is_dir() else {}


def make(directory: Path, desired: dict[str, str]) -> None:
    """Build a new directory and swap it in, because a broker may start at any moment."""
    fresh = directory.with_name(f"{directory.name}.new")
    old = directory.with_name(f"{directory.name}.old")
    for left in (fresh, old):
        shutil.rmtree(left, ignore_errors=True)
    fresh.mkdir(parents=True)
    for name, target in desired.items():
        (fresh / name).symlink_to(target)
    if directory.exists():
        directory.rename(old)
    fresh.rename(directory)
    shutil.rmtree(old, ignore_errors=True)


def main(arguments: Sequence[str]) -> int:
    """``make`` or ``current``."""
    match arguments:
        case ["make"]:
            make(CODE, modules())
            return 0
        case ["current"]:
            return 0 if present(CODE) == modules() else 1
        case _:
            raise SystemExit("say make or current")


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
