"""examples/cloud.yaml with Octavia. Each load balancer leads to the SSH server of one instance."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied
from lab.test_cloud import address, in_guest, openstack  # noqa: F401 - address is a fixture

pytestmark = pytest.mark.usefixtures("address")


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with up_and_applied(tmp_path_factory.mktemp("octavia"), EXAMPLE.with_name("cloud.yaml"),
                        {"cluster: cloud": "cluster: octaviatest", "cinder]": "cinder, octavia]"}) as made:
        yield made


def load_balancer(plane: ControlPlane, name: str) -> str:
    """The floating IP of a new load balancer."""
    member = json.loads(openstack(plane, "port", "show", "test", "-fjson"))["fixed_ips"][0]["ip_address"]
    said = plane.run("lab", "run", "--", sys.executable, Path(__file__).with_name("load_balancer.py"), name,
                     "test", member, "22")
    assert said.code == 0, said.out + said.err
    return said.out.strip()


def test_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()


def test_load_balancers_work_and_can_be_created_with_a_controller_off(plane: ControlPlane) -> None:
    before = load_balancer(plane, "before")
    assert in_guest(plane, before, "echo reached") == "reached"
    plane.lab.machine("ctl1").power_off()
    assert in_guest(plane, before, "echo reached") == "reached"
    assert in_guest(plane, load_balancer(plane, "degraded"), "echo reached") == "reached"
    plane.lab.machine("ctl1").power_on()
    plane.lab.machine("ctl1").wait_up()
    plane.wait_healthy()


def test_tempest_passes(plane: ControlPlane) -> None:
    said = plane.run("lab", "tempest", "--regex", "octavia", timeout_s=3600.0)
    assert said.code == 0, said.out + said.err
    assert not said.out.splitlines()[-1].startswith("0 passed")
