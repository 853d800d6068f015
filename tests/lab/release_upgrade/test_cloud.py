"""A cloud that a released version built moves to 2026.1 under load. With ``-s``, it prints what failed.

On a kept lab, the test continues with the first part that has not finished.
"""

from __future__ import annotations

import os
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.cloud import BOOT_ID, create_instance, in_guest
from lab.cloud_work.tenant import COSTLY_PATHS
from lab.controlplane import ControlPlane, removed_afterwards
from lab.optional_services.client import tempest_passes
from lab.test_takeover import released, unpack_release
from opt_outs import keep_as_it_is

COMMIT, MARK = "c6e3e032", "written-before-the-upgrade"


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    kept = os.environ.get("KEEP_LAB")
    folder = Path(kept or tmp_path_factory.mktemp("cloud")).resolve()
    made, built = ControlPlane(folder / "cluster.yaml"), folder / "built"
    if not built.exists():
        example = (unpack_release(folder, COMMIT) / "cloud.yaml").read_text()
        made.file.write_text(example.replace("cluster: cloud", "cluster: upgraded"))
    with removed_afterwards(made, keep=bool(kept)):
        if not built.exists():
            released(folder, "lab", "up", made.file, timeout_s=3600)
            keep_as_it_is(made.file)
            built.touch()
        yield made


def assert_upgraded(plane: ControlPlane) -> None:
    assert set(map(tuple, plane.run("status", "--json").data["releases"].values())) == {("2026.1",)}


def test_the_instance_and_the_clients_live_through_the_upgrade(plane: ControlPlane) -> None:
    if "release: 2026.1" in plane.file.read_text():
        pytest.skip("the kept lab has been upgraded")
    address = create_instance(plane)
    boot = in_guest(plane, address, f"rm -f /tmp/end && test -b /dev/vdb && echo {MARK} | "
                                    f"sudo dd of=/dev/vdb conv=fsync && {BOOT_ID}")
    session = plane.start("lab", "run", "--cluster", plane.file, "--", "ssh", "-F/dev/null", "-ikey",
                          "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", f"guest@{address}",
                          "until [ -e /tmp/end ]; do echo; sleep 2; done; echo still connected")
    try:
        applied = plane.run("apply", plane.file, "--yes", timeout_s=3600)
        assert applied.code == 0, applied.out + applied.err
        began = time.monotonic()
        # A drill first verifies the cloud against the file, so the edit is part of its command.
        # With all client paths, two cores have no idle time for the upgrade.
        failed = plane.under_load("sed -i 's/^release: 2025.1/release: 2026.1/' cluster.yaml",
                                  "fournines upgrade --yes", timeout_s=7200, skip=COSTLY_PATHS)
        print(f"\nupgrade: {time.monotonic() - began:.0f} s with the drill, failed requests: {failed}")

        after = in_guest(plane, address, f"touch /tmp/end; {BOOT_ID}; sudo head -n1 /dev/vdb")
        assert after.split() == [boot, MARK]
        assert session.communicate(timeout=120)[0].strip() == "still connected"
    finally:
        with session:   # closes its pipes and waits
            session.kill()
    assert_upgraded(plane)
    plane.assert_no_plan()


def test_tempest_passes_afterwards(plane: ControlPlane) -> None:
    """New images, volumes and servers work. All smoke tests would add up to 40 minutes on two cores."""
    assert_upgraded(plane)
    tempest_passes(plane, "api.image|test_volumes_get|test_server_basic_ops")
