"""Our node scripts work with each release's libraries, commands and tables."""

from __future__ import annotations

import json
import re
import subprocess

from fournines.layers.openstack.housekeeping import purge
from fournines.layers.openstack.services import SERVICES
from fournines.on_node.openstack import host_records
from upstream.sandbox import Sandbox

COVERS = ("on_node/drills/node_rpc.py", "on_node/openstack/host_records.py",
          "on_node/openstack/api_records.py", "layers/openstack/services/octavia/__init__.py",
          "on_node/openstack/identity_records.py", "on_node/openstack/purge_deleted_rows",
          "on_node/nova_compute/compute_id.py", "on_node/openstack/load_config.py")
LONG_AGO = "2020-01-01"
FERNET_SETUP = ("keystone-manage", "fernet_setup", "--keystone-user=keystone", "--keystone-group=keystone")


def script(sandbox: Sandbox, path: str, *arguments: str) -> str:
    return sandbox.run("python", f"/source/fournines/{path}", *arguments, env={"PYTHONPATH": "/source"})


def test_the_schemas_are_found_current_and_keystones_records_are_read(sandbox: Sandbox) -> None:
    sandbox.run(*FERNET_SETUP)
    sandbox.run("keystone-manage", "bootstrap", "--bootstrap-password=secret", "--bootstrap-region-id=One",
                "--bootstrap-public-url=http://keystone", user="keystone")
    [(user, role)] = sandbox.sql("SELECT user_id, role.id FROM local_user, role WHERE role.name = 'admin'",
                                 database="keystone")
    sandbox.insert("keystone.project", id="s", name="service", domain_id="default", description="ours")
    sandbox.insert("keystone.assignment", type="UserDomain", actor_id=user, target_id="default", role_id=role)
    sandbox.insert("glance.metadef_namespaces", namespace="OS::Compute")
    databases = {database.name: ":".join((database.package or service.user, database.revisions,
                                          service.config, database.section, database.name))
                 for service in SERVICES if sandbox.path(service.config).exists()
                 for database in service.databases}

    facts = json.loads(script(sandbox, "on_node/openstack/identity_records.py", "facts", *databases.values()))

    schemas = facts.pop("schemas")
    assert schemas.keys() == databases.keys()
    assert [name for name, each in schemas.items() if not each["at"] or each["at"] != each["heads"]] == []
    assert facts == {"mark": "ours", "endpoints": [["identity", "public", "One", "http://keystone"]],
                     "users": ["admin", "admin@Default"], "metadefs": True}


def test_every_services_purge_succeeds_and_removes_old_rows(sandbox: Sandbox) -> None:
    sandbox.run(*FERNET_SETUP)
    sandbox.insert("nova.instances", uuid="old", deleted=1, deleted_at=LONG_AGO)
    sandbox.insert("cinder.backups", id="old", deleted=1, deleted_at=LONG_AGO)
    for name, status, updated in (("old", "DELETED", LONG_AGO), ("recent", "DELETED", "2100-01-01"),
                                  ("used", "ACTIVE", LONG_AGO)):
        sandbox.insert("octavia.load_balancer", id=name, provisioning_status=status, updated_at=updated,
                       operating_status="OFFLINE")
        sandbox.insert("octavia.vip", load_balancer_id=name)
    sandbox.write("/tmp/purge", purge.program(tuple(purge.PURGES)).content.decode())
    said = sandbox.run("sh", "/tmp/purge", *purge.PURGES, env={"KEEP_DAYS": "90"})
    assert [name for name in purge.PURGES if f"{name}: purged" not in said] == []
    for table in ("nova.instances", "nova.shadow_instances", "cinder.backups"):
        assert sandbox.sql(f"SELECT id FROM {table}") == []
    assert sandbox.sql("SELECT id FROM octavia.load_balancer ORDER BY id") == [("recent",), ("used",)]


DELETE_HOST = """
from fournines.on_node.openstack import host_records
class Listed(host_records.Cloud):
    def ask(self, *request):
        return {"services": [{"binary": "cinder-backup", "host": host} for host in ("ctl1", "ctl3")]}
host_records.delete(Listed({"cinder": ""}, "", ["ctl3"]), "project")
"""


