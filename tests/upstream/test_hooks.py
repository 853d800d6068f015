"""Our paste filters and plugins load into each release's services, as we render them, and do their job."""

from __future__ import annotations

import json
import shlex

import pytest

from fournines.blueprint.files import NodeFile
from fournines.formats import ini
from fournines.layers.common import service_logs
from fournines.layers.openstack.services import aodh, glance, gnocchi, heat, masakari, swift
from fournines.layers.openstack.services.ceilometer import agents as ceilometer_agents
from fournines.layers.openstack.services.glance import rbd as glance_rbd
from fournines.layers.swift.artifacts import RINGS_SCRIPT
from fournines.operations.context import Opened
from upstream.sandbox import Sandbox

COVERS = ("on_node/openstack/aodh_ownership.py", "on_node/openstack/heat_ec2token.py",
          "on_node/openstack/alarm_guard.py", "on_node/openstack/glance_locations.py",
          "on_node/openstack/gnocchi_read_only.py",
          "on_node/openstack/masakari_evacuate.py", "on_node/openstack/polling_guard",
          "on_node/swift/swift_default_quota.py", "on_node/swift/swift_rings.py")
# Nothing listens there.
KEYSTONE = """
[keystone_authtoken]
auth_type = password
auth_url = http://127.0.0.1:5000/v3
www_authenticate_uri = http://127.0.0.1:5000/v3
username = service
password = not-secret
user_domain_id = default
"""


@pytest.fixture(scope="session")
def rendered(everything: Opened) -> dict[str, NodeFile]:
    """A controller's files, by path."""
    return {file.path: file for file in everything.blueprint_with_placeholders().files["ctl1"]}


def install(sandbox: Sandbox, rendered: dict[str, NodeFile], *prefixes: str) -> None:
    for path, file in rendered.items():
        if path.startswith(prefixes):
            sandbox.write(path, file.content.decode(), file.mode)


def logging_of(service: str) -> tuple[str, ...]:
    """The files that a program needs if it runs with the environment of that service's units."""
    return service_logs.HANDLER, service_logs.config_path(service)


def append(sandbox: Sandbox, path: str, text: str) -> None:
    sandbox.write(path, sandbox.path(path).read_text() + text)


def environment_of(rendered: dict[str, NodeFile], unit: str) -> dict[str, str]:
    lines = rendered[f"/etc/systemd/system/{unit}"].content.decode().splitlines()
    return dict(word.split("=", 1) for line in lines if line.startswith("Environment=")
                for word in shlex.split(line.removeprefix("Environment=")))


def result(sandbox: Sandbox, folder: str, program: str) -> object:
    """The value of ``found`` in a program that has ``folder`` on its import path."""
    start, end = f"import json, sys; sys.path.append({folder!r})", "print(json.dumps(found))"
    return json.loads(sandbox.python("\n".join((start, program, end))).splitlines()[-1])


HEAT = """
from webob import Request
from heat.wsgi.cfn import application
responses = (Request.blank(path).get_response(application) for path in (
    "/healthcheck", "/v1/?Action=ListStacks", "/v1/?Action=ListStacks&AWSAccessKeyId=key&Signature=signed"))
found = [[each.status_code, each.text.partition("<Code>")[2].partition("<")[0]] for each in responses]
"""


def test_heats_cloudformation_api_refuses_what_keystone_has_not_verified(
        sandbox: Sandbox, rendered: dict[str, NodeFile]) -> None:
    install(sandbox, rendered, heat.CFN_PASTE, heat.CFN_FILTERS + "/")
    append(sandbox, heat.CONFIG, f"{KEYSTONE}[paste_deploy]\napi_paste_config = {heat.CFN_PASTE}\n")
    assert result(sandbox, heat.CFN_FILTERS, HEAT) == [
        [200, ""], [400, "IncompleteSignature"], [503, "ServiceUnavailable"]]


AODH = """
from importlib import metadata
from webob import Request
from aodh.api.controllers.v2 import alarms
from aodh.wsgi.api import application
import aodh_ownership
found = {"statuses": [Request.blank(path).get_response(application).status_code
                      for path in ("/healthcheck", "/v2/alarms")], "reads": {}}
for entry in metadata.entry_points(group="aodh.alarm.rule"):
    fields = {each.name for each in getattr(getattr(alarms.Alarm, f"{entry.name}_rule").datatype,
                                            "_wsme_attributes", ())}
    if entry.name.startswith("gnocchi"):
        found["reads"][entry.name] = sorted(fields & {"metric", "metrics", "resource_id", "query"})
"""


