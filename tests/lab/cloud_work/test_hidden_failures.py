"""An instance whose port does not come up is not ACTIVE, a lost port event is repeated, and ``verify`` names
a watchdog that cannot query its subject."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import pytest

from fournines.layers.host import daemons
from fournines.layers.rabbitmq.artifacts import WATCHDOG_QUERIES, WATCHDOG_UNIT
from fournines.on_node.lib.daemon import CANNOT_QUERY, PATIENCE_S
from lab.cloud import openstack
from lab.cloud_work.tenant import sql
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-status")
NAME, COMPUTE = "unplugged", "cmp1"
UNPLUGGED_S = 70   # an earlier version started the instance after 60 s


@contextmanager
def paused_ovn_controller(plane: ControlPlane) -> Iterator[None]:
    """It claims no port, and keeps its flows."""
    on(plane.lab, COMPUTE, "ovn-appctl", "-t", "ovn-controller", "debug/pause")
    try:
        yield
    finally:
        on(plane.lab, COMPUTE, "ovn-appctl", "-t", "ovn-controller", "debug/resume")


def test_an_instance_is_active_only_when_its_port_is_up(plane: ControlPlane) -> None:
    with ExitStack() as cleanup:
        def create(kind: str, options: str = "", *deleting: str) -> str:
            made = openstack(plane, kind, "create", *options.split(), NAME, "-fvalue", "-cid").strip()
            cleanup.callback(openstack, plane, kind, "delete", *deleting, made)
            return made

        image = plane.run("lab", "guest-image").out.strip()
        create("image", f"--disk-format raw --file {image}")
        create("flavor", "--ram 128 --vcpus 1 --disk 1")
        create("network")
        create("subnet", f"--network {NAME} --subnet-range 10.21.0.0/24")
        with paused_ovn_controller(plane):
            server = create("server", f"--image {NAME} --flavor {NAME} --network {NAME} "
                                      f"--os-compute-api-version 2.74 --host {COMPUTE}", "--wait")
            state = f"SELECT vm_state FROM nova.instances WHERE uuid = '{server}'"
            eventually(lambda: server in on(plane.lab, COMPUTE, "virsh", "list", "--state-paused", "--uuid"),
                       "Nova waits for the port", 180)
            time.sleep(UNPLUGGED_S)
            assert sql(plane, state) == ["building"]
        eventually(lambda: sql(plane, state) == ["active"], "the instance is active", 120)

        # This is what an event that went to a dead worker leaves.
        sql(plane, f"UPDATE neutron.ports SET status = 'DOWN' WHERE device_id = '{server}'")
        port = f"SELECT status FROM neutron.ports WHERE device_id = '{server}'"
        eventually(lambda: sql(plane, port) == ["ACTIVE"], "the event is repeated", 90)


def test_verify_names_a_broker_watchdog_whose_query_fails(plane: ControlPlane) -> None:
    def rename(old: str, new: str) -> None:
        on(plane.lab, "ctl2", "sed", "-i", f"s/{old}/{new}/", WATCHDOG_QUERIES[0])
        on(plane.lab, "ctl2", "systemctl", "restart", WATCHDOG_UNIT)

    def status_text() -> str:
        return on(plane.lab, "ctl2", "systemctl", "show", "-P", "StatusText", WATCHDOG_UNIT)

    rename("rabbit_boot_state", "moved_by_an_update")
    try:
        eventually(lambda: status_text().startswith(CANNOT_QUERY), "it says so", PATIENCE_S + 60)
        assert status_text() in on(plane.lab, "ctl2", "journalctl", "--unit", WATCHDOG_UNIT, "--lines=5")
        verified = plane.run("verify")
        assert verified.code == 1
        said = " ".join(verified.out.split())
        assert all(text in said for text in (daemons.NAME, WATCHDOG_UNIT, "moved_by_an_update")), said
    finally:
        rename("moved_by_an_update", "rabbit_boot_state")
    assert status_text() == ""
