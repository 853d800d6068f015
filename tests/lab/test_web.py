"""Horizon, Heat and the SPICE console in examples/cloud.yaml, while controllers lose power."""

from __future__ import annotations

import json
import re
import signal
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from lab.browser import Browser, browser
from lab.conftest import on
from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied

CONTROLLERS = ("ctl1", "ctl2", "ctl3")
NAME, PUBLIC_VIP = "cloud.example.org", "198.51.100.10"
INSTANCES = f"https://{NAME}/project/instances/"
SCREEN_IS_DRAWN = "document.querySelector('#spice-screen canvas')?.width >= 640"
SLOW_STACK = """\
heat_template_version: 2021-04-16
parameters:
  seconds: {type: number}
resources:
  slow: {type: OS::Heat::TestResource, properties: {action_wait_secs: {create: {get_param: seconds}}}}
"""


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    changes = {"cluster: cloud": "cluster: webtest", "neutron, cinder]": "neutron, heat, horizon]",
               "    hypervisor: qemu": "    consoles: [spice]\n    hypervisor: qemu"}
    with up_and_applied(tmp_path_factory.mktemp("web"), EXAMPLE.with_name("cloud.yaml"), changes) as made:
        image = made.run("lab", "guest-image").out.strip()
        for command in (f"image create --disk-format raw --file {image} test",
                        "flavor create --ram 128 --vcpus 1 --disk 1 test",
                        "server create --image test --flavor test --no-network --wait listed-instance"):
            openstack(made, *command.split())
        yield made


def openstack(plane: ControlPlane, *words: str) -> str:
    said = plane.run("lab", "run", "--cluster", plane.file, "--", "openstack", *words)
    assert said.code == 0, said.out + said.err
    return said.out.strip()


@contextmanager
def forwarded(plane: ControlPlane, port: int) -> Iterator[str]:
    """Chromium's resolver rule for a port of the public VIP."""
    process = plane.start("lab", "forward", f"{PUBLIC_VIP}:{port}", "--cluster", plane.file)
    try:
        assert process.stdout is not None
        yield f"MAP {NAME}:{port} {process.stdout.readline().split()[1]}"
    finally:
        process.send_signal(signal.SIGINT)
        process.communicate()


@pytest.fixture
def window(plane: ControlPlane) -> Iterator[Browser]:
    with ExitStack() as stack:
        rules = [stack.enter_context(forwarded(plane, port)) for port in (80, 443, 6082)]
        yield stack.enter_context(browser(", ".join(rules)))


@contextmanager
def powered_off(plane: ControlPlane, node: str) -> Iterator[None]:
    machine = plane.lab.machine(node)
    machine.power_off()
    try:
        yield
    finally:
        machine.power_on()
        machine.wait_up()
        plane.wait_healthy()


def serving_controller(plane: ControlPlane) -> str:
    """The member that the VIP's holder last sent the list of instances to."""
    (holder,) = plane.owners(PUBLIC_VIP, CONTROLLERS)
    log = on(plane.lab, holder, "journalctl", "--unit=haproxy", "--grep=GET /project/instances/", "--lines=1")
    return re.findall(r"horizon/(ctl\d)", log)[-1]


def test_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()


def test_a_session_outlives_its_controller(plane: ControlPlane, window: Browser, tmp_path: Path) -> None:
    window.log_in(f"http://{NAME}/", "admin", plane.secrets()["api.admin"])
    assert window.evaluate("location.protocol") == "https:"
    window.see(INSTANCES, "listed-instance")
    window.save_screenshot(tmp_path / "before.png")
    session, before = window.session_id(), serving_controller(plane)
    with powered_off(plane, before):
        window.see(INSTANCES, "listed-instance")
        window.save_screenshot(tmp_path / "after.png")
        assert window.session_id() == session
        assert serving_controller(plane) != before


def test_a_spice_console_opens_with_a_controller_off(plane: ControlPlane, window: Browser) -> None:
    url = openstack(plane, "console", "url", "show", "--spice", "listed-instance", "-fvalue", "-curl")
    window.open(url)
    window.wait_until(SCREEN_IS_DRAWN)
    with powered_off(plane, plane.owners(PUBLIC_VIP, CONTROLLERS)[0]):
        window.see(url, "SPICE")
        window.wait_until(SCREEN_IS_DRAWN, lambda: window.open(url))


def test_a_stack_whose_engine_dies_fails_and_can_be_updated(plane: ControlPlane, tmp_path: Path) -> None:
    (template := tmp_path / "slow.yaml").write_text(SLOW_STACK)
    openstack(plane, "stack", "create", "--template", str(template), "--parameter", "seconds=3600", "slow")
    query = "SELECT host FROM heat.service JOIN heat.resource USING (engine_id)"
    deadline = time.monotonic() + 900
    while not (node := on(plane.lab, "ctl1", "mariadb", "--skip-column-names", "--execute", query).strip()):
        assert time.monotonic() < deadline, "no engine took the resource"
        time.sleep(1)
    with powered_off(plane, node):
        show = ("lab", "run", "--cluster", plane.file, "--", "openstack", "stack", "show", "slow", "-fjson")
        while "CREATE_FAILED" not in (said := plane.run(*show)).out:
            assert time.monotonic() < deadline, said.out + said.err
            time.sleep(10)
        openstack(plane, "stack", "update", "--existing", "--parameter", "seconds=1", "--wait", "slow")
        assert json.loads(plane.run(*show).out)["stack_status"] == "UPDATE_COMPLETE"


@pytest.mark.parametrize("drill", ["kill-horizon", "kill-heat-engine", "kill-nova-spicehtml5proxy"])
def test_drill(plane: ControlPlane, drill: str) -> None:
    said = plane.run("drill", "run", drill, plane.file)
    assert said.code == 0, said.out + said.err
