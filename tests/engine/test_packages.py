"""Debian packages come from a mirror on loopback, or from the archive once the mirror has dropped them."""

from __future__ import annotations

import asyncio
import hashlib
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

from fournines.blueprint.requests import SendPackages
from fournines.distros import ceph
from fournines.engine.environment import packages
from fournines.errors import FourninesError

CONTENT = b"a package"
PACKAGE = ceph.Package("sample", "1+ds-1", "pool/sample_1+ds-1_all.deb", hashlib.sha256(CONTENT).hexdigest(),
                       "0123abcd")


@pytest.fixture
def fetch(tmp_path, monkeypatch):
    for folder in ("mirror/pool", "archive"):
        (tmp_path / folder).mkdir(parents=True)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    files = partial(SimpleHTTPRequestHandler, directory=tmp_path)
    with ThreadingHTTPServer(("127.0.0.1", 0), files) as server:
        url = f"http://127.0.0.1:{server.server_port}"
        monkeypatch.setattr(ceph, "ARCHIVE", f"{url}/archive")
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        request = SendPackages("/in", (PACKAGE,), (f"{url}/mirror",))
        yield lambda: asyncio.run(packages.fetch([request], print))
        server.shutdown()


@pytest.mark.parametrize("place", [f"mirror/{PACKAGE.path}", f"archive/{PACKAGE.sha1}"])
def test_a_package_is_downloaded_once(fetch, tmp_path, place):
    (tmp_path / place).write_bytes(CONTENT)
    fetch()
    (tmp_path / place).unlink()
    fetch()
    assert packages.as_file(PACKAGE, "/in").content == CONTENT


def test_an_altered_package_is_not_kept_and_a_damaged_one_is_not_sent(fetch, tmp_path):
    served = tmp_path / "mirror" / PACKAGE.path
    served.write_bytes(b"another")
    with pytest.raises(FourninesError, match=r"(?s)expected hash.*404"):
        fetch()
    served.write_bytes(CONTENT)
    fetch()
    next(packages.cache().iterdir()).write_bytes(b"damaged")
    with pytest.raises(FourninesError, match="is no longer in"):
        packages.as_file(PACKAGE, "/in")


def test_the_lock_is_of_the_declared_major_release():
    assert ceph.version_of(ceph.lock().tree)[0] == ceph.MAJOR
