"""The synthetic check daemon: what counts as a failure, and what it reports."""

from __future__ import annotations

import json
import os
import socket
import threading
from collections.abc import Iterator
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from fournines.layers.common.layer import Site
from fournines.layers.openstack import agent_check as rendered
from fournines.on_node.lib import booted
from fournines.on_node.lib.daemon import UnitStatus
from fournines.on_node.openstack import errands as check_script
from fournines.on_node.openstack.errands import Account, Server, ServiceCheck, Settings, Store

TOKEN = {"token": {"user": {"id": "u1"}, "project": {"id": "p1"}}}


class Cloud:
    """Keystone and an API at one address. ``status`` is the API's response status, or 0 for a timeout."""

    def __init__(self) -> None:
        self.status, self.logins, self.asked = 200, 201, ""
        cloud = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                cloud.asked = f"{self.path} with {self.headers['X-Auth-Token']}"
                if cloud.status:
                    self.send_response(cloud.status)
                    self.end_headers()
                else:
                    self.rfile.read(1)   # until the client disconnects

            def do_POST(self) -> None:
                self.rfile.read(int(self.headers["Content-Length"]))
                self.send_response(cloud.logins)
                self.send_header("X-Subject-Token", "t1")
                self.end_headers()
                self.wfile.write(json.dumps(TOKEN).encode())

            def log_message(self, format: str, *args: object) -> None:
                """Log nothing."""

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}"


@pytest.fixture
def cloud() -> Iterator[Cloud]:
    made = Cloud()
    thread = threading.Thread(target=made.server.serve_forever, args=(0.01,))
    thread.start()
    yield made
    made.server.shutdown()
    made.server.server_close()
    thread.join()


@pytest.fixture
def settings(cloud: Cloud) -> Settings:
    return Settings("127.0.0.1", 0, interval_s=2.0, fastinterval_s=0.5, fall=2, store_answer_s=10.0,
                    identity=f"{cloud.url}/v3", user="drills", password="a secret", project="drills",
                    checks={})


@pytest.fixture
def check(cloud: Cloud, settings: Settings) -> ServiceCheck:
    account = Account(settings, UnitStatus())
    assert account.log_in()
    return ServiceCheck("cinder", f"{cloud.url}/v3/{{project}}/volumes?limit=1", settings, account)


def outcomes(cloud: Cloud, check: ServiceCheck, *statuses: int) -> list[bool]:
    """Whether the service is up after each of these responses."""
    served = []
    for cloud.status in statuses:
        check.run_once()
        served.append(check.served)
    return served


def test_two_consecutive_failures_take_a_service_out(cloud: Cloud, check: ServiceCheck) -> None:
    assert outcomes(cloud, check, 500, 200, 503, 500, 500, 200) == [True, True, True, False, False, True]
    assert cloud.asked == "/v3/p1/volumes?limit=1 with t1"


def test_changes_of_state_and_reason_are_logged(
        cloud: Cloud, check: ServiceCheck, capsys: pytest.CaptureFixture[str]) -> None:
    outcomes(cloud, check, 500, 500, 500, 502, 502, 200, 200)
    assert [line.rsplit(": ")[-1] for line in capsys.readouterr().out.splitlines()] == [
        "500", "502", "cinder serves again"]


def test_a_failed_service_is_checked_again_sooner(cloud: Cloud, check: ServiceCheck) -> None:
    pauses_s = []
    for cloud.status in (200, 500, 500, 500, 200):
        check.run_once()
        pauses_s.append(check.pause_s)
    assert pauses_s == [2.0, 0.5, 0.5, 0.5, 2.0]


@pytest.mark.parametrize("status", [401, 403, 404, 409])
def test_a_4xx_response_is_a_success(cloud: Cloud, check: ServiceCheck, status: int) -> None:
    assert outcomes(cloud, check, status, status, status) == [True] * 3


