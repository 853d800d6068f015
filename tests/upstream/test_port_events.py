"""The real Neutron and OVN: a port's event that went to a dead worker is repeated, and then reaches Nova."""

from __future__ import annotations

import json
import uuid
from collections.abc import Callable
from contextlib import suppress

from fournines.layers.openstack.services import neutron
from fournines.on_node.ovn.repeat_port_events import LAST_POLL, POLL_S
from lab.conftest import eventually
from upstream.sandbox import Sandbox

COVERS = ("on_node/ovn/repeat_port_events.py", "on_node/openstack/uwsgi_exit.py")
LOG, DEAD_WORKERS = "/tmp/neutron.log", 2000
SETTINGS = """
[DEFAULT]
use_stderr = true
auth_strategy = noauth
core_plugin = ml2
service_plugins = ovn-router
api_workers = 1
api_paste_config = {root}/etc/neutron/api-paste.ini
[oslo_concurrency]
lock_path = /tmp
[nova]
auth_type = admin_token
endpoint = http://127.0.0.1:8774/v2.1
token = none
[ml2]
type_drivers = geneve
tenant_network_types = geneve
project_network_types = geneve
mechanism_drivers = ovn
[ml2_type_geneve]
vni_ranges = 1:10
max_header_size = 38
[ovn]
ovn_nb_connection = unix:/var/run/ovn/ovnnb_db.sock
ovn_sb_connection = unix:/var/run/ovn/ovnsb_db.sock
"""
# A worker would otherwise keep its copy of the hash ring for a minute.
APPLICATION = """
from neutron.common.ovn import constants
constants.HASH_RING_CACHE_TIMEOUT = 0
from neutron.wsgi.api import application
"""
NOVA = """
from http.server import BaseHTTPRequestHandler, HTTPServer
class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        print(self.rfile.read(int(self.headers["Content-Length"])).decode(), flush=True)
        self.send_error(404)
HTTPServer(("127.0.0.1", 8774), Handler).serve_forever()
"""
REQUEST = """
import sys
from fournines.on_node.lib.rest import ask, json
path, body = sys.argv[1:]
headers = {"X-Roles": "admin,service", "X-Project-Id": "p1", "X-User-Id": "u1"}
print(json.dumps(ask("POST", f"http://127.0.0.1:9696/v2.0/{path}", json.loads(body), headers, 120)[0]))
"""
POLLS = """
import sys
from collections import Counter
from fournines.on_node.lib.daemon import UnitStatus
from fournines.on_node.ovn import repeat_port_events
polls, status = Counter(), UnitStatus(patience_s=0)
repeat_port_events.missed_ports(status)   # it raises what poll would only note
for _ in range(int(sys.argv[1])):
    repeat_port_events.poll(polls, status)
"""


def start_neutron(sandbox: Sandbox) -> None:
    root = sandbox.release.environment.link
    sandbox.run("/usr/share/ovn/scripts/ovn-ctl", "start_northd")
    sandbox.run("ovn-sbctl", "chassis-add", "cmp1", "geneve", "127.0.0.1", "--", "set", "chassis", "cmp1",
                "hostname=cmp1", "--", "--id=@chassis", "get", "chassis", "cmp1", "--", "create",
                "chassis_private", "name=cmp1", "chassis=@chassis")
    sandbox.write(neutron.ML2, SETTINGS.format(root=root))
    sandbox.write("/tmp/application.py", APPLICATION)
    sandbox.write("/tmp/uwsgi.ini", "[uwsgi]\nstart-time = %t\n")
    sandbox.start("python", "-c", NOVA, log="/tmp/nova.log")
    sandbox.start("uwsgi", "--plugins=python3", "--http-socket=127.0.0.1:9696", f"--virtualenv={root}",
                  "--master", "--lazy-apps", "--enable-threads", "--need-app", "--die-on-term",
                  "--skip-atexit-teardown", "--import=/source/fournines/on_node/openstack/uwsgi_exit.py",
                  "--ini=/tmp/uwsgi.ini", "--pidfile=/tmp/uwsgi.pid", "--wsgi-file=/tmp/application.py",
                  f"--pyargv={' '.join(neutron.ARGUMENTS)}", log=LOG)
    eventually(lambda: "WSGI app 0" in sandbox.path(LOG).read_text(), "Neutron has started", 120)


def create(sandbox: Sandbox, kind: str, **fields: object) -> str:
    created = sandbox.python(REQUEST, f"{kind}s", json.dumps({kind: {"project_id": "p1", **fields}}))
    return str(json.loads(created)[kind]["id"])


def repeat_until(sandbox: Sandbox, holds: Callable[[], bool]) -> None:
    """As the daemon does, because ovsdb-server may merge the two changes of one attempt."""
    for attempt in range(LAST_POLL):
        assert "repeating its event" in sandbox.python(POLLS, "3") or attempt
        with suppress(AssertionError):
            eventually(holds, "the event has arrived", POLL_S / 2)
            return
    raise AssertionError("the event has never arrived")


def test_a_port_whose_event_went_to_a_dead_worker_becomes_active(sandbox: Sandbox) -> None:
    start_neutron(sandbox)
    network = create(sandbox, "network")
    instance = {"device_owner": "compute:nova", "device_id": str(uuid.uuid4()), "binding:host_id": "cmp1"}
    port, never_plugged = (create(sandbox, "port", network_id=network, **instance) for _ in range(2))

    def status(of: str) -> str:
        return str(sandbox.sql("SELECT status FROM neutron.ports WHERE id = %s", of)[0][0])

    def plugged_events() -> int:
        return sandbox.path("/tmp/nova.log").read_text().count("network-vif-plugged")

    # So many that the live worker has next to no share.
    sandbox.sql("INSERT INTO ovn_hash_ring (node_uuid, group_name, hostname, created_at, updated_at)"
                " SELECT UUID(), 'mechanism_driver', 'lost', UTC_TIMESTAMP(), UTC_TIMESTAMP()"
                f" FROM seq_1_to_{DEAD_WORKERS}", database="neutron")
    sandbox.run("ovn-sbctl", "lsp-bind", port, "cmp1", "--", "set", "port_binding", port, "up=true")
    sandbox.run("ovn-nbctl", "--timeout=60", "wait-until", "logical_switch_port", port, "up=true")
    assert sandbox.python(POLLS, "2") == ""
    assert status(port) == "DOWN"

    sandbox.sql("DELETE FROM neutron.ovn_hash_ring WHERE hostname = 'lost'")
    repeat_until(sandbox, lambda: status(port) == "ACTIVE")
    eventually(lambda: plugged_events() > 0, "Nova is told")
    assert sandbox.python(POLLS, "3") == ""

    told = plugged_events()
    sandbox.insert("nova.instances", uuid=instance["device_id"], task_state="spawning", deleted=0)
    repeat_until(sandbox, lambda: plugged_events() > told)
    assert (status(port), status(never_plugged)) == ("ACTIVE", "DOWN")
    assert "fournines" not in sandbox.run("ovn-nbctl", "list", "logical_switch_port")

    sandbox.run("sh", "-c", "kill $(cat /tmp/uwsgi.pid)")
    eventually(lambda: not sandbox.sql("SELECT hostname FROM neutron.ovn_hash_ring"),
               "the stopped worker has left the hash ring")
