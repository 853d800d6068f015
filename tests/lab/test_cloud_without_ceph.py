"""The cloud example with images in GlusterFS, instance disks on the computes, and no Cinder."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from lab.cloud import BOOT_ID, create_instance, host_of, in_guest
from lab.conftest import on
from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied
from lab.labs import WITHOUT_CEPH

CHANGES = {"cluster: cloud": "cluster: nocephtest", **WITHOUT_CEPH}


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with up_and_applied(tmp_path_factory.mktemp("noceph"), EXAMPLE.with_name("cloud.yaml"), CHANGES) as made:
        yield made


def test_an_instance_keeps_running_with_its_disk_while_its_compute_is_drained(plane: ControlPlane) -> None:
    address = create_instance(plane, with_volume=False)
    source, boot = host_of(plane), in_guest(plane, address, f"{BOOT_ID} | tee boot && sync")

    for command in ("drain", "resume"):
        done = plane.run("node", command, source, plane.file)
        assert done.code == 0, done.out + done.err

    assert host_of(plane) != source
    assert on(plane.lab, host_of(plane), "sh", "-c", "ls /var/lib/nova/instances/*/disk")
    assert in_guest(plane, address, f"{BOOT_ID} boot").split() == [boot, boot]
    plane.assert_no_plan()
