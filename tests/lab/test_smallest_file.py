"""The file that init writes from examples/smallest.yaml, which names no default and no lab setting."""

from __future__ import annotations

import shutil
from collections.abc import Iterator

import pytest

from fournines.lab.paths import Paths
from fournines.layers.backup import copies, schedule
from fournines.layers.openstack import scratch
from lab.cloud import create_instance, in_guest, openstack
from lab.conftest import on
from lab.controlplane import DEPLOY_TIMEOUT_S, ControlPlane, removed_afterwards
from lab.optional_services.client import eventually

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
        assert on(plane.lab, "ctl1", "findmnt", "-noFSTYPE", f"{scratch.HOME}/{service}") == "ext4"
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


def test_cinder_converts_an_image_in_its_scratch_space(plane: ControlPlane) -> None:
    create_instance(plane)
    on(plane.lab, "ctl1", "qemu-img", "create", "-fqcow2", "/srv/empty.qcow2", "64M")
    image = Paths().lab(plane.lab.name).node("ctl1").srv / "empty.qcow2"
    openstack(plane, "image", "create", "--disk-format=qcow2", f"--file={image}", "qcow2")

    openstack(plane, "volume", "create", "--size=1", "--image=qcow2", "converted")

    status = ("volume", "show", "converted", "-fvalue", "-cstatus")
    eventually(lambda: openstack(plane, *status).strip() == "available", "the volume is not available")


def test_the_identity_and_the_computes_are_enough_for_a_restore(plane: ControlPlane) -> None:
    address = create_instance(plane)
    in_guest(plane, address, f"test -b /dev/vdb && echo {MARK} | sudo dd of=/dev/vdb conv=fsync")
    on(plane.lab, "ctl2", "systemctl", "start", schedule.UNIT)   # as its timer does at night
    ssh_config = plane.lab.ssh_config
    plane.reinstall_but_keep_osds("ctl1", "ctl2", "ctl3")
    shutil.rmtree(plane.file.parent / ".fournines")
    plane.file.unlink()

    fetched = plane.run("fetch-backup", "--from", "cmp1", "--from", "cmp2", "--ssh-config", ssh_config)
    assert fetched.code == 0, fetched.err
    restored = plane.run("restore", fetched.out.strip(), plane.file, "--yes", timeout_s=DEPLOY_TIMEOUT_S)

    assert restored.code == 0, restored.out + restored.err
    assert in_guest(plane, address, "sudo head -n 1 /dev/vdb") == MARK
    assert in_guest(plane, address, "echo again | sudo dd of=/dev/vdb conv=fsync && echo done") == "done"
    plane.wait_healthy()
    plane.assert_no_plan()
