"""A client that uploads an image through the address of services, and takes its time."""

from __future__ import annotations

import http.client
import json
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager

from fournines.lab.lab import Lab
from fournines.lab.process import run
from fournines.layers.openstack.services.glance import IMAGES
from fournines.layers.openstack.services.glance import PORT as GLANCE
from fournines.layers.openstack.services.keystone.records import DRILL_PROJECT, DRILL_SECRET, DRILL_USER
from fournines.layers.openstack.settings import IDENTITY_PORT
from fournines.operations.context import open_cluster
from lab.conftest import connect
from lab.controlplane import ControlPlane

PART, PARTS, PAUSE_S = b"part " * 200, 30, 0.2


@contextmanager
def api_client(plane: ControlPlane, address: str, port: int) -> Iterator[http.client.HTTPConnection]:
    """A connection to a VIP, with TLS if the cluster has it, or in plain text to a member."""
    cluster = open_cluster(plane.file).cluster
    has_tls = cluster.tls.apis and address in {str(vip.address) for vip in cluster.vips.values()}
    context = plane.tls_context() if has_tls else None
    with closing(http.client.HTTPConnection(address, port)) as client:
        client.sock = connect(plane.lab, address, port)
        if context:
            client.sock = context.wrap_socket(client.sock, server_hostname=address)
        yield client


def api_request(plane, address, port, method, path, body, headers):
    """The response's headers and fields. The request must succeed."""
    with api_client(plane, address, port) as client:
        client.request(method, path, json.dumps(body) if isinstance(body, dict) else body, dict(headers))
        answer = client.getresponse()
        said = answer.read()
    assert answer.status < http.client.BAD_REQUEST, f"{method} {path}: {answer.status} {said!r}"
    told = {name.lower(): value for name, value in answer.headers.items()}
    return told | (json.loads(said) if said else {})


def new_image(plane, address):
    """The path of a new image without data, and the headers that authenticate its owner."""
    domain, kind = {"id": "default"}, {"Content-Type": "application/json"}
    login = {"auth": {"identity": {"methods": ["password"], "password": {"user": {
        "name": DRILL_USER, "domain": domain, "password": plane.secrets()[DRILL_SECRET]}}},
        "scope": {"project": {"name": DRILL_PROJECT, "domain": domain}}}}
    token = api_request(plane, address, IDENTITY_PORT, "POST", "/v3/auth/tokens", login, kind)
    signed = {"X-Auth-Token": token["x-subject-token"]}
    made = api_request(plane, address, GLANCE, "POST", "/v2/images",
                       {"name": "slow", "disk_format": "raw", "container_format": "bare"}, {**signed, **kind})
    return f"/v2/images/{made['id']}", signed


def uploaded_slowly(plane: ControlPlane, address: str, meanwhile: Callable[[str], None]) -> str:
    """The status of an image after a slow upload. ``meanwhile`` is called with its id during the upload."""
    image, signed = new_image(plane, address)

    def parts() -> Iterator[bytes]:
        yield PART
        meanwhile(image.rpartition("/")[2])
        for _ in range(PARTS):
            yield PART
            time.sleep(PAUSE_S)

    api_request(plane, address, GLANCE, "PUT", f"{image}/file", parts(),
                {**signed, "Content-Type": "application/octet-stream"})
    state = api_request(plane, address, GLANCE, "GET", image, None, signed)["status"]
    api_request(plane, address, GLANCE, "DELETE", image, None, signed)
    return state


def writes(lab: Lab, node: str, image: str) -> bool:
    """Whether the Glance of that node is the one that takes the upload."""
    files = ("find", "/proc", "-path", "/proc/[0-9]*/fd/*", "-lname", f"{IMAGES}/{image}")
    return "/fd/" in run(lab.machine(node).enter_argv(files), accept=None).output
