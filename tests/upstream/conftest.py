"""Tests of our code against each locked release: its real wheels, and its real tables in a real MariaDB.

A test that takes the fixture ``sandbox`` runs once for each release that has a lock. It gets a fresh
``Sandbox``, which starts in about a second and is dropped afterwards:

    def test_a_service_is_found(sandbox):
        sandbox.insert("cinder.services", host="ctl1", deleted=0)
        assert sandbox.sql("SELECT host FROM cinder.services") == [("ctl1",)]
        sandbox.run("cinder-manage", "db", "version", user="cinder")
        sandbox.python("from fournines.on_node.openstack import cinder_work; cinder_work.Cinder()")

* ``python`` runs the release's Python, and ``run`` any program, such as ``nova-manage`` or ``mariadb``. Our
  source is in /source/fournines. The system's /usr/bin/python3 has PyMySQL, as on a controller.
* Each service's usual configuration file leads to its databases, and to oslo.messaging's ``fake`` driver.
  Nova has cell0 and cell1. No daemon of OpenStack runs, unless the test calls ``start``.
* Code in the test's own process reaches MariaDB as root through ``connect``, or at ``path(SOCKET)``.

A module lists the source files that it tests in ``COVERS``, which test_coverage.py reads.
The first run builds the files, which takes a few minutes; see images.py. It needs root on Debian.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from fournines.operations.context import Opened, open_cluster
from upstream import images
from upstream.sandbox import Sandbox, started

EXAMPLE = Path(__file__).parents[2] / "examples" / "everything.yaml"


@pytest.fixture(scope="session", params=images.LOCKED)
def locked(request: pytest.FixtureRequest) -> str:
    """The name of a release."""
    return str(request.param)


@pytest.fixture(scope="session")
def layers(locked: str) -> tuple[Path, Path]:
    if obstacle := images.obstacle():
        pytest.skip(obstacle)
    return images.layers_of(images.LOCKED[locked])


@pytest.fixture(scope="session")
def everything(locked: str, tmp_path_factory: pytest.TempPathFactory) -> Opened:
    """The example that has every service, on that release."""
    file = tmp_path_factory.mktemp("everything") / EXAMPLE.name
    file.write_text(re.sub(r"(?m)^release: .*", f"release: {locked}", EXAMPLE.read_text()))
    return open_cluster(file)


@pytest.fixture
def sandbox(locked: str, layers: tuple[Path, Path]) -> Iterator[Sandbox]:
    with started(images.LOCKED[locked].release, layers) as running:
        yield running