def test_aodh_loads_our_filter_and_has_only_the_rules_on_gnocchi_that_it_checks(
        sandbox: Sandbox, rendered: dict[str, NodeFile]) -> None:
    install(sandbox, rendered, aodh.PASTE, aodh.FILTERS + "/")
    append(sandbox, aodh.CONFIG, f"{KEYSTONE}[api]\npaste_config = {aodh.PASTE}\n")
    assert result(sandbox, aodh.FILTERS, AODH) == {"statuses": [200, 401], "reads": {
        "gnocchi_resources_threshold": ["metric", "resource_id"],
        "gnocchi_aggregation_by_metrics_threshold": ["metrics"],
        "gnocchi_aggregation_by_resources_threshold": ["metric", "query"]}}


NOTIFIER = """
import json, threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import urlsplit
from aodh import service
from aodh.notifier import rest

found = []

class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        found.append(f"{self.server.server_port}{self.path}")
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(307 if self.path == "/moved" else 204)
        self.send_header("Location", "http://127.0.0.1:8001/redirected")
        self.end_headers()

for port in (8000, 8001):
    threading.Thread(target=HTTPServer(("127.0.0.1", port), Receiver).serve_forever, daemon=True).start()
notifier = rest.RestAlarmNotifier(service.prepare_service([]))
for url in ("127.0.0.1:8000/allowed", "127.0.0.1:8001/", "localhost:8001/", "127.0.0.1:8000/moved"):
    try:
        notifier.notify(urlsplit(f"http://{url}"), "id", "name", "low", "ok", "alarm", "reason", {})
    except OSError as error:
        found.append("refused" if "alarm_receivers" in str(error) else str(error))
print(json.dumps(found))
"""


def test_aodh_posts_only_where_our_rules_allow(sandbox: Sandbox, rendered: dict[str, NodeFile]) -> None:
    install(sandbox, rendered, aodh.GUARD_FOLDER + "/", *logging_of("aodh"))
    variables = environment_of(rendered, "aodh-notifier.service")
    variables["ALARM_RULES"] += " +127.0.0.1:8000"
    said = sandbox.run(sandbox.release.program("aodh-notifier").replace("aodh-notifier", "python"), "-",
                       stdin=NOTIFIER, env=variables)
    assert json.loads(said.splitlines()[-1]) == ["8000/allowed", "refused", "refused", "8000/moved",
                                                 "refused"]


GLANCE = """
import json, threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from webob import Request

class Keystone(BaseHTTPRequestHandler):
    "A token is the name of its role."
    def do_GET(self):
        roles = [self.headers.get("X-Subject-Token", "service"), "reader"]
        domain = dict(id="default", name="Default")
        identity = dict(type="identity", endpoints=[dict(interface="internal", url="http://127.0.0.1:5000/v3")])
        self.send_response(200)
        self.send_header("X-Subject-Token", "service")
        self.end_headers()
        self.wfile.write(json.dumps(dict(
            version=dict(id="v3.14", status="stable", links=[dict(rel="self", href="http://127.0.0.1:5000/v3")]),
            token=dict(expires_at="2100-01-01T00:00:00Z", methods=["password"], catalog=[identity],
                       roles=[dict(id=name, name=name) for name in roles],
                       user=dict(id="u", name="u", domain=domain),
                       project=dict(id="p", name="p", domain=domain)))).encode())
    do_POST = do_GET

threading.Thread(target=HTTPServer(("127.0.0.1", 5000), Keystone).serve_forever, daemon=True).start()
from glance.common import wsgi_app
application = wsgi_app.init_app()

def get(path, **headers):
    response = Request.blank(path, headers={f"X-{name.replace('_', '-')}": value
                                            for name, value in headers.items()}).get_response(application)
    assert response.status_code == 200, response.text
    return response.text

users = {"tenant": dict(Auth_Token="member"), "claim": dict(Auth_Token="member", Service_Roles="service"),
         "two tokens": dict(Auth_Token="member", Service_Token="member"),
         "nova": dict(Auth_Token="member", Service_Token="service"), "admin": dict(Auth_Token="admin")}
found = {name: ["/data/image" in get(path, **headers) for path in ("/v2/images", "/v2/images/IMAGE")]
         for name, headers in users.items()}
found["download"] = get("/v2/images/IMAGE/file", Auth_Token="member")
print(json.dumps(found), flush=True)
import os; os._exit(0)
"""


