"""The controllers' back ends refuse a compute's keys and accounts, and its instances still migrate."""

from __future__ import annotations

import re

import pytest

from fournines.engine.compile import exchange
from fournines.lab.process import Finished
from fournines.layers import LAYERS
from fournines.layers.common import backends, tls
from fournines.operations.context import open_cluster
from lab.compute_rights import CHASSIS, CONTROLLER, OTHER_COMPUTE, PLACES, QEMU, attempt, client, identities
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.instance_checks import assert_migrates_live_and_has_a_console, assert_resizes_onto_another_compute

pytestmark = pytest.mark.on_lab("cloud", area="compute-rights")

RELAY = backends.OVN_RELAY_PORT
# memcached, Galera, etcd and its peers, OVN's two databases and their Raft.
BACK_ENDS = [11212, 4567, 2379, 2382, 16641, 16642, 16643, 16644]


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


def test_its_broker_account_reaches_no_other_service_s_queue(plane: ControlPlane) -> None:
    queues = ["cinder-volume", "cinder-scheduler", "cinder-backup", "conductor", "scheduler", "compute.none"]
    settings = attempt(plane, "cat", "/etc/nova/nova-compute.conf").output
    assert client(plane, "cmp1", "broker_answers", settings, queues) == [403] * 5 + [404]
    other_host = re.sub(r"(?m)^transport_url = .*", r"\g<0>services", settings)
    assert client(plane, "cmp1", "broker_answers", other_host, ["compute.none"]) == [530]
    listing = ("rabbitmqctl", "--quiet", "list_queues", "--vhost=services", "name", "consumers")
    assert "cinder-scheduler\t3" in on(plane.lab, "ctl1", *listing)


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


def test_an_instance_migrates_live_and_has_a_console(plane: ControlPlane) -> None:
    assert_migrates_live_and_has_a_console(plane)


def test_an_instance_is_resized_onto_another_compute(plane: ControlPlane) -> None:
    assert_resizes_onto_another_compute(plane)
