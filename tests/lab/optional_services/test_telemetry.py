"""examples/cloud.yaml with Ceilometer, Gnocchi and Aodh. One lab serves all tests, in this order."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from lab.conftest import on
from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied
from lab.optional_services import telemetry, web
from lab.optional_services.client import eventually, shown, tempest_passes
from lab.test_cloud import address  # noqa: F401 - a fixture

pytestmark = pytest.mark.usefixtures("address")
CHANGES = {"cluster: cloud": "cluster: metertest", "    volume_backups: {} ": "",
           "neutron, cinder]": "neutron, cinder, gnocchi, aodh, ceilometer]\n    notifications: true"}


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with up_and_applied(tmp_path_factory.mktemp("meter"), EXAMPLE.with_name("cloud.yaml"), CHANGES,
                        telemetry.poll_often) as made:
        yield made


def test_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()


def test_samples_arrive_and_alarms_fire(plane: ControlPlane) -> None:
    telemetry.use(plane, "healthy")


def test_samples_arrive_after_a_rotation_of_the_passwords(plane: ControlPlane) -> None:
    done = plane.run("rotate", "accounts", "--only", "telemetry", "--yes", timeout_s=1800.0)
    assert done.code == 0, done.out + done.err
    telemetry.use(plane, "rotated")


def test_the_notifier_reaches_the_broker_through_its_guard(plane: ControlPlane) -> None:
    queues = on(plane.lab, "ctl1", "rabbitmqctl", "--silent", "list_queues", "name", "consumers")
    assert "alarming.sample\t3" in queues.splitlines()


def test_aodh_replaces_dead_connections(plane: ControlPlane) -> None:
    telemetry.aodh_replaces_dead_connections(plane)


def test_central_agents_rejoin_their_group(plane: ControlPlane) -> None:
    telemetry.central_agents_rejoin(plane)


def test_tempest_passes(plane: ControlPlane) -> None:
    tempest_passes(plane, "telemetry_tempest")


def test_instances_and_volumes_are_measured_with_the_vip_holder_off(plane: ControlPlane) -> None:
    plane.lab.machine(web.vip_holder(plane)).power_off()
    eventually(lambda: shown(plane, "server list"), "the APIs did not recover")
    telemetry.use(plane, "degraded")
    telemetry.volumes_are_polled(plane)