def test_glance_shows_an_images_url_to_services_but_not_to_its_owner(
        sandbox: Sandbox, rendered: dict[str, NodeFile]) -> None:
    image, data = "7c0c5d0e-5b0e-4c58-9d0b-2f6a3f6f7a10", '{"direct_url": "in the data"}'
    install(sandbox, rendered, glance_rbd.PASTE, glance_rbd.FILTERS + "/", *logging_of("glance"))
    append(sandbox, glance.CONFIG, f"{KEYSTONE}[DEFAULT]\nshow_image_direct_url = true\n"
           "enabled_backends = local:file\n[glance_store]\ndefault_backend = local\n"
           "[local]\nfilesystem_store_datadir = /data\n[paste_deploy]\nflavor = keystone\n")
    sandbox.write("/data/image", data)
    times = {"created_at": "2027-01-01", "updated_at": "2027-01-01"}
    sandbox.insert("glance.images", id=image, owner="p", status="active", visibility="private",
                   size=len(data), **times)
    sandbox.insert("glance.image_locations", image_id=image, value="file:///data/image", status="active",
                   meta_data='{"store": "local"}', **times)
    said = sandbox.run("python", "-", stdin=GLANCE.replace("IMAGE", image),
                       env=environment_of(rendered, glance.UNIT))
    assert json.loads(said.splitlines()[-1]) == {
        **{name: [False, False] for name in ("tenant", "claim", "two tokens")},
        "nova": [True, True], "admin": [True, True], "download": data}


MASAKARI = """
import inspect
from novaclient.v2.servers import Server
from masakari import conf, objects
objects.register_all()
conf.CONF([], project="masakari")
from masakari.engine.drivers.taskflow import base, host_failure

server = Server(None, {"id": "s1", "OS-EXT-STS:vm_state": "active",
                       "OS-EXT-SRV-ATTR:hypervisor_hostname": "cmp1.example.org"}, loaded=True)
class Nova:
    def get_server(self, context, uuid):
        return server

stages = conf.CONF.taskflow_driver_recovery_flows.host_auto_failure_recovery_tasks
tasks = [task for stage in ("pre", "main", "post") for task in base.get_recovery_flow(
    stages[stage], context=None, novaclient=Nova(), update_host_method=None)]
found = {"modules": [type(task).__module__.rpartition(".")[2] for task in tasks],
         "state": tasks[-1]._get_state_and_host_of_instance(None, server),
         "is_used": "self._get_state_and_host_of_instance(" in inspect.getsource(
             host_failure.EvacuateInstancesTask._evacuate_and_confirm)}
"""


def test_masakari_evacuates_with_our_task_which_compares_short_names(
        sandbox: Sandbox, rendered: dict[str, NodeFile]) -> None:
    install(sandbox, rendered, masakari.TASKS + "/")
    [workflow] = (section for section in ini.parse(rendered[masakari.CONFIG].content.decode(),
                                                   ini.Dialect.OSLO).sections
                  if section.name == "taskflow_driver_recovery_flows")
    options = "".join(f"{entry.key} = {entry.value}\n" for entry in workflow.entries)
    append(sandbox, masakari.CONFIG, f"[{workflow.name}]\n{options}")
    assert result(sandbox, masakari.TASKS, MASAKARI) == {
        "modules": ["host_failure", "host_failure", "masakari_evacuate"],
        "state": ["active", "active", "cmp1"], "is_used": True}


TOOZ = """
import inspect
from tooz.drivers import etcd3gw
found = [etcd3gw.LOG.name, inspect.getsource(etcd3gw.Etcd3Driver.heartbeat),
         etcd3gw.Etcd3Driver.GROUP_PREFIX.decode()]
"""


def test_tooz_logs_the_message_that_the_polling_watchdog_waits_for(sandbox: Sandbox,
                                                                   rendered: dict[str, NodeFile]) -> None:
    logger, heartbeat, prefix = result(sandbox, "", TOOZ)
    assert f'*"{logger}"*"Created new lease"*' in rendered[ceilometer_agents.WATCHDOG].content.decode()
    assert "Created new lease" in heartbeat
    assert ceilometer_agents.GROUP.startswith(prefix)


