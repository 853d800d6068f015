"""``reboot`` and ``upgrade`` of three controllers, with Debian's own packages and maintainer scripts.

HAProxy goes from the older version in the archive to the newer one. Where the archive has a single version,
the newer one is a rebuild with a higher number.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from lab.conftest import on
from lab.controlplane import ControlPlane, kill_once
from lab.package_updates import Archive, installed_version, offer, rebuilt

pytestmark = pytest.mark.on_lab("packaged")

NODES = ("ctl1", "ctl2", "ctl3")
UNITS = {"haproxy": "haproxy", "keystone": "keystone", "mariadb-server": "mariadb",
         "rabbitmq-server": "rabbitmq-server"}
# Its preinst fails, so dpkg keeps the installed version.
BROKEN = {"preinst": "#!/bin/sh\necho this package is broken >&2\nexit 1\n"}


@pytest.fixture(scope="module")
def archive(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Archive:
    return Archive(tmp_path_factory.mktemp("archive"), "trixie")


def version(plane: ControlPlane, node: str, package: str) -> str:
    return installed_version(plane.lab.machine(node), package)


def invocation(plane: ControlPlane, node: str, unit: str) -> str:
    return on(plane.lab, node, "systemctl", "show", "--value", "--property=InvocationID", unit)


def newer(plane: ControlPlane, archive: Archive, package: str) -> Path:
    installed, newest = version(plane, "ctl3", package), archive.versions(package)[0]
    deb = archive.download(package, newest)
    return deb if installed in archive.versions(package)[1:] else rebuilt(deb, f"{installed}+b1")


def failed_api_requests(plane: ControlPlane, command: str) -> dict[str, int]:
    """With ``-s``, this prints the failed requests of every path."""
    failed = plane.under_load(command)
    print(f"\n{command}: failed requests: {failed}")
    assert "Keystone token" in failed
    return {path: count for path, count in failed.items()
            if count and path.startswith(("Keystone", "Glance", "image"))}


def test_a_rolling_reboot_fails_no_api_request(plane):
    assert failed_api_requests(plane, "fournines reboot --yes") == {}


def test_an_upgrade_under_load_restarts_what_uses_the_packages(plane, archive):
    offer(plane.lab.machines, [newer(plane, archive, package) for package in UNITS])
    old = {package: version(plane, "ctl1", package) for package in UNITS}
    started = {(node, unit): invocation(plane, node, unit) for node in NODES
               for unit in (*UNITS.values(), "memcached")}
    shown = plane.run("upgrade", "--dry-run")
    assert shown.code == 2, shown.out + shown.err
    assert all(f"{package} {before} -> " in shown.out for package, before in old.items())

    assert failed_api_requests(plane, "fournines upgrade --yes") == {}

    assert not [node for node in NODES for package in UNITS if version(plane, node, package) == old[package]]
    kept = {unit for (node, unit), run in started.items() if invocation(plane, node, unit) == run}
    assert kept == {"memcached"}
    assert "nothing to do" in plane.run("upgrade").out
    plane.assert_no_plan()


def test_a_broken_package_stops_at_the_first_node_and_a_fixed_one_continues(plane, archive):
    installed = version(plane, "ctl1", "keystone")
    deb = archive.download("keystone", archive.versions("keystone")[0])
    offer(plane.lab.machines, [rebuilt(deb, f"{installed}+broken", BROKEN)])
    started = [invocation(plane, node, "keystone") for node in NODES[1:]]

    stopped = plane.run("upgrade", "--yes")

    assert stopped.code == 1
    assert "this package is broken" in stopped.out + stopped.err
    assert [invocation(plane, node, "keystone") for node in NODES[1:]] == started
    assert plane.run("lab", "run", "--", "openstack", "token", "issue").code == 0

    offer(plane.lab.machines, [rebuilt(deb, f"{installed}+fixed")])
    kill_once(plane.start("upgrade", "--yes", "--json"),
              lambda event: event.get("title") == "restart the services of ctl2")
    finished = plane.run("upgrade", "--yes")

    assert finished.code == 0, finished.out + finished.err
    assert [version(plane, node, "keystone") for node in NODES] == [f"{installed}+fixed"] * 3
    plane.wait_healthy()
    plane.assert_no_plan()
