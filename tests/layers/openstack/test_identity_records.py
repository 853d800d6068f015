"""identity_records.py against an HTTP server that keeps records as Keystone does."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import pytest

from fournines.on_node.lib.keystone import cached_login
from fournines.on_node.openstack import identity_records
from fournines.on_node.openstack.identity_records import ApiError, apply, apply_patiently, assigned, heads


class Keystone(ThreadingHTTPServer):
    """Users, projects, roles, services and endpoints by kind; ``changes`` are the requests that wrote."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.records: dict[str, list[dict[str, Any]]] = {
            "users": [{"id": "admin", "name": "admin", "password": "root", "enabled": True}],
            "roles": [], "projects": [], "services": [], "endpoints": []}
        self.changes: list[str] = []
        self.logins: list[str] = []
        self.granted: set[tuple[str, str]] = set()     # user and role, by their ids
        self.token = "t1"
        self.failures = 0     # how many of the next writes are answered 500, as while a writer moves

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server_address[1]}/v3"


class Handler(BaseHTTPRequestHandler):
    server: Keystone

    def log_message(self, *_: object) -> None:
        pass

    def reply(self, status: int, body: dict[str, Any], **headers: str) -> None:
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode() if status != 204 else b"")

    def body(self) -> dict[str, Any]:
        return dict(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))

    def do_GET(self) -> None:
        parts = urlsplit(self.path)
        kind = parts.path.rsplit("/", 1)[1]
        filters = dict(parse_qsl(parts.query))
        found = [record for record in self.server.records.get(kind, [])
                 if all(record.get(key, value) == value for key, value in filters.items())]
        self.reply(200, {kind: found})

    def do_POST(self) -> None:
        if self.path.endswith("/auth/tokens"):
            identity = self.body()["auth"]["identity"]
            self.server.logins += identity["methods"]
            asked = identity.get("password", {}).get("user")
            known = (any(user["name"] == asked["name"] and user["password"] == asked["password"]
                         for user in self.server.records["users"])
                     if asked else identity["token"]["id"] == self.server.token)
            if known:
                who = {"user": {"id": "u1"}, "project": {"id": "p1"}}
                self.reply(201, {"token": who}, X_Subject_Token=self.server.token)
            else:
                self.reply(401 if asked or identity["token"]["id"] else 400, {"error": "no"})
            return
        kind = self.path.rsplit("/", 1)[1]
        (record,) = self.body().values()
        if self.server.failures:
            self.server.failures -= 1
            self.reply(500, {"error": "lost connection to the database"})
            return
        record = {**record, "id": f"{kind}-{len(self.server.records[kind])}"}
        self.server.records[kind].append(record)
        self.server.changes.append(f"POST {kind}")
        self.reply(201, {kind.removesuffix("s"): record})

    def do_PATCH(self) -> None:
        kind, found = self.path.split("/")[-2:]
        (changed,) = self.body().values()
        (record,) = [record for record in self.server.records[kind] if record["id"] == found]
        record.update(changed)
        self.server.changes.append(f"PATCH {kind} {' '.join(changed)}")
        self.reply(200, {kind.removesuffix("s"): record})

    def do_PUT(self) -> None:
        _, user, _, role = self.path.split("/")[-4:]
        self.server.granted.add((user, role))
        self.reply(204, {})


@pytest.fixture
def keystone() -> Iterator[Keystone]:
    server = Keystone()
    thread = threading.Thread(target=server.serve_forever)
    thread.start()
    yield server
    server.shutdown()
    thread.join()
    server.server_close()


def desired(keystone: Keystone, password: str = "") -> dict[str, Any]:
    return {
        "url": keystone.url, "mark": "made (1)", "region": "RegionOne",
        "admin": {"user": "admin", "password": "root", "project": "admin"},
        "roles": ["service"], "projects": ["service"],
        "users": [{"name": "glance", "password": password or "secret",
                   "project": "service", "role": "service"}],
        "services": [{"type": "image", "name": "glance", "description": "images", "url": "http://vip:9292"}]}


def test_every_record_is_created_once(keystone: Keystone) -> None:
    apply(desired(keystone))
    assert [record["url"] for record in keystone.records["endpoints"]] == ["http://vip:9292"] * 3
    assert keystone.records["projects"][0]["description"] == "made (1)"
    keystone.changes.clear()
    apply(desired(keystone))
    assert keystone.changes == ["PATCH projects description"]


