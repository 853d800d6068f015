"""The cloud watches itself: one alert for one cause, within three minutes, and none without a cause."""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from fournines.layers.monitoring import alertmanager, exporters
from fournines.layers.monitoring.alerts import NOT_SCRAPED
from fournines.layers.monitoring.daemon import IDENTITY
from lab.cloud import create_instance
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.labs import EXAMPLES

pytestmark = pytest.mark.on_lab("monitoring")

WITHIN_S, QUIET_S, IDLE_S = 180.0, 45.0, 1800.0
PUBLIC_VIP, CONTROLLERS = "198.51.100.10", ("ctl1", "ctl2", "ctl3")
RECEIVER = """
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        with open(sys.argv[1], "ab") as file:
            file.write(self.rfile.read(int(self.headers["Content-Length"])).strip() + b"\\n")
        self.send_response(204)
        self.end_headers()

    def log_message(self, *words):
        pass

HTTPServer(("192.168.52.254", 9095), Handler).serve_forever()
"""
GET = """
import ssl, sys, urllib.request
context = ssl.create_default_context(cafile=sys.argv[2])
if sys.argv[3:]:
    context.load_cert_chain(*sys.argv[3:])
try:
    print(urllib.request.urlopen(sys.argv[1], context=context, timeout=20).read().decode())
except OSError as error:
    print("refused:", error)
"""


@pytest.fixture(scope="module")
def webhook(plane: ControlPlane, tmp_path_factory) -> Iterator[Path]:
    """The file with a line for each notification."""
    file = tmp_path_factory.mktemp("webhook") / "received"
    file.touch()
    command = (sys.executable, "-c", RECEIVER, file)
    with plane.start("lab", "run", "--cluster", plane.file, "--", *command) as server:
        yield file
        server.terminate()


def received(webhook: Path, status: str) -> list[dict]:
    notifications = map(json.loads, webhook.read_text().splitlines())
    return [alert for each in notifications for alert in each["alerts"] if alert["status"] == status]


def get(plane: ControlPlane, node: str, url: str, *identity: str) -> str:
    return on(plane.lab, node, "python3", "-c", GET, url, IDENTITY.ca, *identity)


def query(plane: ControlPlane, expression: str) -> list[dict]:
    return json.loads(on(plane.lab, "ctl1", "promtool", "query", "instant", "--format=json",
                         f"--http.config.file={alertmanager.CLIENT}", "https://192.168.52.11:9090",
                         expression))


@contextmanager
def one_alert(plane: ControlPlane, webhook: Path, name: str, **labels: str):
    """The block injects the fault, and calls what it is given while the fault lasts."""
    def await_it() -> None:
        eventually(lambda: received(webhook, "firing"), f"{name} arrives", WITHIN_S)
        print(f"{name} arrived after {time.monotonic() - began_s:.0f} s")
        time.sleep(QUIET_S)   # until each other Alertmanager would have sent it too
        [alert] = received(webhook, "firing")
        assert alert["labels"].items() >= {"alertname": name, **labels}.items()
        page, _, anchor = alert["annotations"]["runbook_url"].partition("#")
        assert f'id="{anchor}"' in get(plane, running_controller(plane), page)

    webhook.write_text("")
    began_s = time.monotonic()
    yield await_it
    eventually(lambda: received(webhook, "resolved"), f"{name} is resolved", 600.0)
    assert len(received(webhook, "firing")) == 1


def running_controller(plane: ControlPlane) -> str:
    return next(name for name in CONTROLLERS if plane.lab.machine(name).power.runs)


def test_the_dashboard_has_data_for_every_panel(plane: ControlPlane) -> None:
    create_instance(plane)
    dashboard = json.loads((EXAMPLES.parent / "monitoring" / "cloud-dashboard.json").read_text())
    for panel in dashboard["panels"]:
        for target in panel.get("targets", ()):
            expression = target["expr"].replace("$cluster", plane.lab.name)
            eventually(lambda each=expression: query(plane, each), f"{panel['title']} has data", 150.0)
    assert query(plane, f"{NOT_SCRAPED} or mysql_up == 0 or libvirt_up == 0 or probe_success == 0") == []


def test_only_controllers_read_the_exporters_and_silence_alerts(plane: ControlPlane) -> None:
    own = (IDENTITY.certificate, IDENTITY.key)
    proxy = f"https://192.168.52.21:{exporters.PROXY_PORT}/proxy?module=node"
    assert "node_load1" in get(plane, "ctl2", proxy, *own)
    assert get(plane, "ctl2", proxy).startswith("refused")
    assert get(plane, "cmp1", proxy, *own).startswith("refused")
    silences = f"https://192.168.52.11:{alertmanager.PORT}/api/v2/silences"
    assert get(plane, "ctl2", silences, *own).startswith("[")
    assert get(plane, "ctl2", silences).startswith("refused")


def test_an_idle_cloud_sends_nothing_in_half_an_hour(plane: ControlPlane, webhook: Path) -> None:
    eventually(lambda: not query(plane, 'ALERTS{alertstate="firing"}'), "earlier alerts have ended", 300.0)
    webhook.write_text("")
    time.sleep(IDLE_S)
    assert webhook.read_text() == ""


def test_a_nearly_full_disk(plane: ControlPlane, webhook: Path) -> None:
    with one_alert(plane, webhook, "DiskNearlyFull", node="cmp1", mountpoint="/mnt") as await_it:
        on(plane.lab, "cmp1", "sh", "-c", "mount -t tmpfs -o size=10M a /mnt && fallocate -l 9M /mnt/file")
        try:
            await_it()
        finally:
            on(plane.lab, "cmp1", "umount", "/mnt")


def test_a_blocked_public_vip(plane: ControlPlane, webhook: Path) -> None:
    holder = plane.holder("vip public")
    rules = ("table inet blocked { chain input { type filter hook input priority -10; "
             f"iif != lo ip daddr {PUBLIC_VIP} drop; }}; }}")
    with one_alert(plane, webhook, "PublicVipUnreachable") as await_it:
        on(plane.lab, holder, "nft", rules)
        try:
            await_it()
        finally:
            on(plane.lab, holder, "nft", "delete table inet blocked")


def test_the_vip_holders_power_loss(plane: ControlPlane, webhook: Path) -> None:
    holder = plane.lab.machine(plane.holder("vip internal"))
    with one_alert(plane, webhook, "NodeDown", node=holder.name) as await_it:
        holder.power_off()
        await_it()
        holder.power_on()
    plane.wait_healthy()
