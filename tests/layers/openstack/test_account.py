"""Fournines's own Keystone account, and the administrator that it no longer needs."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
import threading
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
import pytest

from fournines.blueprint.snapshot import Absent, Snapshot
from fournines.drills.clients.workloads.http import log_in
from fournines.drills.model.settings import KeystoneSettings
from fournines.errors import SecretsError
from fournines.layers.openstack import health, procedures
from fournines.layers.openstack.services.keystone import account, records
from fournines.on_node.lib.keystone import cached_login
from fournines.on_node.openstack import host_records, synthetic_check
from fournines.operations.secret_import import keystone_password

from .sites import with_secret
from .test_procedures import complete, unless


class Keystone(BaseHTTPRequestHandler):
    """A token is the name of its user. ``server.status`` is for a login that does not match."""

    def do_GET(self):
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        user = json.loads(sent)["auth"]["identity"]["password"]["user"] if sent else {}
        self.server.tried += [user["name"]] if user else []
        matches = not user or self.server.passwords.get(user["name"]) == user["password"]
        self.send_response(200 if matches else self.server.status)
        self.send_header("X-Subject-Token", user.get("name", ""))
        self.end_headers()
        self.wfile.write(json.dumps({"token": {"user": {"id": "u"}, "project": {"id": "p"}}}).encode())

    do_POST = do_GET

    def log_message(self, *_):
        pass


@pytest.fixture
def keystone():
    with ThreadingHTTPServer(("127.0.0.1", 0), Keystone) as made:
        made.passwords, made.tried, made.status = {}, [], 401
        made.url = f"http://127.0.0.1:{made.server_port}"
        thread = threading.Thread(target=made.serve_forever, args=(0.01,))
        thread.start()
        yield made
        made.shutdown()
        thread.join()


async def as_drill(url, login):
    async with httpx.AsyncClient(trust_env=False) as web:
        return await log_in(web, KeystoneSettings(url, **login["own"], fallback_user=login["user"],
                                                  fallback_password=login["password"]))


CLIENTS = {
    "probe": lambda url, login, folder: cached_login({**login, "url": url}, folder / "token").text,
    "removal": lambda url, login, _: host_records.log_in({**login, "url": url}).text,
    "check": lambda url, login, folder: synthetic_check.log_in(
        {"routes": {"vip": {"identity": url, "is_public": False}}, "users": {"admin": login},
         "tokens": folder, "timeout_s": 30}, "vip", "admin").text,
    "drill": lambda url, login, _: asyncio.run(as_drill(url, login))}


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize(("user", "tried"), [("fournines", ["fournines"]), ("admin", ["fournines", "admin"])])
def test_the_administrator_is_tried_only_without_the_own_user(site, keystone, tmp_path, client, user, tried):
    keystone.passwords[user] = site.secret(f"api.{user}")
    assert CLIENTS[client](keystone.url, records.privileged_login(site), tmp_path) == user
    assert keystone.tried == tried


@pytest.mark.parametrize(("exists", "status", "found"), [(True, 401, True), (False, 401, False),
                                                         (False, 503, Absent)])
def test_only_status_401_counts_as_a_refused_password(site, keystone, tmp_path, exists, status, found):
    keystone.status = status
    keystone.passwords = {"fournines": site.secret("api.fournines")} if exists else {}
    request = account.probe(site).requests["ctl1"]
    settings = {**json.loads(request.env["FOURNINES_CHECK"]), "tokens": str(tmp_path)}
    settings["routes"]["member"]["identity"] = keystone.url
    settings["routes"]["member"]["requests"]["keystone"]["origin"] = keystone.url
    done = subprocess.run([sys.executable, "-"], input=request.stdin, capture_output=True, text=True,
                          env={"FOURNINES_CHECK": json.dumps(settings)}, check=True)
    accepted = account.parse_accepted({"stdout": done.stdout})
    assert found in (accepted, type(accepted))


def seen(site, facts, accepted):
    values = {records.FACTS: facts, account.ACCEPTED: accepted}
    return Snapshot(dict.fromkeys(site.controllers, values), {})


def needed(site, snapshot):
    return [name for name in (procedures.BOOTSTRAP, account.CREATE_ADMINISTRATOR, procedures.RECORD)
            if not unless(site, name).evaluate(snapshot, "ctl1").truth]


def test_an_earlier_versions_cluster_is_healthy_and_gets_the_account(site):
    former = replace(complete(site), users=("admin", "drills", "glance"),   # as commit c6e3e032 wrote it
                     mark="Accounts of the services, made by Fournines (e2b6e1b2be3542ae)")
    snapshot = seen(site, former, False)
    of_records = [each for each in health.invariants(site)
                  if "endpoints" in each.name or "catalog" in each.name]
    assert [each.holds.evaluate(snapshot, "").truth for each in of_records] == [True, True]
    assert account.invariant(site).holds.evaluate(snapshot, "").truth is False
    assert needed(site, snapshot) == [procedures.BOOTSTRAP, procedures.RECORD]


def test_the_administrator_is_created_only_in_a_new_cloud(site):
    without = replace(complete(site), users=("drills", "fournines", "glance"))
    assert needed(site, seen(site, without, True)) == []
    assert account.CREATE_ADMINISTRATOR in needed(site, seen(site, replace(without, mark=""), Absent("down")))


def test_the_own_password_is_set_again_only_if_keystone_refuses_it(site):
    assert needed(site, seen(site, complete(site), False)) == [procedures.BOOTSTRAP]
    assert needed(site, seen(site, complete(site), Absent("down"))) == []


def test_only_its_creation_depends_on_the_administrators_password(site):
    other = with_secret(site, records.ADMIN_SECRET, "another")
    assert [one.name for one, two in zip(procedures.steps(site), procedures.steps(other), strict=True)
            if (one.do, str(one.unless)) != (two.do, str(two.unless))] == [account.CREATE_ADMINISTRATOR]
    (request,) = account.set_administrators_password(other).steps[0].do["ctl1"]
    assert (request.argv[3], request.env["OS_BOOTSTRAP_PASSWORD"]) == ("admin", "another")


def test_a_password_file_has_one_line(tmp_path):
    (file := tmp_path / "password").write_text("pässwörd $1 \n")
    assert keystone_password(file) == "pässwörd $1 "
    for content in (b"", b"short\n", b"first line\nsecond line\n", b"x" * 73, b"\xff" * 9):
        file.write_bytes(content)
        with pytest.raises(SecretsError, match=str(file)):
            keystone_password(file)
