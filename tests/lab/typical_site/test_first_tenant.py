"""One apply adds flavors, an image, an aggregate and an external network, and a new member uses them all."""

from __future__ import annotations

import hashlib
import json
import subprocess
from contextlib import ExitStack

import pytest

from fournines.layers.nova_compute import spare_capacity
from lab.cloud import host_of, openstack
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.typical_site.tutorial import FIRST_TENANT

# The settings stay, because apply deletes nothing that they create.
pytestmark = [pytest.mark.on_lab("cloud", area="cloud-site"), pytest.mark.destroys_lab]

PASSWORD = "made-up-password"
OFFERINGS = """
    flavors: {tiny: {vcpus: 1, ram_mib: 128, disk_gib: 1, group: second}}
    images: {Small guest: {path: guest.qcow2, checksum: "sha256:DIGEST", properties: {min_disk: 1}}}
"""
CAMPUS = """
    external_networks:
      campus: {vlan: 200, cidr: 172.24.9.0/24, gateway: 172.24.9.1, floating_range: 172.24.9.100-172.24.9.200}
"""
# A host on that VLAN, which is plugged into a gateway's bridge.
PLUG_IN = """ovs-vsctl --may-exist add-port br-ex campus tag=200 -- set Interface campus type=internal
ip link set campus up
ip address replace 172.24.9.2/24 dev campus"""
BANNER = """import contextlib, socket, sys
with contextlib.suppress(OSError):
    print(socket.create_connection((sys.argv[1], 22), 10).recv(8).decode())"""


@pytest.mark.tool("qemu-img", "qemu-utils")
def test_a_member_boots_what_the_file_offers_on_a_second_external_network(plane: ControlPlane,
                                                                          tool: str) -> None:
    def as_member(command: str, *words: str) -> str:
        return openstack(plane, "--os-username", "alice", "--os-password", PASSWORD, "--os-project-name",
                         "research", *command.split(), *words).strip()

    if "campus" not in plane.file.read_text():
        declare(plane, tool)
    applied = plane.run("apply", "--yes", timeout_s=3000)
    assert applied.code == 0, applied.out + applied.err

    with ExitStack() as undo:
        undo.callback(openstack, plane, "project", "delete", "research")
        undo.callback(openstack, plane, "user", "delete", "alice")
        for command in FIRST_TENANT:
            openstack(plane, *command.replace("$password", PASSWORD).split())
        assert json.loads(as_member("flavor show -fjson SCS-2V-4-10"))["properties"]["scs:name-v1"] == (
            "SCS-2V:4:10")
        assert as_member("image show -fvalue -cdisk_format", "Small guest") == "raw"
        for command, opposite in (
            ("network create first", "network delete first"),
            ("subnet create --network first --subnet-range 10.21.0.0/24 first", ""),
            ("router create --external-gateway campus first", "router delete first"),
            ("router add subnet first first", "router remove subnet first first"),
            ("port create --network first --disable-port-security first", "port delete first"),
        ):
            as_member(command)
            if opposite:
                undo.callback(as_member, opposite)
        server = as_member("server create --flavor tiny --port first -fvalue -cid first --image",
                           "Small guest")
        undo.callback(as_member, "server delete --wait first")
        address = as_member("floating ip create --port first campus -fvalue -cfloating_ip_address")
        undo.callback(as_member, "floating ip delete", address)
        undo.callback(on, plane.lab, "ctl1", "ovs-vsctl", "--if-exists", "del-port", "campus")
        on(plane.lab, "ctl1", "sh", "-ec", PLUG_IN)
        eventually(lambda: on(plane.lab, "ctl1", "python3", "-c", BANNER, address) == "SSH-2.0-",
                   "the instance answers on the second external network", 420.0)

        assert host_of(plane, server) == "cmp2"
        drain = plane.run("node", "drain", "cmp2", "--dry-run")
        assert f"{server} needs the group second" in " ".join((drain.out + drain.err).split())
        results = {result["invariant"]: result for result in json.loads(plane.run("verify", "--json").out)}
        assert results[spare_capacity.NAME]["holds"] is False
    plane.assert_no_plan()


def declare(plane: ControlPlane, qemu_img: str) -> None:
    raw, image = plane.run("lab", "guest-image").out.strip(), plane.file.with_name("guest.qcow2")
    subprocess.run([qemu_img, "convert", "-f", "raw", "-O", "qcow2", raw, image], check=True)
    if "standard_flavors" not in plane.file.read_text():
        plane.change("\n  api:\n", "\n  api:\n    standard_flavors: true\n")
    digest = hashlib.sha256(image.read_bytes()).hexdigest()
    plane.change("\n  api:\n", "\n  api:" + OFFERINGS.replace("DIGEST", digest))
    plane.change("\n  ovn:\n", "\n  ovn:" + CAMPUS)
    plane.change("name: cmp2,", "name: cmp2, groups: [second],")
    plane.change("\nnodes:\n", "\ngroups: {second: {aggregate: true}}\nnodes:\n")
