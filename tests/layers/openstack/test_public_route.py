"""Requests through the public VIP: the real script against a TLS server, and whose results count."""

from __future__ import annotations

import json
import ssl
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from fournines import api
from fournines.blueprint.snapshot import Gone, Snapshot
from fournines.cluster.tls import authority, pem
from fournines.engine.observe import consulted
from fournines.layers.openstack import synthetic_requests
from fournines.layers.openstack.synthetic_requests import PUBLIC, RESPONSES, VIP, Get, Response, Route
from fournines.on_node.lib import addresses

EXAMPLES = Path(__file__).parents[3] / "examples"
NAME, LOOPBACK = "cloud.invalid", "127.0.0.1"
CONTROLLERS = ("ctl1", "ctl2", "ctl3")


class Api(BaseHTTPRequestHandler):
    """Answers everything with a token, and records each request as (method, Host, path, token)."""

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.seen.append((self.command, self.headers["Host"], self.path, self.headers["X-Auth-Token"]))
        body = json.dumps({"token": {"user": {"id": "u"}, "project": {"id": "p"}}}).encode()
        self.send_response(200)
        self.send_header("X-Subject-Token", "valid")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass


@pytest.fixture
def server(tmp_path):
    """Its certificate has ``NAME``, which does not resolve, and the address that the other route uses."""
    root = authority.create("test")
    issued = authority.issue(root, NAME, (NAME, LOOPBACK))
    (tmp_path / "ca.pem").write_text(pem.certificates(root))
    (tmp_path / "server.pem").write_text(pem.certificates(issued) + pem.key(issued))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "server.pem")
    with ThreadingHTTPServer((LOOPBACK, 0), Api) as made:
        made.socket, made.seen = context.wrap_socket(made.socket, server_side=True), []
        thread = threading.Thread(target=made.serve_forever, args=(0.01,))
        thread.start()
        yield made
        made.shutdown()
        thread.join()


def public_responses(server, tmp_path, *, name=NAME, vip=LOOPBACK):
    def route(host, **more):
        origin = f"https://{host}:{server.server_port}"
        requests = {"keystone": Get(origin, "/v3/users/{user}", "drills"),
                    "glance": Get(origin, "/images", "drills"), "nova-console": Get(origin, "/page")}
        return Route(f"{origin}/v3", requests, **more)

    request = synthetic_requests.run({VIP: route(LOOPBACK), PUBLIC: route(name, vip=vip, is_public=True)},
                                     {"drills": {"project": "drills", "password": "made up"}})
    settings = {**json.loads(request.env["FOURNINES_CHECK"]), "tokens": str(tmp_path)}
    done = subprocess.run([sys.executable, "-"], input=request.stdin, text=True, check=True, timeout=120,
                          capture_output=True, env={"FOURNINES_CHECK": json.dumps(settings),
                                                    "SSL_CERT_FILE": str(tmp_path / "ca.pem")})
    responses = synthetic_requests.parse_responses({"stdout": done.stdout})
    assert all(each.ok for each in responses[VIP].values())
    return responses[PUBLIC]


def test_a_login_and_each_request_go_to_the_address_under_the_public_name(server, tmp_path):
    responses = public_responses(server, tmp_path)
    assert [(each.ok, each.over_loopback) for each in responses.values()] == [(True, True)] * 3
    by_name = {(method, path, token) for method, host, path, token in server.seen
               if host == f"{NAME}:{server.server_port}"}
    assert by_name == {("POST", "/v3/auth/tokens", None), ("GET", "/v3/users/u", "valid"),
                       ("GET", "/images", "valid"), ("GET", "/page", None)}


def test_a_certificate_for_another_name_fails_and_gets_no_token(server, tmp_path):
    responses = public_responses(server, tmp_path, name="other.invalid")
    assert [each.ok for each in responses.values()] == [False] * 3
    assert "certificate is not valid for 'other.invalid'" in responses["glance"].reason
    assert not [host for _, host, _, _ in server.seen if host.startswith("other")]


def test_every_api_fails_by_itself_while_the_public_login_is_refused(server, tmp_path):
    responses = public_responses(server, tmp_path, vip="127.0.0.2")
    assert [each.ok for each in responses.values()] == [False] * 3
    assert responses["glance"].reason == f"GET https://{NAME}:{server.server_port}: Connection refused"


def test_a_node_holds_only_its_own_addresses():
    assert (addresses.has(LOOPBACK), addresses.has("192.0.2.1")) == (True, False)


@pytest.mark.parametrize(("holder", "others", "truth"), [
    (True, (False, False), False),   # a firewall blocks everything but the loopback
    (True, (False, "gone"), False),
    (True, (False, True), True),     # one controller has lost its public link
    (False, (True, True), True),
    (True, ("gone", "gone"), True),
    (False, (None, "gone"), False),
    (None, (None, "gone"), None),
])
def test_the_holders_own_request_counts_only_if_there_is_no_other(holder, others, truth):
    results = dict(zip(CONTROLLERS, (holder, *others), strict=True))
    values = {node: {RESPONSES: {PUBLIC: {"nova": Response(ok, "", 0.0, over_loopback=node == "ctl1")}}}
              for node, ok in results.items() if ok != "gone"}
    snapshot = Snapshot(values, {node: Gone("off") for node in CONTROLLERS if node not in values})
    serves = synthetic_requests.ServesClients(CONTROLLERS, synthetic_requests.Serves("nova", PUBLIC))
    assert serves.evaluate(snapshot, "").truth is truth
    assert consulted([serves], "", CONTROLLERS) == {(node, RESPONSES) for node in CONTROLLERS}


def test_every_public_port_is_requested_and_no_administrators_token_goes_there():
    opened = api.load(EXAMPLES / "everything.yaml")
    blueprint = opened.blueprint_with_placeholders()
    (probe,) = (each for each in blueprint.probes if each.name == RESPONSES)
    routes = json.loads(probe.requests[blueprint.nodes[0]].env["FOURNINES_CHECK"])["routes"]
    requests = routes[PUBLIC]["requests"]
    assert requests.keys() >= {"keystone", "horizon", "masakari", "nova-console", "heat-cfn"}
    assert "nova-metadata" in routes[VIP]["requests"].keys() - requests.keys()
    assert {each["user"] for each in requests.values()} == {"drills", ""}
    assert routes[PUBLIC]["vip"] == str(opened.cluster.public_vip.address)
    assert {each.service for each in blueprint.invariants if "public VIP" in each.name} >= requests.keys()
