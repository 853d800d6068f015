"""What ``status`` makes of the real probe script, run against simulated APIs on the loopback."""

from __future__ import annotations

import json
import subprocess
import sys
import threading
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from io import StringIO
from pathlib import Path

import pytest
from rich.console import Console

from fournines import api
from fournines.blueprint.snapshot import Absent, Gone, Snapshot
from fournines.engine.compile import Blueprint
from fournines.engine.status import State, status
from fournines.layers.openstack import health, synthetic_requests
from fournines.layers.openstack.services.keystone import records
from fournines.layers.openstack.synthetic_requests import ALL_SERVED, RESPONSES
from fournines.report.cluster.tables import show_status

EXAMPLES = Path(__file__).parents[3] / "examples"
HANG, ONCE = "hang", "once"


class Apis(BaseHTTPRequestHandler):
    """Every API at /ROUTE/SERVICE. ``server.faults`` has a status for each (method, route, service)."""

    def do_GET(self):
        _, route, service, *_ = self.path.split("/")
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        identity = json.loads(sent)["auth"]["identity"] if sent else {}
        self.server.logins += identity.get("methods", [])
        fault = self.server.faults.get((self.command, route, service))
        if fault == HANG:
            self.server.ended.wait()
            return
        if fault == ONCE:
            fault = 503
            del self.server.faults[self.command, route, service]
        token = identity["token"]["id"] if "token" in identity else self.headers.get("X-Auth-Token")
        self.send_response(fault or (200 if "password" in identity or token == "valid" else 401))
        self.send_header("X-Subject-Token", "valid")
        self.end_headers()
        self.wfile.write(json.dumps({"token": {"user": {"id": "u"}, "project": {"id": "p"}}}).encode())

    do_POST = do_GET

    def log_message(self, *_):
        pass


@pytest.fixture
def server():
    with ThreadingHTTPServer(("127.0.0.1", 0), Apis) as made:
        made.faults, made.logins, made.ended = {}, [], threading.Event()
        thread = threading.Thread(target=made.serve_forever, args=(0.01,))
        thread.start()
        yield made
        made.ended.set()
        made.shutdown()
        thread.join()


@pytest.fixture
def poll(site, server, tmp_path):
    """Runs the script once. Every controller then has that result and a good health page."""
    def run(timeout_s=30.0, gone=()):
        request = synthetic_requests.request(site, site.cluster.controllers[0])
        settings = {**json.loads(request.env["FOURNINES_CHECK"]), "tokens": str(tmp_path),
                    "timeout_s": timeout_s}
        for name, route in settings["routes"].items():
            base = f"http://127.0.0.1:{server.server_port}/{name}"
            route.update(identity=f"{base}/keystone/v3", vip="")
            for service, asked in route["requests"].items():
                asked["origin"] = f"{base}/{service}"
        done = subprocess.run([sys.executable, *request.argv[1:]], input=request.stdin, text=True, check=True,
                              capture_output=True, env={"FOURNINES_CHECK": json.dumps(settings)}, timeout=120)
        assert site.secret(records.DRILL_SECRET) not in done.stdout + done.stderr + request.describe()
        values = {probe.name: probe.parse({"stdout": done.stdout}) for probe in health.probes(site)
                  if probe.name in (RESPONSES, ALL_SERVED)}
        return status_of(site, values, gone)

    return run


def status_of(site, values, gone=()):
    invariants = tuple(each for each in health.invariants(site)
                       if each.service or "its synthetic" in each.name)
    blueprint = Blueprint("demo", site.controllers, {}, {}, {}, (), (), invariants,
                          members=health.members(site))
    seen = {node: {"api.keystone": 200, "api.glance": 200, **values} for node in site.controllers}
    return status(site.cluster, blueprint, Snapshot(seen, dict.fromkeys(gone, Gone("off"))))


def services(state):
    return {each.name: each.holds for each in state.services}


def margins(state):
    return {each.layer: each.margin for each in state.members}


