"""Swift and its S3 API, also while the VIP holder is off."""

from __future__ import annotations

import os

import pytest

from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.optional_services import web
from lab.optional_services.client import (
    CONTROLLERS,
    NAME,
    client,
    eventually,
    openstack,
    shown,
    tempest_passes,
)

pytestmark = [pytest.mark.on_lab("swift"), pytest.mark.destroys_lab]

SIZE = 1_000_003   # no other object has it


def use(plane: ControlPlane, name: str) -> None:
    """Upload an object, and download it and all earlier ones."""
    folder = plane.file.parent / "objects"
    folder.mkdir(exist_ok=True)
    (folder / name).write_bytes(os.urandom(SIZE))
    openstack(plane, "container create test")
    openstack(plane, f"object create --name {name} test {folder / name}")
    for original in folder.iterdir():
        copy = plane.file.parent / "copy"
        openstack(plane, f"object save --file {copy} test {original.name}")
        assert copy.read_bytes() == original.read_bytes()


def read_with_s3(plane: ControlPlane, name: str) -> None:
    """With s3cmd, and the EC2 credentials of the object's owner."""
    keys, folder = shown(plane, "ec2 credentials create"), plane.file.parent
    (folder / "s3cfg").write_text(
        f"[default]\naccess_key = {keys['access']}\nsecret_key = {keys['secret']}\nhost_base = {NAME}:8080\n"
        f"host_bucket = {NAME}:8080\nbucket_location = RegionOne\n")
    client(plane, "sh", "-c", 's3cmd --config=s3cfg --ca-certs="$OS_CACERT" get --force "$0" copy',
           f"s3://test/{name}")
    assert (folder / "copy").read_bytes() == (folder / "objects" / name).read_bytes()


def wait_for_replicas(plane: ControlPlane) -> None:
    objects = len(list((plane.file.parent / "objects").iterdir()))

    def count(node: str) -> int:
        return len(on(plane.lab, node, "find", "/srv/node", "-name", "*.data", "-size", f"{SIZE}c").split())

    eventually(lambda: {count(node) for node in CONTROLLERS} == {objects}, "a replica is missing")


def test_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()


def test_an_object_is_stored_once_in_each_rack(plane: ControlPlane) -> None:
    use(plane, "healthy")
    wait_for_replicas(plane)


def test_an_s3_client_reads_the_same_object(plane: ControlPlane) -> None:
    use(plane, "for-s3")
    read_with_s3(plane, "for-s3")


def test_tempest_passes(plane: ControlPlane) -> None:
    tempest_passes(plane, "object_storage")


def test_a_controller_returns_and_gets_the_object_that_it_missed(plane: ControlPlane) -> None:
    machine = plane.lab.machine(web.vip_holder(plane))
    machine.power_off()
    eventually(lambda: shown(plane, "object store account show"), "the APIs did not recover")
    use(plane, "degraded")

    machine.power_on()
    machine.wait_up()

    plane.wait_healthy()
    wait_for_replicas(plane)
