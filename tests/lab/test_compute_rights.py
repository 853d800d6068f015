"""The controllers' back ends refuse a compute's keys and accounts, and its instances still migrate."""

from __future__ import annotations

import json
import re
from pathlib import Path
from urllib.parse import unquote

import pytest

from fournines.api.context import open_cluster
from fournines.cluster.tls import pem
from fournines.engine.compile import exchange
from fournines.lab.process import Finished, run
from fournines.layers import LAYERS, backends, tls
from lab.cloud import BOOT_ID, create_instance, host_of, in_guest, openstack
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="compute-rights")

CLIENTS = Path(__file__).with_name("compute_rights_on_node.py").read_text()
CONTROLLER, OTHER_COMPUTE, VIP = "192.168.52.12", "192.168.52.22", "192.168.52.101"
CHASSIS, RELAY = "/etc/ovn/tls/chassis.pem", backends.OVN_RELAY_PORT
QEMU = ("/etc/pki/qemu/client-key.pem", "/etc/pki/qemu/server-key.pem")
# memcached, Galera, etcd and its peers, OVN's two databases and their Raft.
BACK_ENDS = [11212, 4567, 2379, 2382, 16641, 16642, 16643, 16644]
PLACES = ("/etc", "/var/lib/fournines", "/usr/lib/fournines")


def attempt(plane: ControlPlane, *argv: str, node: str = "cmp1", stdin: str = "") -> Finished:
    return run(plane.lab.machine(node).enter_argv(argv), stdin=stdin, accept=None, timeout_s=180)


def client(plane: ControlPlane, node: str, function: str, *arguments: object) -> object:
    """From 2026.1 on, only OpenStack's own Python has kombu."""
    search_path = f"PATH=/opt/fournines/openstack/{open_cluster(plane.file).cluster.release}/bin:/usr/bin"
    done = attempt(plane, "env", search_path, "python3", "-c", CLIENTS, function, node=node,
                   stdin=json.dumps(arguments))
    assert done.returncode == 0, done.said
    return json.loads(done.output)


def identities(plane: ControlPlane) -> dict[str, str]:
    """Each of cmp1's keys that the cluster has issued a certificate for, with that certificate."""
    issued = {pem.key(text): text for name, text in plane.secrets().items() if name.startswith("tls.")}
    paths = on(plane.lab, "cmp1", "grep", "-rlx", "--", "-----BEGIN PRIVATE KEY-----", *PLACES).split()
    return {path: issued[key] for path in paths
            if (key := pem.key(on(plane.lab, "cmp1", "cat", path))) in issued}


def test_the_back_ends_refuse_every_certificate_of_a_compute(plane: ControlPlane) -> None:
    """They are tried from a controller, so that the firewall has no part in it."""
    def admitting(identity: str) -> object:
        return client(plane, "ctl1", "admitting", identity, CONTROLLER, [*BACK_ENDS, RELAY])

    assert admitting(plane.secrets()["tls.node.ctl1"]) == [*BACK_ENDS, RELAY]
    assert {path: admitting(identity) for path, identity in identities(plane).items()} == {
        CHASSIS: [RELAY], **{path: [] for path in QEMU}}


def test_a_compute_has_no_password_of_the_database_or_of_a_service_s_broker_account(plane) -> None:
    opened, secrets = open_cluster(plane.file), plane.secrets()
    asked = exchange(opened.cluster, opened.timers, LAYERS)
    names = {secrets[each.secret]: each.secret for each in (*asked.sql_accounts, *asked.broker_accounts)}
    found = attempt(plane, "grep", "-rohFf-", *PLACES, stdin="\n".join(names)).output.split()
    assert {names[each] for each in found} - {"compute.ceilometer.broker"} == {"compute.nova.broker"}


def test_its_broker_account_reads_no_other_service_s_queue(plane: ControlPlane) -> None:
    queues = ["cinder-volume", "cinder-scheduler", "cinder-backup", "conductor", "scheduler", "compute.none"]
    assert client(plane, "cmp1", "broker_answers", queues) == [403] * 5 + [404]


def test_it_changes_only_its_own_chassis(plane: ControlPlane) -> None:
    def sbctl(*words: str) -> Finished:
        return attempt(plane, "ovn-sbctl", f"--db=ssl:{CONTROLLER}:{RELAY}", "--no-leader-only",
                       "-p", CHASSIS, "-c", CHASSIS, "-C", tls.OVN.ca, "--timeout=60", *words)

    assert sbctl("set", "Chassis", "cmp1", "external_ids:test=1").returncode == 0
    assert sbctl("remove", "Chassis", "cmp1", "external_ids", "test").returncode == 0
    for table, row in (("Chassis", "cmp2"), ("Chassis_Private", "cmp2"), ("SB_Global", ".")):
        assert "permission error" in sbctl("set", table, row, "external_ids:test=1").said


def test_its_ceph_keys_do_not_open_the_backups_of_volumes(plane: ControlPlane) -> None:
    for user, own in (("nova", backends.DISKS_POOL), ("cinder", backends.VOLUMES_POOL)):
        assert attempt(plane, "rbd", "--id", user, "ls", own).returncode == 0
        assert "not permitted" in attempt(plane, "rbd", "--id", user, "ls", "backups").said


def test_it_gets_no_shell_and_no_other_file_on_another_compute(plane: ControlPlane) -> None:
    def as_nova(*argv: str) -> Finished:
        return attempt(plane, "runuser", "-u", "nova", "--", *argv)

    assert "only for migrations" in as_nova("ssh", OTHER_COMPUTE, "id").said
    assert as_nova("ssh", OTHER_COMPUTE, "mkdir", "-p", "/var/lib/nova/instances/_base").returncode == 0
    assert as_nova("scp", f"{OTHER_COMPUTE}:/etc/nova/nova-compute.conf", "/dev/null").returncode != 0


def assert_the_console_opens(plane: ControlPlane) -> None:
    url = unquote(openstack(plane, "console", "url", "show", "test", "-fvalue", "-curl"))
    token = re.search(r"token=([\w-]+)", url)[1]
    assert client(plane, "ctl1", "console_greeting", VIP, backends.CONSOLE_PORT, token).startswith("QEMU")


def test_an_instance_migrates_live_and_has_a_console(plane: ControlPlane) -> None:
    address = create_instance(plane)
    boot, source = in_guest(plane, address, BOOT_ID), host_of(plane)
    assert_the_console_opens(plane)
    openstack(plane, "server", "migrate", "--live-migration", "--wait", "test")
    assert (host_of(plane) != source, in_guest(plane, address, BOOT_ID)) == (True, boot)
    assert_the_console_opens(plane)


def test_an_instance_is_resized_onto_another_compute(plane: ControlPlane) -> None:
    address, source = create_instance(plane), host_of(plane)
    service = ("compute", "service", "set", source, "nova-compute")
    openstack(plane, "flavor", "create", "--ram", "160", "--vcpus", "1", "--disk", "1", "larger")
    openstack(plane, *service, "--disable")
    try:
        openstack(plane, "server", "resize", "--flavor", "larger", "--wait", "test")
        assert host_of(plane) != source
        in_guest(plane, address, "true")
        openstack(plane, "server", "resize", "revert", "test")
        eventually(lambda: "ACTIVE" in openstack(plane, "server", "show", "test", "-fvalue", "-cstatus"),
                   "the resize is reverted", 300)
    finally:
        openstack(plane, *service, "--enable")
        openstack(plane, "flavor", "delete", "larger")