def test_a_timeout_changes_nothing(cloud: Cloud, check: ServiceCheck,
                                   monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(check_script, "ANSWER_S", 0.05)
    assert outcomes(cloud, check, 0, 0, 0) == [True] * 3
    monkeypatch.setattr(check_script, "ANSWER_S", 10.0)
    assert outcomes(cloud, check, 500, 500) == [True, False]
    monkeypatch.setattr(check_script, "ANSWER_S", 0.05)
    assert outcomes(cloud, check, 0) == [False]


def test_an_unwritable_store_is_a_failure(cloud: Cloud, settings: Settings, tmp_path: Path) -> None:
    account = Account(settings, UnitStatus())
    account.log_in()

    def served(store: str) -> bool:
        stores = {"glance": (store, "glance-api.service")}
        check = ServiceCheck("glance", cloud.url, replace(settings, stores=stores), account)
        return outcomes(cloud, check, 200, 200)[-1]

    assert served(str(tmp_path))
    assert not served(str(tmp_path / "gone"))
    assert not served("/dev/pts"), "which never has a free block"
    (tmp_path / "closed").mkdir(0o555)
    assert not served(str(tmp_path / "closed")), "as below a volume that is not mounted"


def test_a_hung_store_is_a_failure_and_blocks_only_one_thread(monkeypatch: pytest.MonkeyPatch) -> None:
    checks: list[str] = []
    goes_on = threading.Event()

    def hangs(store: str, unit: str) -> str:
        checks.append(store)
        return "" if goes_on.wait(10) else "never went on"

    monkeypatch.setattr(check_script, "trouble", hangs)
    store = Store("/images", "glance-api.service", 0.05)
    assert [store.trouble() for _ in range(3)] == ["/images does not answer"] * 3
    goes_on.set()
    assert any(store.trouble() == "" for _ in range(200))
    assert len(checks) <= 2


ROOT = "146 122 0:41 / / rw,relatime shared:3 - overlay ctl3 rw,lowerdir=/a,upperdir=/b"
IMAGES = "2606 146 0:108 / /var/lib/glance/images rw,relatime shared:1 - fuse.glusterfs 10.0.42.13:/images rw"


@pytest.mark.parametrize(("expected", "mounts"), [
    (False, [ROOT]), (False, [ROOT, IMAGES]), (False, [ROOT.replace("/ rw", "/ ro"), IMAGES]),
    (True, [ROOT, IMAGES.replace("images rw", "images ro", 1)]),
    (True, [ROOT, IMAGES.removesuffix("rw") + "ro"]),
    (True, [ROOT.replace("/ rw", "/ ro")]),
    (False, [ROOT, IMAGES.replace("images rw", "images ro", 1), IMAGES]),
    (False, [ROOT, IMAGES.replace("glance/images rw", "glance/images-2 ro")]),
    (False, []),
])
def test_a_store_is_read_only_where_its_own_mount_is(expected: bool, mounts: list[str]) -> None:
    assert check_script.is_read_only("/var/lib/glance/images", "\n".join(mounts)) is expected


def test_mounts_are_those_of_a_process_of_the_unit() -> None:
    own = Path("/proc/self/cgroup").read_text().splitlines()[0].rsplit("/", 1)[1]
    assert " / / " in check_script.mounts_of(own)
    assert check_script.mounts_of("nobody-starts-this.service") == ""


def test_a_draining_service_has_weight_zero_until_each_worker_responds_after_the_restart(
        cloud: Cloud, settings: Settings, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    mark, account = tmp_path / "leaving", Account(settings, UnitStatus())
    account.log_in()
    settings = replace(settings, marks={"cinder": str(mark)}, workers={"cinder": 2})
    check = ServiceCheck("cinder", cloud.url, settings, account)
    assert check.weight() == "100%"
    mark.touch()
    assert check.weight() == "0%"
    check.run_once()   # it still answers
    mark.unlink()
    assert check.weight() == "0%"
    monkeypatch.setattr(check_script, "ANSWER_S", 0.05)
    cloud.status = 0    # it is loading
    check.run_once()
    assert check.weight() == "0%"
    cloud.status = 200
    check.run_once()
    assert check.weight() == "0%"
    check.run_once()
    assert check.weight() == "100%"


@pytest.fixture
def boot_mark(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(booted, "BOOTED", tmp_path / "booted")
    booted.BOOTED.touch()
    return booted.BOOTED


@pytest.mark.parametrize("interruption", [0, 500])
def test_after_a_boot_a_service_has_weight_zero_until_it_is_prompt(
        cloud: Cloud, check: ServiceCheck, boot_mark: Path, monkeypatch, interruption: int) -> None:
    monkeypatch.setattr(check_script, "ANSWER_S", 1.1)
    outcomes(cloud, check, 200, 200, 200, 200, interruption, 200, 200, 200, 200)
    assert (check.weight(), check.pause_s) == ("0%", 0.5)
    outcomes(cloud, check, 200)
    assert (check.weight(), check.pause_s) == ("100%", 2.0)
    outcomes(cloud, check, 0)
    assert check.weight() == "100%", "slowness later on takes no server out"


def test_the_warm_up_ends_by_itself(check: ServiceCheck, boot_mark: Path) -> None:
    assert check.weight() == "0%"
    long_ago = boot_mark.stat().st_mtime - check_script.WARM_UP_S
    os.utime(boot_mark, (long_ago, long_ago))
    assert check.weight() == "100%"


def test_a_refused_connection_is_a_failure(settings: Settings, check: ServiceCheck) -> None:
    with socket.create_server(("127.0.0.1", 0)) as closed:
        port = closed.getsockname()[1]
    account = Account(settings, UnitStatus())
    account.log_in()
    gone = ServiceCheck("glance", f"http://127.0.0.1:{port}/", settings, account)
    gone.run_once()
    gone.run_once()
    assert not gone.served


def test_without_a_token_no_service_is_taken_out(cloud: Cloud, settings: Settings) -> None:
    cloud.logins = 500
    account = Account(settings, UnitStatus())
    assert not account.log_in()
    assert outcomes(cloud, ServiceCheck("glance", cloud.url, settings, account), 500, 500, 500) == [True] * 3
    assert not cloud.asked


def test_a_failed_login_keeps_the_old_token(cloud: Cloud, settings: Settings) -> None:
    account = Account(settings, UnitStatus())
    account.log_in()
    before = account.token
    cloud.logins = 503
    assert not account.log_in()
    assert account.token is before


def test_the_agent_check_returns_a_weight(cloud: Cloud, check: ServiceCheck) -> None:
    """For the named service, in the format that HAProxy expects."""
    server = Server(("127.0.0.1", 0), check_script.handler({"cinder": check}))
    thread = threading.Thread(target=server.serve_forever, args=(0.01,))
    thread.start()

    def told(name: str) -> bytes:
        with socket.create_connection(("127.0.0.1", server.server_address[1]), timeout=5) as asking:
            asking.sendall(f"{name}\n".encode())
            return asking.makefile("rb").read()

    try:
        assert told("cinder") == b"100%\n"
        outcomes(cloud, check, 500, 500)
        assert told("cinder") == b"0%\n"
        assert told("nova") == b"", "which changes nothing"
    finally:
        server.shutdown()
        server.server_close()
        thread.join()


def test_the_daemon_loads_the_rendered_settings(
        site: Site, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    files = {item.path: item for item in rendered.files(site, site.cluster.controllers[1])}
    (tmp_path / "settings").write_bytes(files[rendered.SETTINGS].content)
    monkeypatch.setenv("CREDENTIALS_DIRECTORY", str(tmp_path))
    settings = Settings.load()
    assert settings.checks == {
        "keystone": "http://192.168.42.12:5000/v3/users/{user}/application_credentials",
        "glance": "http://192.168.42.12:9292/v2/images?limit=1"}
    assert settings.password not in repr(settings)
    assert settings.stores == {"glance": ["/var/lib/glance/images", "glance-api.service"]}
    assert settings.marks["glance"] == "/run/fournines-glance/leaving"


@pytest.mark.parametrize(("response", "is_reported"), [(401, True), (500, True), (503, False)])
def test_a_login_that_keeps_failing_is_reported_unless_no_keystone_serves(
        cloud: Cloud, settings: Settings, capsys: pytest.CaptureFixture[str], response: int,
        is_reported: bool) -> None:
    cloud.logins = response
    Account(settings, UnitStatus(patience_s=0)).log_in()
    logged = capsys.readouterr().out
    assert logged.startswith("cannot query the APIs: drills cannot log in") == is_reported
    assert settings.password not in logged
