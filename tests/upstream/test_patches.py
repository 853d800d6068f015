"""What Fournines changes in upstream's programs. Each test shows that the stock program needs it."""

from __future__ import annotations

import pytest

from fournines.distros import Patch
from fournines.layers.openstack.services import designate

COVERS = ("on_node/nova_compute/nova_compute.py", "on_node/openstack/ceilometer_polling.py",
          "on_node/openstack/octavia_providers.py", "on_node/openstack/designate_central.py",
          "on_node/openstack/nova_hostnames.py", "on_node/openstack/fournines_tls_errors.py")
NOVA = """
import os, threading
os.environ["OS_NOVA_DISABLE_EVENTLET_PATCHING"] = "false"
import {module}
from nova import config, thread_pool_factory
from nova.virt.libvirt import host
config.parse_args(["nova-compute"], configure_db=False, init_rpc=False)
connection = host.Host("test:///default")
connection.initialize()
connection.cleanup()
stopped = threading.Event()
threading.Thread(target=lambda: (thread_pool_factory.shutdown_all_executors(), stopped.set())).start()
print("works" if stopped.wait(5) else "waits", flush=True)
os._exit(0)
"""
CEILOMETER = """
import json, threading
from http.server import BaseHTTPRequestHandler, HTTPServer
import {module}
from ceilometer import cinder_client, service

URL = "http://127.0.0.1:8776"
CATALOG = [dict(type="volumev3", endpoints=[dict(interface="internal", url=URL + "/v3/p")])]
VERSION = dict(id="v3.0", status="CURRENT", min_version="3.0", version="3.71",
               links=[dict(rel="self", href=URL + "/v3/")])

class Cloud(BaseHTTPRequestHandler):
    def do_POST(self):
        self.answer(token=dict(expires_at="2100-01-01T00:00:00Z", project=dict(id="p"), catalog=CATALOG))

    def do_GET(self):
        self.answer(versions=[VERSION], volumes=[dict(id="works")])

    def answer(self, **body):
        self.send_response(200)
        self.send_header("X-Subject-Token", "token")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

threading.Thread(target=HTTPServer(("127.0.0.1", 8776), Cloud).serve_forever, daemon=True).start()
try:
    conf = service.prepare_service([], ["/tmp/ceilometer.conf"])
    print(cinder_client.Client(conf).list_volumes()[0].id)
except Exception as error:
    print(type(error).__name__)
"""
CREDENTIALS = """[service_credentials]
auth_type = v3password
auth_url = http://127.0.0.1:8776/v3
user_id = u
password = p
project_id = p
interface = internal
"""
OCTAVIA = """
import {module}
from octavia.api import app
from octavia.api.drivers import driver_factory
from octavia.common import service
service.prepare_service(["octavia-api"])
app.CONF.set_override("enabled_provider_drivers", dict(works="cannot be loaded"), "api_settings")
app._init_drivers()
print(*driver_factory.get_providers() or ["dropped"])
"""


@pytest.mark.parametrize(("patch", "program", "ours", "stock", "fault"), [
    (Patch.CEILOMETER, CEILOMETER, "openstack.ceilometer_polling", "ceilometer", "ServiceDisabledException"),
    (Patch.OCTAVIA, OCTAVIA, "openstack.octavia_providers", "octavia", "dropped"),
], ids=["ceilometer", "octavia"])
def test_a_patch_removes_its_fault(sandbox, patch, program, ours, stock, fault):
    if patch not in sandbox.release.patches:
        pytest.skip("this release runs the stock program")
    sandbox.write("/tmp/ceilometer.conf", CREDENTIALS)
    outcomes = [sandbox.python(program.format(module=module)).split()[-1]
                for module in (stock, f"fournines.on_node.{ours}")]
    assert outcomes == [fault, "works"]


def test_the_patched_nova_compute_stops(sandbox):
    """Nova 34.0 waits for its libvirt threads without the patch. The locked 34.1 ends them itself."""
    if Patch.NOVA_COMPUTE not in sandbox.release.patches:
        pytest.skip("this release runs the stock program")
    patched = NOVA.format(module="fournines.on_node.nova_compute.nova_compute")
    assert sandbox.python(patched).split()[-1] == "works"


