"""Build OpenStack's virtual environment from the wheels that were sent, or add parts to it.

FOURNINES_ENVIRONMENT describes it as JSON; see ``engine/environment/install.py``. A part's mark is written
when everything else is on disk, so an interrupted run is simply repeated.

It is sent on standard input, and runs as root on a node or in a lab's image.
"""

from __future__ import annotations

import fcntl
import hashlib
import importlib
import json
import os
import platform
import pwd
import shutil
import sys
from collections.abc import Collection
from functools import partial
from pathlib import Path
from typing import Any

from fournines.on_node.lib import commands, files
from fournines.on_node.lib.errors import reported

SYSTEM = Path("/usr/lib/python3/dist-packages")
UNITS = Path("/etc/systemd/system")
HOMES = Path("/var/lib")


run = partial(commands.run, timeout_s=None)


def verified(incoming: Path, sha256: str) -> Path:
    """The wheel with that hash."""
    for path in (incoming / sha256).glob("*.whl"):
        if hashlib.sha256(path.read_bytes()).hexdigest() == sha256:
            return path
    sys.exit(f"{incoming / sha256} has no wheel with that hash")


def unpack(desired: dict[str, Any]) -> None:
    """Install and compile the wheels that the environment lacks. Services may not write byte code."""
    root, site, incoming = Path(desired["root"]), desired["site"], Path(desired["incoming"])
    record = root / "wheels.txt"
    present = record.read_text().split() if record.exists() else []
    new = [sha256 for sha256 in desired["wheels"] if sha256 not in present]
    paths = [verified(incoming, sha256) for sha256 in new]
    if not present:
        run(f"/usr/bin/python{desired['python']}", "-m", "venv", "--without-pip", str(root))
    sys.path.append(str(verified(incoming, desired["installer"])))
    installer, sources, destinations = (importlib.import_module(f"installer{name}")
                                        for name in ("", ".sources", ".destinations"))
    scheme = {"purelib": site, "platlib": site, "scripts": f"{root}/bin", "headers": f"{root}/include",
              "data": str(root)}
    destination = destinations.SchemeDictionaryDestination(scheme, f"{root}/bin/python", "posix",
                                                           overwrite_existing=True)
    for path in paths:
        with sources.WheelFile.open(path) as wheel:
            installer.install(wheel, destination, {})
    if new:   # some packages have files that do not compile, and nothing imports those
        run(f"{root}/bin/python", "-I", "-m", "compileall", "-qq", "-j0", "-x", "/tests/", site, check=False)
    run("sync", "--file-system", str(root))
    files.write(record, "\n".join((*present, *new)))


def borrow(site: Path, patterns: list[str]) -> None:
    """Link single packages of the distribution. With all of them, its OpenStack's plugins would load too."""
    for path in (each for pattern in patterns for each in SYSTEM.glob(pattern)):
        if not os.path.lexists(site / path.name) and not path.name.endswith("-info"):
            (site / path.name).symlink_to(path)


def add_user(name: str, options: list[str], directories: list[str]) -> None:
    """Only what is missing. A fixed ID is also that of the user's group."""
    if name not in {each.pw_name for each in pwd.getpwall()}:
        fixed = [each.replace("--uid", "--gid") for each in options if each.startswith("--uid")]
        run("groupadd", "--system", "--force", *fixed, name)
        run("useradd", "--system", f"--gid={name}", f"--home-dir={HOMES / name}", "--shell=/usr/sbin/nologin",
            *options, name)
    for directory in (str(HOMES / name), *directories):
        if not os.path.lexists(directory):
            run("install", "-d", f"--owner={name}", f"--group={name}", directory)


def set_up(part: dict[str, Any], root: str, site: str) -> None:
    """One part's user, files and commands."""
    def filled(text: str) -> str:
        return text.replace("{root}", root).replace("{site}", site)

    if part["user"]:
        add_user(part["user"], part["user_options"], part["directories"])
    for name, text in part["files"].items():
        path = Path(filled(name))
        path.write_text(filled(text))
        path.chmod(0o755 if path.parent.name == "bin" else 0o644)
    for command in part["commands"]:
        run(*map(filled, command))


def remove_unused(home: Path, needed: Collection[str] = ()) -> None:
    """The environments that nothing leads to: no unit, no release's link, and no link in ``needed``."""
    units = "".join(path.read_text(errors="replace") for path in UNITS.glob("*.service") if path.is_file())
    paths = list(home.iterdir())
    used = {path.resolve() for path in paths
            if "-" not in path.name or str(path) in needed or f"{path}/" in units}
    for path in paths:
        if path.is_symlink() and path.resolve() not in used:
            path.unlink()
    for path in paths:
        if path.is_dir() and path.resolve() not in used:
            shutil.rmtree(path / "parts", ignore_errors=True)   # first, so that a remainder is never trusted
            (path / "wheels.txt").unlink(missing_ok=True)
            shutil.rmtree(path)


def build(desired: dict[str, Any]) -> None:
    """Add the wheels and parts that an environment lacks."""
    root = Path(desired["root"])
    marks = root / "parts"
    unpack(desired)
    borrow(Path(desired["site"]), desired["borrowed"])
    for name, part in desired["parts"].items():
        if not (marks / name).exists():
            set_up(part, desired["root"], desired["site"])
    run("sync", "--file-system", str(root))
    marks.mkdir(exist_ok=True)
    for name in desired["parts"]:
        (marks / name).write_text(desired["root"])


def link_service(desired: dict[str, Any], link: Path, parts: list[str], wheels: list[int]) -> None:
    """A link that exists keeps its target, from which the service may be running. That older environment has
    the same versions of the service's wheels, so a further part of the service is added there."""
    if not link.is_dir():
        link.unlink(missing_ok=True)
        link.symlink_to(Path(desired["root"]).name)
    root = link.with_name(link.readlink().name)
    if not all((root / "parts" / name).exists() for name in parts):
        build({**desired, "root": str(root), "site": desired["site"].replace(desired["root"], str(root)),
               "wheels": [desired["wheels"][position] for position in wheels],
               "parts": {name: desired["parts"][name] for name in parts}})
    for name in parts:
        (link / "parts" / f"{name}.linked").write_text(str(link))


def install(desired: dict[str, Any]) -> None:
    """Runs that overlap take turns."""
    root, link = Path(desired["root"]), Path(desired["link"])
    root.parent.mkdir(parents=True, exist_ok=True)
    fcntl.flock(os.open(root.parent, os.O_RDONLY), fcntl.LOCK_EX)
    build(desired)
    for path, service in desired["services"].items():
        link_service(desired, Path(path), service["parts"], service["wheels"])
    following = link.with_name(".next")
    following.unlink(missing_ok=True)
    following.symlink_to(root.name)
    following.replace(link)
    shutil.rmtree(desired["incoming"])
    remove_unused(root.parent, desired["services"])


if __name__ == "__main__":
    if platform.machine() != "x86_64":
        sys.exit(f"the lock has wheels for x86_64, and this node is {platform.machine()}")
    os.umask(0o022)
    with reported():
        install(json.loads(os.environ.pop("FOURNINES_ENVIRONMENT")))
