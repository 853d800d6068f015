"""The cloud example moves from 2026.1 to 2026.2 under load. With ``-s``, it prints what failed."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from lab.cloud import BOOT_ID, create_instance, in_guest
from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with up_and_applied(tmp_path_factory.mktemp("cloud"), EXAMPLE.with_name("cloud.yaml"),
                        {"cluster: cloud": "cluster: hibiscus"}, reapply=False) as made:
        yield made


def test_the_instance_and_the_clients_live_through_the_upgrade(plane: ControlPlane) -> None:
    if "release: 2026.2" in plane.file.read_text():
        pytest.skip("the kept lab has been upgraded")
    address = create_instance(plane)
    boot = in_guest(plane, address, BOOT_ID)

    failed = plane.under_load("sed -i 's/^release: 2026.1/release: 2026.2/' cluster.yaml",
                              "fournines upgrade --yes", timeout_s=7200)

    print(f"\nfailed requests: {failed}")
    assert in_guest(plane, address, BOOT_ID) == boot
    assert set(map(tuple, plane.run("status", "--json").data["releases"].values())) == {("2026.2",)}
    plane.assert_no_plan()


def test_tempest_passes_afterwards(plane: ControlPlane) -> None:
    assert "release: 2026.2" in plane.file.read_text()
    said = plane.run("lab", "tempest", plane.file, timeout_s=5400)
    assert said.code == 0, said.out + said.err
