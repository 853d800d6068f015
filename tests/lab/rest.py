"""Requests to a lab's APIs from the test's own process, which take far less time than the client."""

from __future__ import annotations

import http.client
import json
import uuid
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from typing import Any

from fournines.operations.context import open_cluster
from lab.conftest import connect
from lab.controlplane import ControlPlane

KEYSTONE, OPENID, HEAT, SWIFT, CINDER, GLANCE, BARBICAN = 5000, 5001, 8004, 8080, 8776, 9292, 9311
NOVA, NEUTRON = 8774, 9696
PASSWORD = "made-up-password"


@dataclass(frozen=True, slots=True)
class Response:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def ok(self) -> Any:
        """Its JSON, if it has any. Fails unless it is a success."""
        assert self.status < 300, f"{self.status} {self.body[:1000]!r}"
        return json.loads(self.body) if self.body.startswith(b"{") else None


class Cloud:
    """The VIP that tenants use, in a lab with TLS."""

    def __init__(self, plane: ControlPlane) -> None:
        self._lab, self._vip = plane.lab, open_cluster(plane.file).cluster.tenant_vip
        self._trust, self._admin_password = plane.tls_context(), plane.secrets()["api.admin"]

    def send(self, method: str, port: int, path: str, body: dict | Iterable[bytes] | None = None,
             headers: Mapping[str, str] | None = None) -> Response:
        is_json = isinstance(body, dict)
        content_type = "application/json" if is_json else "application/octet-stream"
        kind = {} if body is None else {"Content-Type": content_type}
        with closing(http.client.HTTPConnection(self._vip.host, port)) as link:
            link.sock = self._trust.wrap_socket(connect(self._lab, str(self._vip.address), port),
                                                server_hostname=self._vip.host)
            link.request(method, path, json.dumps(body) if is_json else body,
                         {"Accept": "application/json", **kind, **(headers or {})})
            response = link.getresponse()
            return Response(response.status, response.headers, response.read())

    def authenticate(self, method: str, proof: dict, project: str = "") -> Response:
        scope = {"scope": {"project": {"name": project, "domain": {"id": "default"}}}} if project else {}
        return self.send("POST", KEYSTONE, "/v3/auth/tokens",
                         {"auth": {"identity": {"methods": [method], method: proof}, **scope}})

    def log_in(self, user: str, password: str, project: str = "", domain: str = "Default") -> Response:
        proof = {"user": {"name": user, "domain": {"name": domain}, "password": password}}
        return self.authenticate("password", proof, project)

    def administrator(self) -> User:
        return User(self, self.log_in("admin", self._admin_password, "admin"))


class User:
    """Someone who has logged in to a project."""

    def __init__(self, cloud: Cloud, login: Response) -> None:
        self.described = login.ok()["token"]
        self.cloud, self.token = cloud, login.headers["X-Subject-Token"]
        self.id, self.project = self.described["user"]["id"], self.described["project"]["id"]

    def send(self, method: str, port: int, path: str, body: dict | Iterable[bytes] | None = None,
             headers: Mapping[str, str] | None = None) -> Response:
        return self.cloud.send(method, port, path, body, {"X-Auth-Token": self.token, **(headers or {})})

    def find(self, kind: str, query: str) -> dict:
        """The one record in Keystone."""
        (record,) = self.send("GET", KEYSTONE, f"/v3/{kind}s?{query}").ok()[f"{kind}s"]
        return record

    def create(self, kind: str, **fields: str) -> str:
        """The ID of a new record in Keystone."""
        return self.send("POST", KEYSTONE, f"/v3/{kind}s", {kind: fields}).ok()[kind]["id"]

    def make_member(self, kind: str, actor: str, project: str) -> None:
        role = self.find("role", "name=member")["id"]
        self.send("PUT", KEYSTONE, f"/v3/projects/{project}/{kind}s/{actor}/roles/{role}").ok()


@contextmanager
def new_member(plane: ControlPlane) -> Iterator[User]:
    """The only member of a new project."""
    cloud, name = Cloud(plane), f"tenant-{uuid.uuid4().hex[:8]}"
    admin = cloud.administrator()
    with ExitStack() as undo:
        project = admin.create("project", name=name, domain_id="default")
        undo.callback(admin.send, "DELETE", KEYSTONE, f"/v3/projects/{project}")
        user = admin.create("user", name=name, domain_id="default", password=PASSWORD)
        undo.callback(admin.send, "DELETE", KEYSTONE, f"/v3/users/{user}")
        admin.make_member("user", user, project)
        yield User(cloud, cloud.log_in(name, PASSWORD, name))