HOSTNAMES = """
import os, sys
sys.argv = ["nova-api"]
os.environ["OS_NOVA_CONFIG_FILES"] = f"{{sys.prefix}}/etc/nova/api-paste.ini;nova.conf"
import {module}
from nova import utils
from neutron_lib.api.validators import dns
names = [utils.sanitize_hostname(name) for name in ("B\\xfcro 1", "Stra\\xdfe", "Web_2")]
print("refused" if dns._validate_dns_format(names[0]) else ",".join(names), flush=True)
os._exit(0)
"""


def test_neutron_accepts_the_host_name_of_a_server_with_an_accent(sandbox):
    outcomes = [sandbox.python(HOSTNAMES.format(module=module)).split()[-1]
                for module in ("nova.wsgi.osapi_compute", "fournines.on_node.openstack.nova_hostnames")]
    assert outcomes == ["refused", "buro-1,strasse,web-2"]


DESIGNATE = """
import os, sys
from pathlib import Path
from {module} import main
from designate import coordination, rpc

get_server, served = rpc.get_server, []
rpc.get_server = lambda *arguments: served.append(os.getpid()) or get_server(*arguments)

def connect(self):
    Path("/tmp/outcome").write_text("works" if served == [os.getpid()] else "another process")
    os.kill(parent, 9)
    os._exit(0)

coordination.Coordination.start, parent, sys.argv = connect, os.getpid(), ["designate-central"]
main()
"""


def test_the_process_of_designate_that_takes_requests_has_the_locks(sandbox, everything):
    def outcome(module):
        said = sandbox.run("sh", "-c", "rm -f /tmp/outcome; timeout 200 python -B - 2>&1; true",
                           stdin=DESIGNATE.format(module=module), env={"PYTHONPATH": "/source"})
        return sandbox.path("/tmp/outcome").read_text() if sandbox.path("/tmp/outcome").exists() else said

    sandbox.write(designate.CONFIG,
                  sandbox.path(designate.CONFIG).read_text() + "[service:central]\nworkers = 1\n")
    paths = [file.path for file in everything.blueprint_with_placeholders().files["ctl1"]]
    is_patched = "/usr/lib/fournines/bin/designate-central" in paths
    assert outcome("designate.cmd.central") == ("another process" if is_patched else "works")
    assert outcome("fournines.on_node.openstack.designate_central") == "works"


DEAD_CONNECTION = """
{prelude}
import contextlib, socket, ssl, struct, threading
server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
server.load_cert_chain("/tmp/tls.pem")
client = ssl.create_default_context(cafile="/tmp/tls.pem")
listener = socket.create_server(("127.0.0.1", 0))

def pair():
    accepted = []
    thread = threading.Thread(
        target=lambda: accepted.append(server.wrap_socket(listener.accept()[0], server_side=True)))
    thread.start()
    near = client.wrap_socket(socket.create_connection(listener.getsockname()), server_hostname="test")
    thread.join()
    return near, accepted[0]

(dead, gone), (healthy, far) = pair(), pair()
far.send(b"session tickets are read first")
healthy.recv(100)
gone.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
gone.close()
for _ in range(3):
    with contextlib.suppress(OSError):
        dead.send(b"request")
healthy.settimeout(0.1)
try:
    healthy.recv(1)
except OSError as error:
    print("waits" if isinstance(error, TimeoutError) else "fails")
"""


@pytest.mark.parametrize("threads", ["", "import eventlet; eventlet.monkey_patch()"])
def test_a_dead_tls_connection_fails_no_healthy_one(sandbox, threads):
    sandbox.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-subj", "/CN=test",
                "-keyout", "/tmp/tls.pem", "-out", "/tmp/tls.pem")
    hook = "from fournines.on_node.openstack.fournines_tls_errors import install; install()\n"
    outcomes = [sandbox.python(DEAD_CONNECTION.format(prelude=prelude + threads)).split()[-1]
                for prelude in ("", hook)]
    assert outcomes == ["fails", "waits"]