def screen(state):
    out = StringIO()
    show_status(Console(file=out, markup=False, highlight=False, width=80, color_system=None), state)
    return " ".join(out.getvalue().split())


def test_working_apis_are_available_and_the_password_is_not_hashed_again(poll, server, tmp_path):
    state = poll()
    assert (state.state, services(state)) == (State.AVAILABLE, {"keystone": True, "glance": True})
    assert screen(state).startswith("demo is available service for clients keystone works glance works")
    server.logins.clear()
    assert poll().serves
    assert server.logins == ["token", "token"]
    assert [path.stat().st_mode & 0o777 for path in tmp_path.iterdir()] == [0o600]


def test_an_expired_token_and_a_single_error_are_no_outage(poll, server, tmp_path):
    (tmp_path / "check-drills.token").write_text("expired")
    server.faults["GET", "vip", "glance"] = ONCE
    assert poll().state is State.AVAILABLE


def test_a_keystone_that_issues_no_token_is_an_outage_despite_its_health_page(poll, server):
    server.faults.update({("POST", "vip", "keystone"): 502, ("POST", "member", "keystone"): 500})
    state = poll()
    assert (state.serves, state.as_data()["state"]) == (False, "outage")
    assert services(state) == {"keystone": False, "glance": None}
    assert margins(state)["keystone"] < 0
    shown = screen(state)
    assert shown.startswith("demo has an outage: keystone ")
    assert "keystone fails: ctl1, ctl2, ctl3: POST " in shown
    assert "502 Bad Gateway" in shown
    assert "available" not in shown


def test_an_unreachable_node_does_not_make_a_failing_api_unknown(poll, server):
    server.faults["GET", "vip", "glance"] = 503
    assert services(poll(gone=["ctl3"])) == {"keystone": True, "glance": False}


def test_a_keystone_that_issues_tokens_only_from_its_cache_is_an_outage(poll, server):
    server.faults.update({("GET", route, "keystone"): 500 for route in ("vip", "member")})
    assert services(poll()) == {"keystone": False, "glance": True}


def test_healthy_servers_behind_a_vip_that_hangs_are_an_outage(poll, server):
    server.faults["GET", "vip", "glance"] = HANG
    state = poll(timeout_s=5.0)
    assert (state.state, services(state)) == (State.OUTAGE, {"keystone": True, "glance": False})
    assert margins(state) == {"keystone": 2, "glance": 2}
    assert "no response within 5 s" in screen(state)


def test_a_server_that_fails_is_unhealthy_and_does_not_hide_the_other_apis(poll, server):
    server.faults["POST", "member", "keystone"] = 500
    state = poll()
    assert services(state) == {"keystone": True, "glance": True}
    assert margins(state) == {"keystone": -1, "glance": 2}
    assert [each.holds for each in state.unmet] == [False]


def test_a_probe_that_did_not_run_is_unknown(site):
    state = replace(status_of(site, {RESPONSES: Absent("python3: not found")}), members=())
    assert (state.state, state.serves) == (State.UNKNOWN, False)
    assert screen(state).startswith("demo is in an unknown state")


@pytest.mark.parametrize("example", ["everything", "three-node-active-passive-zed"])
def test_every_api_is_checked_through_its_vip(example):
    opened = api.load(EXAMPLES / f"{example}.yaml")
    blueprint = opened.blueprint_with_placeholders()
    (probe,) = (each for each in blueprint.probes if each.name == RESPONSES)
    settings = json.loads(probe.requests[blueprint.nodes[0]].env["FOURNINES_CHECK"])
    apis = {each.name for each in records.chosen(opened.cluster) if each.port}
    requests = settings["routes"]["vip"]["requests"]
    assert apis <= requests.keys() <= {each.service for each in blueprint.invariants}
    host = records.settings.api_vip(opened.cluster).host
    assert all(each["origin"].startswith(f"{opened.cluster.tls.scheme}://{host}")
               for each in requests.values())
    assert {each["user"] for each in requests.values()} - {""} == set(settings["users"])
