"""Swift through the openstack client."""

from __future__ import annotations

import os

from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.optional_services.client import CONTROLLERS, NAME, client, eventually, openstack, shown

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


def every_node_has(plane: ControlPlane, objects: int) -> None:
    def count(node: str) -> int:
        return len(on(plane.lab, node, "find", "/srv/node", "-name", "*.data", "-size", f"{SIZE}c").split())

    eventually(lambda: {count(node) for node in CONTROLLERS} == {objects}, "a replica is missing")
