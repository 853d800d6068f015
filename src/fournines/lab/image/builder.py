"""Builds images with mmdebstrap and caches them under the hash of their recipe, shared by all labs.

An image is built under a temporary name and renamed when complete. A cache directory has one build at a time;
a second process waits, then uses the result.
"""

from __future__ import annotations

import asyncio
import contextlib
import fcntl
import json
import os
import re
import shutil
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from pathlib import Path

from fournines.blueprint.requests import Run, WriteFile
from fournines.distros import PLATFORMS
from fournines.errors import GateTimeout
from fournines.lab.events import Event, Progress
from fournines.lab.image.apt_sources import access_settings
from fournines.lab.image.recipe import Recipe, image_path
from fournines.lab.process import run, run_telling

BUILD_TIMEOUT_S = 1800.0
KEEP = 4   # per platform: a control plane image and a cloud image, each with its predecessor
UNFINISHED = ".building-"
PACKAGE_COUNT = re.compile(r"^\d+ upgraded, (\d+) newly installed")


def root_of(image: Path) -> Path:
    """The image's root directory, which is the lower layer of a node's overlay."""
    return image / "root"


def ensure(images: Path, recipe: Recipe, progress: Progress, in_use: Collection[str] = (),
           index: str = "") -> Path:
    """Return the recipe's image, building it unless it is cached. Raises ``CommandFailed`` if that fails.

    ``index`` is the package index for OpenStack's wheels, if not pip's."""
    return cached(image_path(images, recipe), lambda directory: _build(directory, recipe, progress, index),
                  progress, in_use)


def cached(image: Path, build: Callable[[Path], None], progress: Progress,
           in_use: Collection[str] = ()) -> Path:
    """Return the directory ``image``. If it is missing, ``build`` fills a temporary directory that then
    takes its name, and older images beside it are pruned, except those named in ``in_use``."""
    if image.is_dir():
        os.utime(image)
        return image
    images = image.parent
    images.mkdir(parents=True, exist_ok=True)
    with alone(images, progress):
        if image.is_dir():
            return image
        _remove_unfinished(images)
        started = time.monotonic()
        unfinished = images / f"{UNFINISHED}{image.name}"
        try:
            unfinished.mkdir()
            build(unfinished)
            publish(unfinished, image)
        except BaseException:
            shutil.rmtree(unfinished, ignore_errors=True)
            raise
        progress(Event("image", f"built in {time.monotonic() - started:.0f} s"))
        prune(images, {*in_use, image.name})
    return image


def prune(images: Path, in_use: Collection[str], keep: int = KEEP) -> tuple[str, ...]:
    """Remove all but the ``keep`` last used images of each platform, and those in use. Returns their keys."""
    by_age = sorted((entry for entry in images.iterdir() if not entry.name.startswith(".")),
                    key=lambda entry: entry.stat().st_mtime, reverse=True)
    by_distro: dict[str, list[Path]] = {}
    for entry in by_age:
        by_distro.setdefault(_distro_of(entry), []).append(entry)
    old = [entry for entries in by_distro.values() for entry in entries[keep:] if entry.name not in in_use]
    for image in old:
        # Rename first: an interrupted removal must not leave a directory that looks complete.
        doomed = image.rename(images / f"{UNFINISHED}{image.name}")
        shutil.rmtree(doomed)
    return tuple(image.name for image in old)


def _distro_of(image: Path) -> str:
    recipe = image / "recipe.json"
    return str(json.loads(recipe.read_text())["distro"]) if recipe.exists() else ""


def publish(unfinished: Path, made: Path) -> None:
    """Flush a finished build to disk, then rename it. Without the flush, a power loss could leave half an
    image, and the first lab's databases would stall behind the write-back."""
    run(["sync", "--file-system", str(unfinished)], timeout_s=BUILD_TIMEOUT_S)
    unfinished.rename(made)


def bootstrap(directory: Path, codename: str, archives: Sequence[str], progress: Progress,
              options: Sequence[str]) -> Path:
    """Run mmdebstrap with ``options`` and the lab host's apt access settings. Returns the new root."""
    access = directory / "access.conf"
    access.touch(0o600)   # it may contain a proxy password
    access.write_text(access_settings())
    sources = directory / "sources.list"
    sources.write_text("".join(f"{archive}\n" for archive in archives))
    root = root_of(directory)
    argv = ["mmdebstrap", "--mode=root", "--format=directory", "--verbose", *options, f"--aptopt={access}",
            codename, str(root), str(sources)]
    run_telling(in_namespaces(argv), _BuildLog(progress), timeout_s=BUILD_TIMEOUT_S,
                env={"DEBIAN_FRONTEND": "noninteractive"})
    access.unlink()
    return root


def in_namespaces(argv: Sequence[str], root: Path | None = None) -> list[str]:
    """Wrap a command in mount and PID namespaces, and optionally a chroot. The kernel removes its mounts and
    processes however it ends, even if this process is killed."""
    return ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--propagation", "private", "--pid",
            "--fork", "--kill-child=KILL", "--mount-proc", *([f"--root={root}"] if root else []), "--", *argv]


