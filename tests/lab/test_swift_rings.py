"""Changes to Swift's rings and storage nodes. One lab serves all tests, in order."""

from __future__ import annotations

import json
import os
import time
from collections.abc import Iterator

import pytest

from lab.cloud import openstack
from lab.conftest import on
from lab.controlplane import ControlPlane, up_and_applied

FILE = """
cluster: swifttest
release: 2025.1
recovery: {recover_within: 30s}
networks:
  management: {cidr: 192.168.42.0/24}
vips: {internal: 192.168.42.101}
tls: {}
nodes:
  - {name: ctl1, roles: [controller, storage], management: 192.168.42.11, rack: r1}
  - {name: ctl2, roles: [controller, storage], management: 192.168.42.12, rack: r2}
  - {name: ctl3, roles: [controller, storage], management: 192.168.42.13, rack: r3}
  - {name: sto1, roles: [storage], management: 192.168.42.21, rack: r3}
layers:
  host: {}
  firewall: {backend_clients: [192.168.42.254]}
  backup: false
  database: {}
  cache: {}
  loadbalancer: {}
  swift: {plain_directory: true, part_power: 6, min_part_hours: 0, weights: {sto1: 0}}
  api: {services: [keystone, swift], workers: 1, quotas: false}
"""
NODES = ("ctl1", "ctl2", "ctl3", "sto1")


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    folder = tmp_path_factory.mktemp("swift")
    (folder / "template.yaml").write_text(FILE)
    with up_and_applied(folder, folder / "template.yaml", {}) as made:
        yield made


def upload(plane: ControlPlane, name: str) -> None:
    (plane.file.parent / name).write_bytes(os.urandom(1 << 20))
    openstack(plane, "container", "create", "test")
    openstack(plane, "object", "create", "--name", name, "test", str(plane.file.parent / name))


def is_intact(plane: ControlPlane, name: str) -> bool:
    copy = plane.file.parent / "copy"
    openstack(plane, "object", "save", "--file", str(copy), "test", name)
    return copy.read_bytes() == (plane.file.parent / name).read_bytes()


def wait_for_objects(plane: ControlPlane, *desired: int) -> None:
    """Wait until each node has that many objects."""
    deadline = time.monotonic() + 600
    while (found := tuple(len(on(plane.lab, node, "sh", "-c", "find /srv/node -name '*.data' || true")
                              .split()) for node in NODES)) != desired:
        assert time.monotonic() < deadline, found
        time.sleep(5)


def test_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()


def test_an_object_is_stored_once_in_each_rack(plane: ControlPlane) -> None:
    upload(plane, "first")
    wait_for_objects(plane, 1, 1, 1, 0)
    assert is_intact(plane, "first")


def test_a_drained_node_hands_its_objects_to_the_other_in_its_rack(plane: ControlPlane) -> None:
    plane.change("{sto1: 0}", "{ctl3: 0}")
    said = plane.run("apply", "--yes")
    assert said.code == 0, said.out + said.err
    wait_for_objects(plane, 1, 1, 0, 1)
    assert is_intact(plane, "first")


def test_a_controller_that_lost_the_rings_copies_them(plane: ControlPlane) -> None:
    before = on(plane.lab, "ctl1", "sha256sum", "/etc/swift/object.ring.gz")
    on(plane.lab, "ctl1", "sh", "-c", "rm /etc/swift/*.ring.gz /var/lib/fournines/swift/rings.zip")
    said = plane.run("apply")
    assert said.code == 0, said.out + said.err
    assert on(plane.lab, "ctl1", "sha256sum", "/etc/swift/object.ring.gz") == before


def test_no_acknowledged_object_is_lost_with_a_storage_node(plane: ControlPlane) -> None:
    said = plane.run("drill", "run", "power-off-swift-node", plane.file, "--on", "sto1", "--json")
    assert said.out, said.err
    assert [each["truth"] for each in json.loads(said.out)["verdicts"]
            if "acknowledged object" in each["question"]] == ["true"]
