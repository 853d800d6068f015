"""The filter that keeps a project's alarms to its own metrics, in front of a small Gnocchi on loopback."""

from __future__ import annotations

import io
import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from fournines.layers.openstack.services import aodh
from fournines.on_node.openstack import aodh_ownership

from .optional import cloud, content, options

BY_QUERY = aodh_ownership.BY_QUERY


class Gnocchi(BaseHTTPRequestHandler):
    def do_GET(self):
        known = {"mine": 200 if self.headers["X-Auth-Token"] == "token" else 401, "theirs": 403, "down": 503}
        self.send_response(known.get(self.path.rpartition("/")[2], 404))
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def gnocchi():
    with HTTPServer(("127.0.0.1", 0), Gnocchi) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def on_resource(name, metric="cpu"):
    return {"type": "gnocchi_resources_threshold", "resource_id": name, "metric": metric}


def status(gnocchi, alarm, **more):
    body, said = json.dumps(alarm).encode(), []

    def application(environ, start_response):
        assert environ["wsgi.input"].read() == body
        start_response("201 Created", [])

    aodh_ownership.filter_factory({}, gnocchi=gnocchi)(application)(
        {"CONTENT_LENGTH": str(len(body)), "CONTENT_TYPE": "application/json", "wsgi.input": io.BytesIO(body),
         "HTTP_X_AUTH_TOKEN": "token", "HTTP_X_ROLES": "member,reader", **more},
        lambda line, _headers: said.append(line))
    return int(said[0].split()[0])


@pytest.mark.parametrize(("kind", "rule", "desired"), [
    ("gnocchi_resources_threshold", on_resource("mine"), 201),
    ("gnocchi_resources_threshold", on_resource("not-yet"), 201),
    ("gnocchi_resources_threshold", on_resource("theirs"), 403),
    ("gnocchi_resources_threshold", on_resource("down"), 503),
    ("gnocchi_resources_threshold", on_resource("mine", "a/b"), 400),
    ("gnocchi_aggregation_by_metrics_threshold", {"metrics": ["mine", "theirs"]}, 403),
    ("gnocchi_aggregation_by_metrics_threshold", {"metrics": 7}, 400),
    (BY_QUERY, {"query": "{}"}, 201),
    ("composite", {"or": [on_resource("mine"), {"and": [on_resource("mine")]}]}, 201),
    ("composite", {"or": [on_resource("mine"), {"and": [on_resource("theirs")]}]}, 403),
    ("composite", {"or": [{"type": BY_QUERY, "query": "{}"}]}, 403),
    ("event", {"event_type": "*"}, 201),
])
def test_an_alarm_reads_only_what_its_creator_may(gnocchi, kind, rule, desired):
    alarm = {"type": kind, f"{kind}_rule": rule}
    assert (status(gnocchi, alarm), status(gnocchi, alarm, HTTP_X_ROLES="admin,member")) == (desired, 201)


def test_only_json_bodies_are_accepted(gnocchi):
    assert status(gnocchi, "alarm", QUERY_STRING="limit=1") == 201   # a change of state
    assert status(gnocchi, {}, CONTENT_TYPE="text/xml") == status(gnocchi, {}, QUERY_STRING="data.a=b") == 400


@pytest.mark.parametrize(("query", "body", "desired"), [
    ("q.field=project_id&q.value=mine&q.field=name&q.value=project_id", {}, 201),
    ("", {"q": [{"field": "project_id", "value": "mine"}]}, 201),
    ("q.field=project_id&q.value=mine&q.field=project_id&q.value=theirs", {}, 400),
    ("q.field=project_id;q.value=mine;q%2Efield=project%5Fid;q.value=theirs", {}, 400),
    ("q[0].field=project_id&q[0].value=mine&q[1].field=project_id&q[1].value=theirs", {}, 400),
    ("", {"q": [{"field": "project_id", "value": each} for each in ("mine", "theirs")]}, 400),
    ("limit=1;__body__={}", {}, 400)])
def test_a_listing_names_at_most_one_project(gnocchi, query, body, desired):
    assert status(gnocchi, body, QUERY_STRING=query) == desired
    assert status(gnocchi, body, QUERY_STRING=query, HTTP_X_ROLES="admin") == 201


def test_it_follows_the_login_in_the_pipeline(tmp_path):
    blueprint = cloud(tmp_path, "gnocchi, aodh").blueprint_with_placeholders()
    assert options(blueprint, "ctl1", aodh.CONFIG)["api", "paste_config"] == aodh.PASTE
    assert "authtoken ownership aodhv2" in content(blueprint, "ctl1", aodh.PASTE)
    assert "https://192.168.52.101:8041" in content(blueprint, "ctl1", aodh.PASTE)
