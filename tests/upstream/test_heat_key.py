"""What each release's Heat has encrypted, it reads with a new key once our script has run."""

from __future__ import annotations

import json
from dataclasses import replace

from fournines.blueprint.requests import Run
from fournines.engine.compile import exchange
from fournines.layers import LAYERS
from fournines.layers.common.layer import Site
from fournines.layers.openstack.services import heat
from fournines.layers.openstack.services.heat import encryption
from fournines.layers.openstack.services.heat.encryption import Values
from fournines.operations.context import Opened, placeholder
from upstream.sandbox import PASSWORD, Sandbox

COVERS = ("on_node/openstack/heat_key.py",)

OLD, NEW, LOST = "o" * 32, "n" * 32, "l" * 32
DATABASE = {"OS_DATABASE__CONNECTION": f"mysql+pymysql://heat:{PASSWORD}@127.0.0.1/heat?charset=utf8"}
VALUES = ["trust", "pässword", "data", {"a": [1]}, {"b": 2}, {"hidden": "parameter", "shown": ["x", "y"]}]
# With the key and "write", it stores one value in each column. It prints what Heat reads there.
PROGRAM = """
import json, sys
from oslo_config import cfg
from heat.common import context, crypt
from heat.db import api
from heat.objects import raw_template, resource, resource_properties_data
cfg.CONF([], project="heat")
cfg.CONF.set_override("auth_encryption_key", sys.argv[1])
cfg.CONF.set_override("encrypt_parameters_and_properties", True)
admin, Properties = context.get_admin_context(), resource_properties_data.ResourcePropertiesData
if sys.argv[2:]:
    environment = {"parameters": {"hidden": crypt.encrypt("parameter"), "shown": ["x", "y"]},
                   "encrypted_param_names": ["hidden"]}
    template = api.raw_template_create(admin, {"template": {}, "environment": environment})
    stack = api.stack_create(admin, {"raw_template_id": template.id, "disable_rollback": True})
    made = api.resource_create(admin, {"stack_id": stack.id, "properties_data_encrypted": True,
                                       "properties_data": crypt.encrypted_dict({"b": 2})})
    ids = [api.user_creds_create(context.RequestContext(is_admin=False, **login))["id"]
           for login in ({"trust_id": "trust"}, {"password": "pässword"})]
    api.resource_data_set(admin, made.id, "secret", "data", redact=True)
    api.resource_data_set(admin, made.id, "plain", "text")
    ids += [made.id, Properties.create(admin, {"a": [1]}).id, template.id]
    json.dump(ids, open("/tmp/ids", "w"))
trust, password, made, properties, template = json.load(open("/tmp/ids"))
admin = context.get_admin_context()
print(json.dumps([api.user_creds_get(admin, trust)["trust_id"],
                  api.user_creds_get(admin, password)["password"],
                  api.resource_data_get(admin, made, "secret"), Properties.get_by_id(admin, properties).data,
                  resource.Resource.get_obj(admin, made).properties_data,
                  raw_template.RawTemplate.get_by_id(admin, template).environment["parameters"]]))
"""
# The modules that encrypt, each with the number of its calls.
CALLERS = """
import json, pathlib, re, heat
root = pathlib.Path(heat.__file__).parent
calls = {str(path.relative_to(root)): len(re.findall(r"\\bcrypt\\.encrypt(?:ed_dict)?\\(", path.read_text()))
         for path in root.rglob("*.py") if "tests" not in path.parts}
print(json.dumps({name: count for name, count in calls.items() if count}))
"""


def site_of(opened: Opened) -> Site:
    asked = exchange(opened.cluster, opened.timers, LAYERS)
    secrets = {need.name: placeholder(need) for need in asked.secrets}
    return Site(opened.cluster, opened.timers, {**secrets, heat.KEY_SECRET: NEW}, asked)


def run(sandbox: Sandbox, request: object, accept: int = 0) -> str:
    assert isinstance(request, Run)
    request = replace(request, env={**request.env, **DATABASE})
    return sandbox.run(*request.argv, stdin=request.stdin, env=request.env, accept=(accept,))


def count(sandbox: Sandbox, site: Site) -> Values:
    probe = encryption.probe(site, [OLD])
    (request,) = probe.requests.values()
    return probe.parse({"stdout": run(sandbox, request)})


def encrypt(sandbox: Sandbox, site: Site, accept: int = 0) -> None:
    ((request,),) = encryption.encrypt_again(site, [OLD]).steps[-1].do.values()
    run(sandbox, request, accept)


def read(sandbox: Sandbox, key: str, *write: str) -> object:
    return json.loads(sandbox.python(PROGRAM, key, *write).splitlines()[-1])


def test_all_values_move_to_the_new_key_or_none(sandbox: Sandbox, everything: Opened) -> None:
    site = site_of(everything)
    assert read(sandbox, OLD, "write") == VALUES
    assert count(sandbox, site) == Values(len(VALUES), 0, "")
    sandbox.sql("CREATE TRIGGER heat.refuse BEFORE UPDATE ON heat.raw_template FOR EACH ROW "
                "SIGNAL SQLSTATE '45000'")
    encrypt(sandbox, site, accept=1)
    assert count(sandbox, site).former == len(VALUES)
    sandbox.sql("DROP TRIGGER heat.refuse")
    encrypt(sandbox, site)
    assert count(sandbox, site) == Values(0, 0, "")
    assert read(sandbox, NEW) == VALUES


def test_values_of_an_unknown_key_are_named_and_stay(sandbox: Sandbox, everything: Opened) -> None:
    site = site_of(everything)
    read(sandbox, LOST, "write")
    odd = {"parameters": {"a": ["no_decrypt", 1], "b": 3}, "encrypted_param_names": ["a", "b", "c", {}]}
    sandbox.insert("heat.raw_template", environment=json.dumps(odd))
    encrypt(sandbox, site)
    found = count(sandbox, site)
    assert (found.former, found.unreadable) == (0, len(VALUES) + 1)
    assert found.named.startswith("user_creds ")
    assert read(sandbox, LOST) == VALUES


def test_heat_encrypts_in_no_further_place(sandbox: Sandbox) -> None:
    """For a new call, find its column, and add that to the script and to the program above."""
    assert json.loads(sandbox.python(CALLERS)) == {
        "db/api.py": 5, "objects/raw_template.py": 1, "objects/resource.py": 1,
        "objects/resource_properties_data.py": 1}
