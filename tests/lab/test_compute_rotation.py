"""After ``rotate node``, what a compute held opens nothing, and its instance has kept running."""

from __future__ import annotations

import json

import pytest

from fournines.layers.common import backends
from fournines.layers.nova_compute import migration
from lab.ceph import ceph
from lab.cloud import create_instance, openstack, writing_instance
from lab.compute_rights import CHASSIS, CONTROLLER, OTHER_COMPUTE, QEMU, attempt, client, identities
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.instance_checks import assert_migrates_live_and_has_a_console

pytestmark = pytest.mark.on_lab("cloud", area="compute-rotation")

COPIES = "/root/former"
NOVA, AGENT = "/etc/nova/nova-compute.conf", "/etc/neutron/neutron_ovn_metadata_agent.ini"


def copy_credentials(plane: ControlPlane) -> None:
    files = (NOVA, AGENT, CHASSIS, migration.USER_KEY, "/etc/pki/qemu", "/etc/ceph")
    copy = f'rm -rf {COPIES}; mkdir {COPIES}; cp -rLp --parents "$@" {COPIES}'
    on(plane.lab, "cmp1", "sh", "-ec", copy, "sh", *files)


def opened_by_copies(plane: ControlPlane) -> dict[str, bool]:
    """Whether each service accepts the copied credentials."""
    def read(path: str) -> str:
        return on(plane.lab, "cmp1", "cat", COPIES + path)

    def in_ceph(user: str, pool: str) -> bool:
        return attempt(plane, "rbd", "--id", user, f"--keyring={COPIES}/etc/ceph/ceph.client.{user}.keyring",
                       "ls", pool).returncode == 0

    server = json.loads(openstack(plane, "server", "show", "test", "-fjson"))
    ssh = ("ssh", "-F/dev/null", f"-i{COPIES}{migration.USER_KEY}", "-oBatchMode=yes", f"-p{migration.PORT}",
           "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", f"nova@{OTHER_COMPUTE}",
           "mkdir", "-p", "/var/lib/nova/instances/_base")
    relay = [backends.OVN_RELAY_PORT]
    return {
        "the broker": client(plane, "cmp1", "broker_answers", read(NOVA), ["compute.none"]) != [403],
        "Keystone": client(plane, "cmp1", "keystone_answers", read(NOVA)) != 401,
        "metadata": client(plane, "cmp1", "metadata_answers", read(AGENT), server["id"],
                           server["project_id"]) != 403,
        "OVN": client(plane, "cmp1", "admitting", read(CHASSIS), CONTROLLER, relay) == relay,
        "QEMU": attempt(plane, "openssl", "verify", "-CAfile", "/etc/pki/qemu/ca-cert.pem",
                        f"{COPIES}/etc/pki/qemu/client-cert.pem").returncode == 0,
        "the other compute": attempt(plane, *ssh).returncode == 0,
        "disks": in_ceph("nova", backends.DISKS_POOL),
        "volumes": in_ceph("cinder", backends.VOLUMES_POOL)}


def test_the_former_credentials_of_a_compute_open_nothing(plane: ControlPlane) -> None:
    create_instance(plane)
    assert identities(plane).keys() == {CHASSIS, *QEMU}
    copy_credentials(plane)
    before = opened_by_copies(plane)
    assert all(before.values()), before

    with writing_instance(plane):
        done = plane.succeed("rotate", "node", "cmp1", "--yes", "--json")
        for monitor in ("ctl1", "ctl2", "ctl3"):   # QEMU must now log in again
            on(plane.lab, monitor, "systemctl", "restart", "ceph-mon.target")
            plane.wait_healthy()

    assert opened_by_copies(plane) == dict.fromkeys(before, False)
    assert done.events[-1]["result"]["not_rotated"] == []
    assert not [user for user in ceph(plane, "auth ls")["auth_dump"] if "interim" in user["entity"]]
    assert_migrates_live_and_has_a_console(plane)
    plane.assert_no_plan()
