"""fournines import-secrets."""

from __future__ import annotations

import base64
import json
import re

import pytest

from fournines import cli
from fournines.operations import secret_import

KOLLA = """\
---
docker_registry_password:
keystone_admin_password: 'Hunter2 $5 "admin" #'
nova_database_password: Hunter2nova
nova_api_database_password: Hunter2api
rabbitmq_password: Hunter2broker
rabbitmq_cluster_cookie: Hunter2cookie
glance_keystone_password:
heat_database_password: Hunter2heat
nova_ssh_key:
  private_key: |
    Hunter2
    key
"""


@pytest.fixture
def run(site, capsys):
    site.open("config: {keystone: {ldap: {password: {secret: ldap}}}}")

    def imported(text, *options):
        (site.folder / "in.yml").write_text(text)
        code = cli.run(["import-secrets", str(site.file), "--from", str(site.folder / "in.yml"), *options])
        printed = "".join(capsys.readouterr())
        assert "Hunter2" not in printed
        return code, printed

    return imported


def test_kolla_passwords_reach_the_nodes_and_a_second_run_changes_nothing(site, run):
    code, printed = run(KOLLA + "config.ldap: Hunter2ldap\n", "--json")
    assert (code, json.loads(printed)["unused"]) == (0, ["heat_database_password", "nova_ssh_key"])
    assert "api.glance.identity" in json.loads(printed)["not_in_file"]
    opened = site.open("config: {keystone: {ldap: {password: {secret: ldap}}}}")
    files = {file.path: file.content.decode() for file in opened.blueprint(opened.store()).files["ctl1"]}
    assert all(login in files["/etc/nova/nova.conf"]
               for login in ("nova:Hunter2nova@", "nova_api:Hunter2api@", "nova:Hunter2broker@"))
    assert files["/var/lib/rabbitmq/.erlang.cookie"].strip() == "Hunter2cookie"
    assert "password = Hunter2ldap\n" in files["/etc/keystone/keystone.conf"]
    assert opened.store().get("api.admin") == 'Hunter2 $5 "admin" #'
    stored = opened.secrets_file.read_bytes()
    assert "stored 0 of" in run(KOLLA)[1]
    assert opened.secrets_file.read_bytes() == stored


def test_a_dry_run_stores_nothing(site, run):
    assert "would store" in run(KOLLA, "--dry-run")[1]
    assert not site.open().secrets_file.exists()


def test_a_key_repository_keeps_the_order_of_its_keys(site, run):
    keys = {number: base64.urlsafe_b64encode(bytes([number]) * 32).decode() for number in (0, 9, 10)}
    (site.folder / "keys").mkdir()
    for number, key in keys.items():
        (site.folder / "keys" / str(number)).write_text(key)
    assert run("api.keystone.fernet-keys: keys")[0] == 0
    assert json.loads(site.open().store().get("api.keystone.fernet-keys")) == list(keys.values())


def test_generated_secrets_are_replaced_only_on_request_and_before_an_apply(site, run, monkeypatch):
    opened = site.open()
    opened.secrets(opened.store())
    assert "add --replace" in run(KOLLA)[1]
    assert run(KOLLA, "--replace")[0] == 0
    monkeypatch.setattr(secret_import, "last_run", lambda state: state)
    assert "has been applied" in run("api.admin: Hunter2again", "--replace")[1]
    assert opened.store().get("api.admin").startswith("Hunter2 ")


@pytest.mark.parametrize(("line", "said"), [
    ("api.admn: Hunter2admin", "did you mean api.admin?"),
    ("host.owner: Hunter2owner", "no secret of that name"),
    ("nova_database_password: Hunter2@db", "in.yml:2: nova_database_password is used in URLs"),
    ("api.admin: Hunter2", "not 8 to 72 bytes"),
    ("api.admin: [Hunter2]", "is not text"),
    ("api.admin: *Hunter2", "in.yml:2:12: the alias has no anchor"),
    ("api.admin: !Hunter2", "put the text in quotes"),
    ("api.admin:\u00a0Hunter2admin", "in.yml:2:11: YAML does not take the no-break space"),
    ("api.admin: \u00a0Hunter2admin", "in.yml:2:12: YAML does not take the no-break space"),
    ("api.admin: !vault $ANSIBLE_VAULT;1.1;AES256", "ansible-vault view"),
    ("api.keystone.credential-keys: [Hunter2, Hunter2]", "not two or more Fernet keys"),
    ("api.keystone.credential-keys: Hunter2", "cannot be read"),
])
def test_a_wrong_file_stores_nothing(site, run, line, said):
    code, printed = run(f"rabbitmq_password: Hunter2broker\n{line}\n")
    assert code == 1
    assert said in printed
    assert not site.open().secrets_file.exists()


@pytest.mark.parametrize("character", ['"', "\\", "$", ":"])
def test_a_secret_that_its_file_cannot_hold_is_refused(tmp_path, capsys, character):
    file, source = tmp_path / "cluster.yaml", tmp_path / "in.yml"
    assert cli.run(["init", str(file)]) == 0
    file.write_text(re.sub(r"(?m)^  api:.*\n(?:    .*\n)*", "  api: {services: [keystone], openid_connect: "
                           "{issuer: 'https://id.example.org', client_id: cloud}}\n", file.read_text()))
    source.write_text(f"openid.client: 'Hunter2{character}'\n")
    assert cli.run(["import-secrets", str(file), "--from", str(source)]) == 1
    printed = capsys.readouterr().err
    assert "openid.client: character 8" in printed
    assert "Hunter2" not in printed
    assert not (tmp_path / ".fournines").exists()
