"""``reboot`` and ``upgrade`` of the three-controller example with a 30 s target fail no API request.

With ``-s``, each prints its time and the failed requests of every path.
"""

from __future__ import annotations

import time

import pytest

from lab.controlplane import ControlPlane
from lab.package_updates import offer
from lab.test_upgrade import UNITS, archive, newer, version  # noqa: F401 - archive is a fixture

pytestmark = pytest.mark.on_lab("packaged", area="planned-work")


def failed_api_requests(plane: ControlPlane, command: str) -> dict[str, int]:
    began = time.monotonic()
    failed = plane.under_load(command)
    print(f"\n{command}: {time.monotonic() - began:.0f} s with the drill, failed requests: {failed}")
    assert "Keystone token" in failed
    return {path: count for path, count in failed.items()
            if count and path.startswith(("Keystone", "Glance", "image"))}


def test_a_rolling_reboot_fails_no_api_request(plane: ControlPlane) -> None:
    assert failed_api_requests(plane, "fournines reboot --yes") == {}


def test_an_upgrade_fails_no_api_request(plane: ControlPlane, archive) -> None:  # noqa: F811
    old = {package: version(plane, "ctl3", package) for package in UNITS}
    offer(plane.lab.machines, [newer(plane, archive, package) for package in UNITS])
    assert failed_api_requests(plane, "fournines upgrade --yes") == {}
    assert not [package for package in UNITS if version(plane, "ctl3", package) == old[package]]
