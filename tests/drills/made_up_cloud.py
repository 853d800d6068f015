"""A simulated OpenStack API on loopback, for the logic of jobs and of drill observe.

A resource leaves a transitional state when it has been read once, unless the test keeps it there. Lab tests
use the real services.
"""

from __future__ import annotations

import json
import re
import struct
import threading
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from fournines.drills.model.settings import KeystoneSettings

PROJECT, PAGE = "project-1", 2
ENDPOINTS = {"compute": "/compute/v2.1", "volumev3": "/volume/v3", "image": "/image", "network": "/network",
             "placement": "/placement", "baremetal": "/ironic"}
WORKING = {"volumes": ("creating", "available"), "snapshots": ("creating", "available"),
           "backups": ("creating", "available"), "servers": ("BUILD", "ACTIVE")}
Answer = tuple[int, object]


def qcow2_of(disk: bytes) -> bytes:
    """Version 2, with clusters of 64 KiB: the header, the L1 table, one L2 table and the data."""
    size = 1 << 16
    header = struct.pack(">4sIQIIQIIQ", b"QFI\xfb", 2, 0, 0, 16, 1 << 30, 0, 2, size)
    l2_table = b"".join(struct.pack(">Q", 3 * size + start) for start in range(0, len(disk), size))
    l1_table = struct.pack(">Q", 2 * size)
    return b"".join(part.ljust(size, b"\0") for part in (header, l1_table, l2_table)) + disk


def _matches(resource: dict[str, Any], key: str, value: str) -> bool:
    if (resource["kind"], key) == ("servers", "name"):
        return bool(re.search(value, resource["name"]))
    return bool(resource.get(key) == value)


def _wrapper(kind: str) -> str:
    return kind.removeprefix("os-").replace("-", "_")[:-1]


