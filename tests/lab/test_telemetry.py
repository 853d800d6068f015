"""Ceilometer, Gnocchi and Aodh in examples/cloud.yaml: an instance's samples arrive, and alarms fire."""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Callable, Iterator

import pytest

from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied

GNOCCHI, AODH = "https://cloud.example.org:8041/v1", "https://cloud.example.org:8042/v2"
PATIENCE_S = 1200.0   # several polls
# The lab host's client has no plugins for these APIs.
REQUEST = """\
import json, sys, openstack
method, url, body = sys.argv[1:]
print(openstack.connect().session.request(url, method, json=json.loads(body)).text)
"""


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    changes = {"cluster: cloud": "cluster: metertest",
               "neutron, cinder]": "neutron, gnocchi, aodh, ceilometer]\n    notifications: true"}
    with up_and_applied(tmp_path_factory.mktemp("meter"), EXAMPLE.with_name("cloud.yaml"), changes) as made:
        image = made.run("lab", "guest-image").out.strip()
        client(made, "openstack", "image", "create", "--disk-format", "raw", "--file", image, "test")
        client(made, "openstack", "flavor", "create", "--ram", "128", "--vcpus", "1", "--disk", "1", "test")
        yield made


def client(plane: ControlPlane, *argv: str) -> str:
    said = plane.run("lab", "run", "--cluster", plane.file, "--", *argv)
    assert said.code == 0, said.out + said.err
    return said.out.strip()


def request(plane: ControlPlane, url: str, body: object = None):
    return json.loads(client(plane, sys.executable, "-c", REQUEST, "POST" if body else "GET", url,
                             json.dumps(body)))


def wait_until(holds: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not holds():
        assert time.monotonic() < deadline, what
        time.sleep(15)


def alarms_fire_for_a_new_instance(plane: ControlPlane, name: str) -> None:
    """Several alarms, so that every evaluator is likely to get one."""
    server = client(plane, "openstack", "server", "create", "--image", "test", "--flavor", "test",
                    "--no-network", "--wait", "-fvalue", "-cid", name)
    wait_until(lambda: any(each["id"] == server and "cpu" in each["metrics"]
                           for each in request(plane, f"{GNOCCHI}/resource/instance")), "no CPU samples")
    kind = "gnocchi_resources_threshold"
    rule = {"metric": "cpu", "resource_type": "instance", "resource_id": server, "aggregation_method": "mean",
            "granularity": 300, "comparison_operator": "gt", "threshold": 0}
    alarms = {request(plane, f"{AODH}/alarms", {"name": f"{name}-{number}", "type": kind,
                                                f"{kind}_rule": rule})["alarm_id"] for number in range(6)}
    wait_until(lambda: alarms <= {each["alarm_id"] for each in request(plane, f"{AODH}/alarms")
                                  if each["state"] == "alarm"}, "not every alarm fired")


def test_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()


def test_samples_arrive_and_alarms_fire(plane: ControlPlane) -> None:
    alarms_fire_for_a_new_instance(plane, "first")


def test_the_same_with_a_controller_off(plane: ControlPlane) -> None:
    plane.lab.machine("ctl2").power_off()
    wait_until(lambda: not plane.run("lab", "run", "--cluster", plane.file, "--", "openstack", "server",
                                     "list").code, "the APIs did not recover")
    alarms_fire_for_a_new_instance(plane, "second")
