"""The workstation's cache of the Debian packages that a lock pins. ``http_proxy`` and its like apply."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Callable, Iterable
from pathlib import Path

from fournines.blueprint.requests import SendPackages, WriteFile
from fournines.distros import ceph
from fournines.distros.ceph import Package
from fournines.durable import write_durably
from fournines.engine.environment.cache import cache_of, sha256_of
from fournines.errors import FourninesError, Interrupted

SILENCE_S = 60.0
_MOST_BYTES = 46 << 20   # more does not fit in a request to the node agent
_NOTICE_EVERY = 50


def cache() -> Path:
    """Each package is named by its SHA-256. It may be copied to another machine."""
    return cache_of("packages")


def _path(package: Package) -> Path:
    return cache() / f"{package.sha256}.deb"


def is_cached(package: Package) -> bool:
    """False if its file is missing or damaged."""
    return _path(package).is_file() and sha256_of(_path(package)) == package.sha256


def as_file(package: Package, directory: str) -> WriteFile:
    """The request that puts a fetched package on a node."""
    if not is_cached(package):
        raise FourninesError(f"{package.name} {package.version} is no longer in {cache()}",
                             hint="run the same command again")
    return WriteFile(f"{directory}/{package.name}.deb", _path(package).read_bytes())


async def fetch(requests: Iterable[SendPackages], notice: Callable[[str], None],
                stop: asyncio.Event | None = None) -> None:
    """Download what the cache lacks. Raises ``FourninesError`` unless every package has its hash."""
    for request in dict.fromkeys(requests):
        missing = [package for package in request.packages if not is_cached(package)]
        if missing:
            notice(f"downloading {len(missing)} of Ceph's {len(request.packages)} packages into {cache()}")
        for number, package in enumerate(missing, start=1):
            if stop is not None and stop.is_set():
                raise Interrupted("interrupted", hint="run the same command again")
            _keep(package, await asyncio.to_thread(_download, package, request.mirrors))
            if number % _NOTICE_EVERY == 0:
                notice(f"packages: {number} of {len(missing)}")


def _download(package: Package, mirrors: Iterable[str]) -> bytes:
    from http.client import HTTPException  # imported late: they load slowly
    from urllib.parse import quote, urlsplit
    from urllib.request import urlopen

    problems = []
    for url in (*(f"{mirror}/{quote(package.path)}" for mirror in mirrors), f"{ceph.ARCHIVE}/{package.sha1}"):
        host = urlsplit(url).hostname
        try:
            with urlopen(url, timeout=SILENCE_S) as reply:  # noqa: S310 - the hash decides
                content: bytes = reply.read(_MOST_BYTES)
        except (OSError, HTTPException) as problem:
            problems.append(f"{host}: {problem}")
            continue
        if hashlib.sha256(content).hexdigest() == package.sha256:
            return content
        problems.append(f"{host}: the file does not have the expected hash")
    raise FourninesError("\n".join((f"cannot download {package.name} {package.version}:", *problems)),
                         hint="no node was changed. Let this machine reach one of those, or run fournines "
                              f"fetch-wheels on another, and copy {cache()} from there")


def _keep(package: Package, content: bytes) -> None:
    try:
        cache().mkdir(parents=True, exist_ok=True)
        write_durably(_path(package), content)
    except OSError as problem:
        raise FourninesError(f"cannot write to {cache()}: {problem.strerror}",
                             hint="make room there, or set XDG_CACHE_HOME") from problem