def test_only_a_wrong_password_is_reset(keystone: Keystone) -> None:
    apply(desired(keystone))
    keystone.changes.clear()
    apply(desired(keystone, password="rotated"))
    assert "PATCH users password" in keystone.changes
    assert [user["password"] for user in keystone.records["users"]] == ["root", "rotated"]


def test_manual_changes_are_reverted(keystone: Keystone) -> None:
    apply(desired(keystone))
    keystone.records["endpoints"][1]["url"] = "http://elsewhere"
    keystone.records["users"][1]["enabled"] = False
    apply(desired(keystone))
    assert {record["url"] for record in keystone.records["endpoints"]} == {"http://vip:9292"}
    assert keystone.records["users"][1]["enabled"] is True


def test_a_missing_second_role_is_granted(keystone: Keystone) -> None:
    apply(desired(keystone))
    other = desired(keystone)
    other["roles"].append("admin")
    other["users"][0]["role"] = "admin"
    apply(other)
    assert keystone.granted == {("users-1", "roles-0"), ("users-1", "roles-1")}


def test_an_error_has_the_url_but_not_the_request_body(keystone: Keystone) -> None:
    asked = {**desired(keystone), "admin": {"user": "admin", "password": "a wrong one", "project": "admin"}}
    with pytest.raises(ApiError, match=r"POST http://127\.0\.0\.1:\d+/v3/auth/tokens: 401") as caught:
        apply(asked)
    assert "a wrong one" not in str(caught.value)


def test_errors_during_a_failover_are_retried(keystone: Keystone, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(identity_records, "PAUSES_S", (0.0, 0.0, 0.0))
    keystone.failures = 3
    apply_patiently(desired(keystone))
    assert keystone.records["projects"][0]["description"] == "made (1)"
    keystone.records["endpoints"].clear()
    keystone.failures = 4
    with pytest.raises(ApiError, match="500"):
        apply_patiently(desired(keystone))


def test_permanent_errors_are_not_retried(keystone: Keystone, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(identity_records, "PAUSES_S", (3600.0,))
    asked = {**desired(keystone), "admin": {"user": "admin", "password": "a wrong one", "project": "admin"}}
    with pytest.raises(ApiError, match="401"):
        apply_patiently(asked)


def test_the_token_is_reused_between_logins(keystone: Keystone, tmp_path: Path) -> None:
    login = {"url": keystone.url, "user": "admin", "password": "root", "project": "admin"}
    kept = tmp_path / "token"
    for _ in range(3):
        cached_login(login, kept)
    assert keystone.logins == ["password", "token", "token"]
    assert kept.stat().st_mode & 0o777 == 0o600
    keystone.token = "t2"   # the one before has expired
    cached_login(login, kept)
    cached_login(login, kept)
    assert keystone.logins[3:] == ["token", "password", "token"]
    kept.write_text("")   # as while another probe rewrites it
    assert cached_login(login, kept).text == "t2"


def test_a_refused_connection_is_an_error(tmp_path: Path) -> None:
    login = {"url": "http://127.0.0.1:9", "user": "u", "password": "p", "project": "p"}
    with pytest.raises(ApiError, match="refused"):
        cached_login(login, tmp_path / "token")


REVISIONS = {
    "a.py": "revision = 'a'\ndown_revision = None\ndepends_on = None\n",
    "branch/expand.py": "revision = \"e1\"\ndown_revision = 'a'\n",
    "branch/contract.py": "revision = 'c1'\ndown_revision = ('a',)\ndepends_on = ('e1',)\n",
}


@pytest.mark.parametrize(("names", "newest"), [
    (("a.py",), ["a"]),
    (("a.py", "branch/expand.py"), ["e1"]),
    (("a.py", "branch/expand.py", "branch/contract.py"), ["c1"]),
])
def test_the_newest_revision_of_each_branch(tmp_path: Path, names: tuple[str, ...],
                                            newest: list[str]) -> None:
    for name in names:
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(REVISIONS[name])
    assert heads(tmp_path) == newest


def test_only_assignments_at_the_top_count() -> None:
    text = "# revision = 'x'\n    revision = 'y'\nrevision = 'z'\n"
    assert assigned(text, "revision") == ["z"]


def test_a_wrong_verb_ends_with_usage(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.argv", ["identity_records.py", "guess"])
    with pytest.raises(SystemExit, match="usage"):
        identity_records.main()


def test_a_retired_user_is_disabled_and_its_password_does_not_return_with_it(keystone: Keystone) -> None:
    apply(desired(keystone))
    apply({**desired(keystone), "users": [], "retired": ["glance", "never-made"]})
    _, user = keystone.records["users"]
    assert (user["enabled"], user["password"] == "secret") == (False, False)
