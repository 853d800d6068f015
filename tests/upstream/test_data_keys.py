"""Each release's commands move Keystone's and Barbican's rows to a new key, and our count agrees."""

from __future__ import annotations

from dataclasses import dataclass, replace

import pytest

from fournines.blueprint.requests import RunInUnit
from fournines.cluster.fernet import FernetKeys
from fournines.cluster.secrets import fernet_key
from fournines.engine.compile import exchange
from fournines.layers import LAYERS
from fournines.layers.common.layer import Site
from fournines.layers.openstack import data_keys
from fournines.layers.openstack.data_keys import BARBICAN, KEYSTONE, DataKeys, OtherRows
from fournines.layers.openstack.services import barbican, keystone
from fournines.operations.context import Opened, placeholder
from upstream.sandbox import PASSWORD, Sandbox

COVERS = ("on_node/openstack/encrypted_rows.py", "layers/openstack/data_keys.py")

# Each program stores a value if it is given one, and otherwise prints what is stored.
KEYSTONE_PROGRAM = """
import sys
import keystone.conf
from keystone.server import backends
keystone.conf.configure()
keystone.conf.CONF([], project="keystone")
api = backends.load_backends()["credential_api"]
for value in sys.argv[1:]:
    api.create_credential("one", {"id": "one", "user_id": "u", "project_id": "p", "type": "ec2",
                                  "blob": {"secret": value}})
print(api.get_credential("one")["blob"]["secret"])
"""
BARBICAN_PROGRAM = """
import sys
from barbican.common import resources
from barbican.model import repositories
from barbican.plugin import store_crypto
from barbican.plugin.crypto import base, simple_crypto
repositories.setup_database_engine_and_factory()
plugin = simple_crypto.SimpleCryptoPlugin()
_, kek = store_crypto._find_or_create_kek_objects(plugin, resources.get_or_create_project("p"))
repositories.commit()
for value in sys.argv[1:]:
    with open("/tmp/secret", "wb") as file:
        file.write(plugin.encrypt(base.EncryptDTO(value.encode()), kek, "p").cypher_text)
with open("/tmp/secret", "rb") as file:
    print(plugin.decrypt(base.DecryptDTO(file.read()), kek, None, "p").decode())
"""


@dataclass
class Controller:
    """Runs our requests for one service in the sandbox, with the sandbox's database."""

    sandbox: Sandbox
    site: Site
    keys: DataKeys

    @staticmethod
    def of(sandbox: Sandbox, opened: Opened, keys: DataKeys) -> Controller:
        asked = exchange(opened.cluster, opened.timers, LAYERS)
        secrets = {need.name: placeholder(need) for need in asked.secrets}
        return Controller(sandbox, Site(opened.cluster, opened.timers, secrets, asked), keys)

    @property
    def database(self) -> dict[str, str]:
        name = self.keys.service.name
        return {"OS_DATABASE__CONNECTION": f"mysql+pymysql://{name}:{PASSWORD}@127.0.0.1/{name}?charset=utf8"}

    def install(self, keys: FernetKeys) -> None:
        self.site = replace(self.site, secrets={**self.site.secrets, self.keys.secret: keys.as_json()})
        if self.keys is KEYSTONE:
            for file in keystone.keys(self.site):
                self.sandbox.write(file.path, file.content.decode())
            self.sandbox.run("chown", "-R", "keystone:", keystone.CREDENTIAL_KEYS)
            return
        rendered = barbican.files(self.site, self.site.cluster.controllers[0])[0].content.decode()
        section = rendered[rendered.index("[simple_crypto_plugin]"):]
        url = self.database["OS_DATABASE__CONNECTION"]
        self.sandbox.write(barbican.CONFIG, f"[database]\nconnection = {url}\n{section}")

    def encrypt_again(self) -> None:
        ((request,),) = data_keys.encrypt_again(self.site, self.keys).steps[-1].do.values()
        assert isinstance(request, RunInUnit)
        self.sandbox.run(*request.argv, user=request.user, env=self.database)

    def other_rows(self) -> OtherRows:
        probe = data_keys.probe(self.site, self.keys)
        (request,) = probe.requests.values()
        printed = self.sandbox.run(*request.argv, stdin=request.stdin, env={**request.env, **self.database})
        return probe.parse({"stdout": printed})


def new_keys() -> FernetKeys:
    return FernetKeys((fernet_key(), fernet_key()))


@pytest.mark.parametrize(("keys", "program"), [(KEYSTONE, KEYSTONE_PROGRAM), (BARBICAN, BARBICAN_PROGRAM)],
                         ids=["keystone", "barbican"])
def test_a_value_is_readable_after_all_keys_are_replaced(sandbox: Sandbox, everything: Opened, keys: DataKeys,
                                                         program: str) -> None:
    controller, former = Controller.of(sandbox, everything, keys), new_keys()
    controller.install(former)
    sandbox.python(program, "made-up")
    assert controller.other_rows().count == 0
    present = former
    for _ in range(former.rotations_to_drop(former.keys)):
        present = present.rotated(fernet_key(), present.capacity)
        controller.install(present)
        assert controller.other_rows().count == 1
        controller.encrypt_again()
        assert controller.other_rows().count == 0
    assert set(present.keys).isdisjoint(former.keys)
    assert sandbox.python(program).split()[-1] == "made-up"


def test_a_kek_that_rewrap_pkek_skips_without_failing_is_named(sandbox: Sandbox, everything: Opened) -> None:
    controller = Controller.of(sandbox, everything, BARBICAN)
    controller.install(new_keys())
    sandbox.python(BARBICAN_PROGRAM, "made-up")
    [(kek,)] = sandbox.sql("SELECT id FROM barbican.kek_data")
    sandbox.run("barbican-manage", "simple_crypto", "new_pkek", "--project", "unused", user="barbican")
    controller.install(new_keys())
    controller.encrypt_again()
    assert controller.other_rows() == OtherRows(1, kek)