def write_ext4(disk: Path, lower: Path, upper: Path, work: Path, merged: Path, *, label: str = "",
               prepare: Sequence[str] = ("true",)) -> None:
    """Fill the file ``disk`` with an overlay of ``upper`` on ``lower``, after ``prepare`` has run in it."""
    script = ('overlay=$1 merged=$2 label=$3 disk=$4; shift 4; '
              'mount -t overlay overlay -o "$overlay" "$merged"; chroot "$merged" "$@"; '
              'mke2fs -q -t ext4 -L "$label" -E lazy_itable_init=1,lazy_journal_init=1,nodiscard '
              '-d "$merged" "$disk"')
    run(in_namespaces(["sh", "-ec", script, "sh", f"lowerdir={lower},upperdir={upper},workdir={work}",
                       str(merged), label, str(disk), *prepare]), timeout_s=BUILD_TIMEOUT_S)


def _build(directory: Path, recipe: Recipe, progress: Progress, index: str = "") -> None:
    progress(Event("image", f"building {recipe.key}: {recipe.codename} with {len(recipe.packages)} packages "
                            "and their dependencies"))
    root = bootstrap(directory, recipe.codename, recipe.archives, progress, [
        "--variant=minbase", f"--include={','.join(recipe.packages)}",
        *(f"--aptopt={option}" for option in recipe.apt_options),
        *(f"--dpkgopt={option}" for option in recipe.dpkg_options),
        *(f"--{moment}-hook={command}" for moment, command in recipe.hooks)])
    if recipe.environment:
        _add_environment(root, recipe, index, progress)
    if recipe.ceph:
        _add_ceph(root, recipe, progress)
    progress(Event("image", "finishing"))
    _finish(root, recipe)
    (directory / "recipe.json").write_text(recipe.as_json())


def _add_environment(root: Path, recipe: Recipe, index: str, progress: Progress) -> None:
    """With the requests that install it on a node."""
    from fournines.engine.environment import install, wheels  # imported late: few images need the engine

    environment = next(found for each in PLATFORMS
                       if (found := each.release.environment) and found.root == recipe.environment)
    send, unpack = install.requests(environment, recipe.parts, index)
    asyncio.run(wheels.fetch((send,), lambda text: progress(Event("image", text))))
    progress(Event("image", f"installing {len(send.wheels)} wheels of OpenStack {environment.release}"))
    _unpack(root, (wheels.as_file(wheel, send.directory) for wheel in send.wheels), unpack)


def _add_ceph(root: Path, recipe: Recipe, progress: Progress) -> None:
    """Without the links, which ``apply`` makes."""
    from fournines.engine.environment import packages
    from fournines.layers.ceph import trees

    mirrors = re.findall(rf"(https?://\S+) {recipe.codename} ", " ".join(recipe.archives))
    send, unpack = trees.installation(mirrors)
    asyncio.run(packages.fetch((send,), lambda text: progress(Event("image", text))))
    progress(Event("image", f"installing {len(send.packages)} packages of Ceph"))
    _unpack(root, (packages.as_file(package, send.directory) for package in send.packages), unpack)


def _unpack(root: Path, files: Iterable[WriteFile], unpack: Run) -> None:
    for file in files:
        path = root / file.path.removeprefix("/")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(file.content)
    run(in_namespaces(unpack.argv, root), stdin=unpack.stdin, timeout_s=unpack.timeout_s, inherit=False,
        env={**unpack.env, "PATH": "/usr/sbin:/usr/bin", "LANG": "C.UTF-8"})


class _BuildLog:
    """Turns mmdebstrap's output into events: one for each of its stages, and a detail for each package."""

    def __init__(self, progress: Progress) -> None:
        self._progress = progress
        self._total = 0
        self._done = 0

    def __call__(self, line: str) -> None:
        if counted := PACKAGE_COUNT.match(line):
            self._total, self._done = int(counted.group(1)), 0
        elif line.startswith("I: "):
            self._progress(Event("image", line[3:]))
        elif line.startswith("Setting up "):
            self._done += 1
            package = line.removeprefix("Setting up ").split()[0]
            self._progress(Event("image", f"{self._done} of {self._total}: {package}", detail=True))


def _finish(root: Path, recipe: Recipe) -> None:
    """Remove what must be unique to a node, and disable all services except networking and sshd."""
    for pattern in (*recipe.per_node, *recipe.leftovers):
        for path in root.glob(pattern):
            path.unlink()
    for name, content in recipe.files:
        path = root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.unlink(missing_ok=True)
        path.write_text(content)
    run(["systemctl", f"--root={root}", "preset-all"])
    if recipe.unwanted:
        run(["systemctl", f"--root={root}", "mask", *recipe.unwanted])


@contextlib.contextmanager
def alone(directory: Path, progress: Progress) -> Iterator[None]:
    """Lock the directory against builds by any other process."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        _lock(directory, descriptor, progress)
        yield
    finally:
        os.close(descriptor)


def _lock(directory: Path, descriptor: int, progress: Progress) -> None:
    end = time.monotonic() + BUILD_TIMEOUT_S
    announced = False
    while True:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return
        except BlockingIOError:
            if not announced:
                progress(Event("image", "waiting for another build on the lab host"))
                announced = True
            if time.monotonic() > end:
                raise GateTimeout("the image directory is free", BUILD_TIMEOUT_S, "another build holds it",
                                  hint=f"find the process with: fuser {directory}") from None
            time.sleep(0.5)


def _remove_unfinished(images: Path) -> None:
    """Remove what a killed build left behind."""
    for entry in images.glob(f"{UNFINISHED}*"):
        shutil.rmtree(entry)