def test_the_commands_that_change_the_records_of_hosts_exist(sandbox: Sandbox) -> None:
    for host in ("ctl1", "ctl3"):
        sandbox.insert("cinder.services", host=host, binary="cinder-backup", uuid=f"{host[-1]:0>32}",
                       report_count=0, disabled=0, deleted=0)
    sandbox.python(DELETE_HOST)
    assert sandbox.sql("SELECT host FROM cinder.services WHERE deleted = 0") == [("ctl1",)]
    assert "--instance" in sandbox.run(*host_records.HEAL, "--help")
    assert "--file" in sandbox.run("designate-manage", "pool", "update", "--help", user="designate")


def test_nova_itself_judges_the_options_that_an_operator_sets(sandbox: Sandbox) -> None:
    def refusals(options: dict[tuple[str, str], str]) -> list[str]:
        content = "".join(f"[{section}]\n{name} = {value}\n" for (section, name), value in options.items())
        given = {"service": "nova", "path": "/none", "content": content, "options": list(options)}
        argv = sandbox.command("python", "-Wignore", "/source/fournines/on_node/openstack/load_config.py",
                               env={"LOAD_CONFIG": json.dumps(given)})
        done = subprocess.run(argv, capture_output=True, text=True, timeout=300, check=False)
        assert "Traceback" not in done.stderr
        return re.findall(r"nova refuses \[\w+\] (\w+):", done.stderr)

    parsed = {("compute", "cpu_dedicated_set"): ("2-3", "x"), ("compute", "cpu_shared_set"): ("0-1", "y"),
              ("DEFAULT", "reserved_huge_pages"): ("node:0,size:2048,count:64", "node:0"),
              ("pci", "device_spec"): ('{"vendor_id": "10de"}', "{"),
              ("filter_scheduler", "available_filters"): ("nova.scheduler.filters.all_filters", "no.such"),
              ("filter_scheduler", "weight_classes"): ("nova.scheduler.weights.all_weighers", "no.such")}
    assert refusals({key: valid for key, (valid, _) in parsed.items()}) == []
    assert refusals({key: invalid for key, (_, invalid) in parsed.items()}) == [name for _, name in parsed]
    assert refusals({("DEFAULT", "vif_plugging_timeout"): "soon"}) == ["vif_plugging_timeout"]


def test_a_reinstalled_compute_gets_its_identity_from_placement(sandbox: Sandbox) -> None:
    provider = "00000000-0000-0000-0000-000000000002"
    row = sandbox.insert("placement.resource_providers", uuid=provider, name="cmp1.example", generation=0)
    sandbox.sql("UPDATE placement.resource_providers SET root_provider_id = %s", row)
    sandbox.start("uwsgi", "--plugins=python3", "--http-socket=127.0.0.1:8778", "--module=placement.wsgi.api",
                  f"--virtualenv={sandbox.release.environment.link}", "--env=OS_API__AUTH_STRATEGY=noauth2",
                  "--add-header=Connection: close", log="/tmp/placement.log")
    sandbox.write("/tmp/compute.conf", "[DEFAULT]\nhost = cmp1\n[placement]\nauth_type = admin_token\n"
                                       "token = admin\nendpoint = http://127.0.0.1:8778\n"
                                       "connect_retries = 5\n")
    script(sandbox, "on_node/nova_compute/compute_id.py", "/tmp/compute.conf", "/tmp/compute_id")
    assert sandbox.path("/tmp/compute_id").read_text() == provider


RPC = """
import oslo_messaging
from fournines.on_node.drills import node_rpc
transport, url = node_rpc.connect(oslo_messaging, {"config": "/tmp/compute.conf", "vhost": "drills",
                                                   "user": "drills", "password": "not-secret"})
target = oslo_messaging.Target(topic=node_rpc.TOPIC, server=node_rpc.SERVER)
oslo_messaging.get_rpc_server(transport, target, [node_rpc.Echo()], executor="threading")
oslo_messaging.get_rpc_client(transport, target, timeout=1)
try:
    node_rpc.delete_queues(url)
except ConnectionRefusedError:
    print(url.hosts[0].username, url.virtual_host)
"""


def test_a_drills_rpc_client_gets_as_far_as_the_broker(sandbox: Sandbox) -> None:
    sandbox.write("/tmp/compute.conf", "[DEFAULT]\ntransport_url = rabbit://nova:x@127.0.0.1:5672/nova\n")
    assert sandbox.python(RPC).split() == ["drills", "drills"]
