"""The cloud example with several volume back ends, encryption, backups and local disks, also while the VIP
holder is off. One lab serves all tests, in this order."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from lab.cloud import BOOT_ID, create_instance, host_of, in_guest
from lab.conftest import on
from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied
from lab.optional_services import web
from lab.optional_services.client import eventually, openstack, shown, wait_for

MARK = "written-by-the-guest"
CHANGES = {
    "cluster: cloud": "cluster: volumetest",
    "neutron, cinder]": """neutron, cinder, barbican]
    availability_zones: rack
    volume_backends:
      fast: {pool: fast, zone: r1}
      vendor: {driver: cinder.volume.drivers.rbd.RBDDriver}""",
    "    hypervisor: qemu ": "    disks: local\n    hypervisor: qemu ",
    "\nlayers:": "\nconfig:\n  cinder:\n    vendor: {rbd_pool: fast, rbd_user: cinder}\nlayers:",
}


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with up_and_applied(tmp_path_factory.mktemp("volumes"), EXAMPLE.with_name("cloud.yaml"), CHANGES,
                        reapply=False) as made:
        yield made


@pytest.fixture(scope="module")
def address(plane: ControlPlane) -> str:
    return create_instance(plane)


def create_volume(plane: ControlPlane, name: str, kind: str) -> dict[str, str]:
    openstack(plane, f"volume create --size 1 --type {kind} {name}")
    wait_for(plane, f"volume show {name}")
    return shown(plane, f"volume show {name}")


def attach(plane: ControlPlane, volume: str) -> str:
    device = shown(plane, f"server add volume test {volume}")["Device"]
    wait_for(plane, f"volume show {volume}", "in-use")
    return device


def test_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()


def test_each_back_end_has_its_type_and_a_pool_moves_to_its_class(plane: ControlPlane) -> None:
    fast, vendor = (create_volume(plane, name, name) for name in ("fast", "vendor"))
    assert fast["availability_zone"] == "r1"
    assert vendor["os-vol-host-attr:host"] == "volumetest-vendor@vendor#vendor"
    assert f"volume-{fast['id']}" in on(plane.lab, "ctl1", "rbd", "ls", "fast")
    kind = on(plane.lab, "ctl1", "ceph", "osd", "crush", "get-device-class", "0")
    plane.change("  ceph:\n", f"  ceph:\n    device_classes: {{fast: {kind}}}\n")
    applied = plane.run("apply", plane.file, "--yes")
    assert applied.code == 0, applied.out + applied.err
    assert on(plane.lab, "ctl1", "ceph", "osd", "pool", "get", "fast", "crush_rule").endswith(f"rack_{kind}")


def test_a_drain_moves_a_local_disk_and_an_encrypted_volume(plane: ControlPlane, address: str) -> None:
    volume = create_volume(plane, "secret", "encrypted")
    device, source = attach(plane, "secret"), host_of(plane)
    boot = in_guest(plane, address, f"echo {MARK} | tee ~/mark | sudo dd of={device} conv=fsync && {BOOT_ID}")
    stored = on(plane.lab, "ctl1", "sh", "-c", f"rbd export volumes/volume-{volume['id']} - 2>/dev/null | "
                                               f"head -c 30M | grep -ao -e LUKS -e {MARK}")
    assert set(stored.split()) == {"LUKS"}
    for command in ("drain", "resume"):
        done = plane.run("node", command, source, plane.file)
        assert done.code == 0, done.out + done.err
    assert host_of(plane) != source
    read = f"{BOOT_ID} ~/mark; sudo head -n1 {device}"
    assert in_guest(plane, address, read).split() == [boot, MARK, MARK]


def test_an_attached_volume_is_backed_up(plane: ControlPlane, address: str) -> None:
    in_guest(plane, address, f"echo {MARK} | sudo dd of=/dev/vdb conv=fsync")
    openstack(plane, "volume backup create --force --name saved test")
    wait_for(plane, "volume backup show saved")


class TestWithAControllerOff:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def node(cls, plane: ControlPlane) -> Iterator[str]:
        machine = plane.lab.machine(web.vip_holder(plane))
        machine.power_off()
        eventually(lambda: {(each["Host"], each["State"]) for each in shown(plane, "volume service list")}
                   >= {(machine.name, "down")}, "Cinder did not notice", 5.0)
        yield machine.name
        machine.power_on()
        machine.wait_up()

    def test_an_encrypted_volume_attaches(self, plane: ControlPlane, address: str) -> None:
        openstack(plane, "server remove volume test secret")
        wait_for(plane, "volume show secret")
        assert in_guest(plane, address, f"sudo head -n1 {attach(plane, 'secret')}") == MARK

    def test_a_backup_restores(self, plane: ControlPlane) -> None:
        volume = create_volume(plane, "restored", "ceph")
        openstack(plane, "volume backup restore --force saved restored")
        wait_for(plane, f"volume show {volume['id']}")
        node = web.vip_holder(plane)
        assert on(plane.lab, node, "sh", "-c",
                  f"rbd export volumes/volume-{volume['id']} - 2>/dev/null | head -n1") == MARK

    def test_the_back_end_that_one_controller_runs_creates_a_volume(self, plane: ControlPlane) -> None:
        assert create_volume(plane, "degraded", "vendor")["status"] == "available"


def test_the_controller_returns(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()