SWIFT = f"""
from swift.common import swob, wsgi
import swift_default_quota
application = wsgi.loadapp("{swift.CONFIG}")
found = {{"health": swob.Request.blank("/healthcheck").get_response(application).status_int}}

def proxy(environ, start_response):
    stored = {{"X-Account-Bytes-Used": "90", "X-Account-Object-Count": "1", "X-Account-Container-Count": "1"}}
    if environ["PATH_INFO"] == "/v1/own":
        stored["X-Account-Sysmeta-Quota-Bytes"] = "1000"
    status = 204 if environ["REQUEST_METHOD"] == "HEAD" else 201
    return swob.Response(status=status, headers=stored)(environ, start_response)

limited = swift_default_quota.filter_factory({{}}, quota_bytes="100")(proxy)
for account, size in (("default", 10), ("default", 11), ("own", 11)):
    upload = swob.Request.blank(f"/v1/{{account}}/container/object", method="PUT", body=b"x" * size)
    found[f"{{account}} {{size}}"] = upload.get_response(limited).status_int
"""


def test_swifts_proxy_starts_with_our_rings_and_enforces_the_default_quota(
        sandbox: Sandbox, rendered: dict[str, NodeFile]) -> None:
    def rings(*arguments: str) -> str:
        return sandbox.run(*sandbox.release.python, RINGS_SCRIPT, *arguments)

    install(sandbox, rendered, "/etc/swift/", "/etc/fournines/tls/", swift.FILTERS + "/", RINGS_SCRIPT)
    sandbox.path("/var/lib/fournines/swift").mkdir(parents=True)
    layout = json.loads(sandbox.path("/etc/swift/fournines-layout.json").read_text())
    sandbox.write("/etc/swift/fournines-layout.json", json.dumps({**layout, "part_power": 4}))
    assert "object: assigned 48 of 48 replicas" in rings("build")
    assert "object: assigned 0 of 48 replicas" in rings("build")
    node = next(iter(layout["devices"])).partition("/")[0]
    assert json.loads(rings("share", node)) == {"nodes": [node], "replicas": 1}
    assert json.loads(rings("handoffs", node)) == {"partitions": 0}
    assert result(sandbox, swift.FILTERS, SWIFT) == {"health": 200, "default 10": 201, "default 11": 413,
                                                     "own 11": 201}


GNOCCHI = """
from unittest import mock
from webob import Request, Response
from gnocchi import service
from gnocchi.rest import app
# In place of Keystone's check, and of the API with its database and Ceph.
mock.patch("keystonemiddleware.auth_token.filter_factory", lambda *_, **__: lambda inner: inner).start()
mock.patch.object(app, "_setup_app", lambda root, **_: Response(root)).start()
application = app.load_app(service.prepare_service([]))
found = [Request.blank(path, method=method, headers={"X-Roles": roles}).get_response(application).status_code
         for roles, method, path in REQUESTS]
"""


def test_only_administrators_store_anything_in_gnocchi(sandbox: Sandbox,
                                                       rendered: dict[str, NodeFile]) -> None:
    install(sandbox, rendered, gnocchi.PASTE, gnocchi.FILTERS + "/")
    sandbox.write(gnocchi.CONFIG, f"[api]\nauth_mode = keystone\npaste_config = {gnocchi.PASTE}\n"
                                  "[indexer]\nurl = mysql://unused\n")
    expected = {
        ("", "GET", "/"): 200, ("", "GET", "/healthcheck"): 200,
        ("member", "GET", "/v1/metric"): 200, ("member", "POST", "/v1/search/resource/generic"): 200,
        ("member", "POST", "/v1/aggregates"): 200, ("member", "DELETE", "/v1/metric/own"): 200,
        ("member", "POST", "/v1/metric"): 403, ("member", "GET", "/v1/metric?_method=post"): 403,
        ("service", "POST", "/v1/batch/resources/metrics/measures?create_metrics=true"): 403,
        ("member,admin", "POST", "/v1/metric"): 200}

    found = result(sandbox, gnocchi.FILTERS, GNOCCHI.replace("REQUESTS", repr(list(expected))))

    assert dict(zip(expected, found, strict=True)) == expected
