"""Horizon, Telemetry and Masakari are added to a running cloud. The host has no memory for all services."""

from __future__ import annotations

from datetime import UTC, datetime

import pytest

from lab.cloud import add_services, create_instance, host_of, in_guest
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.optional_services import telemetry, web
from lab.optional_services.client import NAME, eventually, openstack, shown
from lab.rest import PASSWORD

pytestmark = [pytest.mark.on_lab("cloud", area="other-services"), pytest.mark.destroys_lab]
POLL_OFTEN = "sources: [{name: often, interval: 30, meters: [cpu, volume.size]}]"
STOPPED = '{"event":"STOPPED","cluster_status":"OFFLINE","host_status":"NORMAL"}'


@pytest.fixture(scope="module")
def dashboard_and_telemetry(plane: ControlPlane) -> None:
    create_instance(plane)
    for machine in plane.lab.machines:
        on(plane.lab, machine.name, "sh", "-c", 'mkdir -p "${0%/*}" && echo "$1" > "$0"',
           "/etc/ceilometer/polling.yaml", POLL_OFTEN)
    add_services(plane, "horizon", "gnocchi", "aodh", "ceilometer")


@pytest.fixture(scope="module")
def member(plane: ControlPlane, dashboard_and_telemetry: None) -> str:
    """A user with only the role member, in the instance's project."""
    openstack(plane, f"user create --or-show --password {PASSWORD} colleague")
    openstack(plane, "role add --user colleague --project admin member")
    return "colleague"


def test_the_dashboard_lists_the_instance(plane: ControlPlane, member: str) -> None:
    with web.window_on(plane) as window:
        window.log_in(f"https://{NAME}/", member, PASSWORD)
        web.list_instances(plane, window, "2026.2")
        assert window.evaluate(web.HAS_STYLES)


def test_samples_arrive_and_alarms_fire(plane: ControlPlane, member: str) -> None:
    telemetry.use(plane, f"at-{datetime.now(UTC):%H%M%S}", f"--os-username {member} --os-password {PASSWORD}")


def test_volumes_are_polled(plane: ControlPlane, dashboard_and_telemetry: None) -> None:
    telemetry.volumes_are_polled(plane)


def test_masakari_evacuates_a_compute(plane: ControlPlane) -> None:
    """The test fences and notifies, as Pacemaker does with the layer instances."""
    address = create_instance(plane)
    add_services(plane, "masakari")
    host = host_of(plane)
    if not shown(plane, "segment list"):
        openstack(plane, "segment create computes auto COMPUTE")
        openstack(plane, f"segment host create {host} COMPUTE SSH computes")
    machine = plane.lab.machine(host)
    machine.power_off()
    try:
        openstack(plane, f"compute service set --down {host} nova-compute")
        now = f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%S}"
        # The client then shows it. From 1.1 on, that includes progress details, which are not kept.
        openstack(plane, f"--os-ha-api-version 1.0 notification create COMPUTE_HOST {host} {now} {STOPPED}")
        eventually(lambda: shown(plane, "notification list")[0]["status"] == "finished", "it did not finish")
    finally:
        machine.power_on()
    assert host_of(plane) != host
    assert in_guest(plane, address, "echo reached") == "reached"
