"""The file that init writes from examples/smallest.yaml, which names no default and no lab setting."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from fournines.layers.api.services import scratch
from fournines.layers.backup import copies
from lab.cloud import create_instance, in_guest, openstack
from lab.conftest import on
from lab.controlplane import DEPLOY_TIMEOUT_S, ControlPlane, removed_afterwards

MARK = "written-to-the-volume"


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    made = ControlPlane(tmp_path_factory.mktemp("smallest") / "cluster.yaml")
    assert made.run("init", made.file, "--example", "smallest").code == 0
    made.change("cluster: small", "cluster: smalltest")
    with removed_afterwards(made):
        up = made.run("lab", "up", made.file, timeout_s=DEPLOY_TIMEOUT_S)
        assert up.code == 0, up.out + up.err
        assert "emulation for KVM" in up.err
        yield made


def test_the_cloud_has_the_defaults(plane: ControlPlane) -> None:
    urls = openstack(plane, "endpoint", "list", "-fvalue", "-cURL").split()
    assert {url.partition(":")[0] for url in urls} == {"https"}
    for machine in plane.lab.machines:
        assert "fournines" in on(plane.lab, machine.name, "nft", "list", "tables").split()
    for service in ("glance", "cinder"):
        on(plane.lab, "ctl1", "mountpoint", f"{scratch.HOME}/{service}")
    for holder in ("cmp1", "cmp2"):
        assert ".tar.age" in on(plane.lab, holder, "ls", copies.DIRECTORY)
    plane.assert_no_plan()


def test_an_instance_boots_and_writes_to_its_volume(plane: ControlPlane) -> None:
    address = create_instance(plane)
    in_guest(plane, address, f"test -b /dev/vdb && echo {MARK} | sudo dd of=/dev/vdb conv=fsync")
    assert in_guest(plane, address, "sudo head -n 1 /dev/vdb") == MARK
    plane.wait_healthy()


def test_an_idle_nova_compute_stops_without_its_timeout(plane: ControlPlane) -> None:
    on(plane.lab, "cmp1", "systemctl", "restart", "nova-compute")
    log = on(plane.lab, "cmp1", "journalctl", "--identifier=nova-compute", "--output=cat")
    assert "manager graceful shutdown finished" in log
    assert "did not complete within" not in log
