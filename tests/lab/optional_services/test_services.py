"""A cloud with Octavia, Heat, Horizon and SPICE: each is used, and used again while the VIP holder is off.
The tests build on one another, in this order.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from lab.cloud import create_instance
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.optional_services import heat, octavia, web
from lab.optional_services.browser import Browser
from lab.optional_services.client import client, eventually, shown, tempest_passes

pytestmark = [pytest.mark.on_lab("optional-services"), pytest.mark.destroys_lab]
each_service = pytest.mark.parametrize("service", [octavia, heat],
                                       ids=lambda module: module.__name__.rpartition(".")[2])


@dataclass(frozen=True, slots=True)
class Outage:
    node: str
    session: str
    """The browser's session, which that node has served."""
    stack: str
    """A stack that the node's engine was working on."""


@pytest.fixture(scope="module", autouse=True)
def instance(plane: ControlPlane) -> None:
    create_instance(plane, with_volume=False)


@pytest.fixture(scope="module")
def window(plane: ControlPlane) -> Iterator[Browser]:
    with web.window_on(plane) as opened:
        web.log_in_at_the_vip_holder(plane, opened)
        yield opened


def test_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()


@each_service
def test_use(plane: ControlPlane, service) -> None:
    service.use(plane, "healthy")


def test_the_dashboard_lists_the_instance(plane: ControlPlane, window: Browser) -> None:
    assert web.list_instances(plane, window, "healthy") == web.vip_holder(plane)


def test_the_dashboard_reads_an_upload_only_after_a_login(plane: ControlPlane, window: Browser) -> None:
    """The form's token follows the file, so Django accepts the request only if it has read the file."""
    token = "x" * 32
    (upload := plane.file.parent / "upload").write_bytes(bytes(3 << 20))
    script = (f'curl -so /dev/null -w "%{{http_code}}" --cacert "$OS_CACERT" -b "csrftoken={token}$0" '
              f"-e {web.INSTANCES} -F file=@{upload} -F csrfmiddlewaretoken={token} "
              f"https://{web.NAME}/i18n/setlang/ || true")
    assert client(plane, "sh", "-c", script, f"; sessionid={window.session_id()}") == "302"
    assert client(plane, "sh", "-c", script, "") != "302"


def test_the_queues_of_heats_engines_expire(plane: ControlPlane) -> None:
    listing = ("rabbitmqctl", "--silent", "list_queues", "--vhost", "services", "name", "policy")
    queues = on(plane.lab, "ctl1", *listing).splitlines()
    assert {line.split()[-1] for line in queues if line.startswith("engine_worker.")} == {"fournines-heat"}


def test_heats_trusts_outlast_a_rotation_of_its_passwords(plane: ControlPlane) -> None:
    def rotate() -> None:
        done = plane.run("rotate", "accounts", "--yes", timeout_s=1800.0)
        assert done.code == 0, done.out + done.err

    heat.use(plane, "rotated", meanwhile=rotate)


def test_a_spice_console_opens(plane: ControlPlane, window: Browser) -> None:
    web.open_console(plane, window, "healthy")


@pytest.mark.parametrize("regex", ["heat_tempest", "octavia_tempest"])
def test_tempest_passes(plane: ControlPlane, regex: str) -> None:
    tempest_passes(plane, regex)


class TestWithAControllerOff:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def outage(cls, plane: ControlPlane, window: Browser) -> Iterator[Outage]:
        node = web.vip_holder(plane)
        outage = Outage(node, window.session_id(), heat.start_slow_stack(plane, node))
        machine = plane.lab.machine(node)
        machine.power_off()
        eventually(lambda: shown(plane, "server list"), "the APIs did not recover")
        yield outage
        machine.power_on()
        machine.wait_up()

    def test_the_session_goes_on(self, plane: ControlPlane, window: Browser, outage: Outage) -> None:
        assert web.list_instances(plane, window, "degraded") != outage.node
        assert window.session_id() == outage.session

    def test_a_spice_console_opens(self, plane: ControlPlane, window: Browser) -> None:
        web.open_console(plane, window, "degraded")

    @each_service
    def test_use(self, plane: ControlPlane, service) -> None:
        service.use(plane, "degraded")

    def test_the_dead_engine_s_stack_fails_and_can_be_updated(self, plane: ControlPlane,
                                                              outage: Outage) -> None:
        heat.fails_and_can_be_updated(plane, outage.stack)


def test_the_controller_returns(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()