class Cloud:
    def __init__(self) -> None:
        self.url = ""
        self.resources: dict[str, dict[str, Any]] = {}
        self.data: dict[str, bytes] = {}
        self.stuck: set[str] = set()       # the kinds that stay in their transitional states
        self.failing: set[str] = set()     # the kinds whose creation ends in the state error
        self.restores_half = False
        self.down = False
        self.throttles: Callable[[str, str], bool] = lambda method, path: False
        self.retry_after = "1"
        self.most_volumes = 10
        self.disk_gib = 1                  # of the only flavor
        self.has_routers = True
        self.logins: list[Any] = []
        self.writes: list[str] = []
        self.lock = threading.Lock()

    @property
    def keystone(self) -> KeystoneSettings:
        return KeystoneSettings(self.url, "drills", "made-up", "drills")

    @property
    def names(self) -> list[str]:
        with self.lock:
            return sorted(str(resource["name"]) for resource in self.resources.values())

    def add(self, kind: str, **attributes: object) -> dict[str, Any]:
        status, then = WORKING.get(kind, ("queued" if kind == "images" else "ACTIVE", None))
        resource = {"id": str(uuid.uuid4()), "kind": kind, "status": status, "owner": PROJECT,
                    "then": "error" if kind in self.failing else then, **attributes}
        self.resources[resource["id"]] = resource
        return resource

    def answer(self, method: str, url: str, content: bytes) -> Answer:
        path, query = urlsplit(url).path, dict(parse_qsl(urlsplit(url).query))
        if self.down:
            return 503, {}
        if self.throttles(method, path):
            return 429, {}
        if path == "/v3/auth/tokens":
            return self._log_in(json.loads(content)["auth"])
        if path == "/compute/v2.1/":
            return 200, {"version": {"min_version": "2.1", "version": "2.53"}}
        if path == "/volume/v3/limits":
            limits = {f"maxTotal{name}": -1 for name in ("VolumeGigabytes", "Snapshots", "Backups",
                                                         "BackupGigabytes")}
            used = {f"total{name}Used": 0
                    for name in ("Gigabytes", "Snapshots", "Backups", "BackupGigabytes")}
            return 200, {"limits": {"absolute": {**limits, **used, "maxTotalVolumes": self.most_volumes,
                                                 "totalVolumesUsed": 1}}}
        if path.startswith("/placement"):
            return 403, {}
        if method != "GET":
            self.writes.append(f"{method} {path}")
        kind, identity, action = (*path.replace("/lbaas", "").split("/")[3:], "", "")[:3]
        if kind == "flavors" and identity == "detail":
            flavor = {"id": "small", "name": "small", "ram": 64, "vcpus": 1, "disk": self.disk_gib}
            return 200, {"flavors": [flavor]}
        if kind in ("routers", "floatingips") and not self.has_routers:
            return 404, {}
        if kind == "servers" and method == "POST" and not identity:
            return self._boot(json.loads(content)["server"])
        if identity in ("", "detail"):
            return self._list(kind, query) if method == "GET" else self._create(kind, json.loads(content))
        if identity not in self.resources:
            return 404, {}
        resource = self.resources[identity]
        if action:
            return self._act(resource, method, action, content)
        return self._show(resource) if method == "GET" else self._delete(resource)

    def _log_in(self, auth: Any) -> Answer:
        self.logins.append(auth)
        if "wrong" in json.dumps(auth):
            return 401, {}
        catalog = [{"type": kind, "endpoints": [
            {"interface": interface, "region": "one", "region_id": "one", "url": self.url + base}
            for interface in ("internal", "public")]} for kind, base in ENDPOINTS.items()]
        return 201, {"token": {"project": {"id": PROJECT, "name": "shop"}, "catalog": catalog,
                               "issued_at": "2026-01-01T00:00:00.000000Z",
                               "expires_at": "2026-01-01T01:00:00.000000Z"}}

    def _list(self, kind: str, query: dict[str, str]) -> Answer:
        for resource in list(self.resources.values()):
            if resource["kind"] == kind:
                self._work(resource)
        start = int(query.pop("marker", 0))
        query = {key: value for key, value in query.items() if key not in ("limit", "sort")}
        owner = query.pop("owner", "") or query.pop("project_id", "")
        listed = [resource for resource in self.resources.values()
                  if resource["kind"] == kind and owner in ("", resource["owner"])
                  and all(_matches(resource, key, value) for key, value in query.items())]
        if kind == "os-keypairs":
            return 200, {"keypairs": [{"keypair": keypair} for keypair in listed]}
        following = [{"rel": "next", "href": f"http://elsewhere.invalid/{kind}?marker={start + PAGE}"}]
        if kind == "images":
            return 200, {kind: listed}
        return 200, {kind.removeprefix("os-").replace("-", "_"): listed[start:start + PAGE],
                     f"{kind}_links": following if listed[start + PAGE:] else []}

    def _create(self, kind: str, body: dict[str, Any]) -> Answer:
        attributes = body.get(_wrapper(kind), body)
        defaults = {"os-keypairs": {"id": attributes.get("name")},
                    "security-groups": {"security_group_rules": []}}
        attributes |= defaults.get(kind, {})
        if kind == "security-group-rules":
            return 201, {}
        resource = self.add(kind, **attributes)
        source = attributes.get("imageRef") or attributes.get("volume_id")
        self.data[resource["id"]] = self.data.get(source, b"")
        return 201, self._wrapped(resource)

    def add_provider_network(self, name: str, **attributes: object) -> dict[str, Any]:
        """Its servers get the address 127.0.0.1."""
        network = self.add("networks", name=name, owner="admin", **{"shared": True, **attributes})
        subnet = self.add("subnets", name=name, owner="admin", network_id=network["id"], enable_dhcp=True)
        network["subnets"] = [subnet["id"]]
        return network

    def _boot(self, attributes: dict[str, Any]) -> Answer:
        roots = attributes.get("block_device_mapping_v2", ())
        if not roots and not self.disk_gib:
            return 403, {"message": "Only volume-backed servers are allowed for flavors with zero disk."}
        if any(self.resources[root["uuid"]]["status"] != "available" for root in roots):
            return 400, {"message": "the volume is not available"}
        image = "" if roots else {"id": attributes["imageRef"]}
        server = self.add("servers", tenant_id=PROJECT, image=image, **attributes)
        for root in roots:
            self.resources[root["uuid"]].update(status="in-use", server=server["id"],
                                                part_of=root["delete_on_termination"] and server["id"])
        self.add("ports", name="", device_id=server["id"], part_of=server["id"],
                 network_id=attributes["networks"][0]["uuid"],
                 fixed_ips=[{"ip_address": "::1"}, {"ip_address": "127.0.0.1"}])
        return 202, self._wrapped(server)

    def _wrapped(self, resource: dict[str, Any]) -> object:
        if resource["kind"] == "images":
            return dict(resource)
        return {_wrapper(resource["kind"]): dict(resource)}

    def _show(self, resource: dict[str, Any]) -> Answer:
        shown = self._wrapped(resource)
        self._work(resource)
        return 200, shown

    def _work(self, resource: dict[str, Any]) -> None:
        if resource["then"] and resource["kind"] not in self.stuck:
            resource["status"], resource["then"] = resource["then"], None

    def _delete(self, resource: dict[str, Any]) -> Answer:
        identity = resource["id"]
        users = [other for other in self.resources.values()
                 if identity in (other.get("volume_id"), other.get("device_id"), other.get("network_id"))
                 and other["kind"] in ("snapshots", "ports") and other.get("part_of") != identity]
        if users or resource["status"] in ("creating", "in-use"):
            return 400, {"message": "busy or in use"}
        del self.resources[identity]
        for other in list(self.resources.values()):
            if identity in (other.get("network_id"), other.get("part_of")):
                del self.resources[other["id"]]
            if other.get("server") == identity:
                other["status"] = "available"
        return 204, b""

    def _act(self, resource: dict[str, Any], method: str, action: str, content: bytes) -> Answer:
        identity = resource["id"]
        if action == "file" and method == "GET":
            return 200, self.data[identity]
        if action == "file":
            self.data[identity], resource["status"] = content, "active"
            return 204, b""
        body = json.loads(content)
        if action == "restore":
            volume = self.add("volumes", name=body["restore"]["name"], status="restoring-backup")
            data = self.data[identity]
            self.data[volume["id"]] = data[:len(data) // 2] if self.restores_half else data
            return 202, {"restore": {"volume_id": volume["id"]}}
        if action == "action":
            file = qcow2_of(self.data[identity])
            image = self.add("images", name=body["os-volume_upload_image"]["image_name"], status="active",
                             size=len(file))
            self.data[image["id"]] = file
            return 202, {"os-volume_upload_image": {"image_id": image["id"]}}
        if action == "os-volume_attachments":
            volume = self.resources[body["volumeAttachment"]["volumeId"]]
            volume.update(status="reserved", then="in-use", server=identity)
        elif action == "add_router_interface":
            self.add("ports", name="", device_id=identity, device_owner="network:router_interface",
                     network_id=self.resources[body["subnet_id"]]["network_id"])
        else:
            assert action == "remove_router_interface"
            del self.resources[body["port_id"]]
        return 200, {}


@contextmanager
def serving() -> Iterator[Cloud]:
    cloud = Cloud()

    class Handler(BaseHTTPRequestHandler):
        def serve(self) -> None:
            content = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            with cloud.lock:
                status, body = cloud.answer(self.command, self.path, content)
                data = body if isinstance(body, bytes) else json.dumps(body).encode()
            self.send_response(status)
            self.send_header("X-Subject-Token", "token")
            if status == 429:
                self.send_header("Retry-After", cloud.retry_after)
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            self.wfile.write(data)

        do_GET = do_POST = do_PUT = do_DELETE = serve

        def log_message(self, format: str, *args: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        cloud.url = f"http://127.0.0.1:{server.server_port}"
        thread = threading.Thread(target=server.serve_forever, args=(0.02,))
        thread.start()
        try:
            yield cloud
        finally:
            server.shutdown()
            thread.join()
