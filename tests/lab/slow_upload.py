"""A client that uploads an image through the address of services, and takes its time."""

from __future__ import annotations

import http.client
import json
import time
from collections.abc import Callable, Iterator, Mapping

from fournines.lab.lab import Lab
from fournines.lab.process import run
from fournines.layers.api.records import DRILL_PROJECT, DRILL_SECRET, DRILL_USER
from fournines.layers.api.services.glance import IMAGES
from fournines.layers.api.services.glance import PORT as GLANCE
from fournines.layers.api.settings import IDENTITY_PORT
from lab.conftest import connect

PART, PARTS, PAUSE_S = b"part " * 200, 30, 0.2


def api_request(lab, address, port, method, path, body, headers):
    """The response's headers and fields. The request must succeed."""
    client = http.client.HTTPConnection(address, port)
    with connect(lab, address, port) as client.sock:
        client.request(method, path, json.dumps(body) if isinstance(body, dict) else body, dict(headers))
        answer = client.getresponse()
        said = answer.read()
    assert answer.status < http.client.BAD_REQUEST, f"{method} {path}: {answer.status} {said!r}"
    told = {name.lower(): value for name, value in answer.headers.items()}
    return told | (json.loads(said) if said else {})


def new_image(lab, address, secrets):
    """The path of a new image without data, and the headers that authenticate its owner."""
    domain, kind = {"id": "default"}, {"Content-Type": "application/json"}
    login = {"auth": {"identity": {"methods": ["password"], "password": {"user": {
        "name": DRILL_USER, "domain": domain, "password": secrets[DRILL_SECRET]}}},
        "scope": {"project": {"name": DRILL_PROJECT, "domain": domain}}}}
    token = api_request(lab, address, IDENTITY_PORT, "POST", "/v3/auth/tokens", login, kind)
    signed = {"X-Auth-Token": token["x-subject-token"]}
    made = api_request(lab, address, GLANCE, "POST", "/v2/images",
                       {"name": "slow", "disk_format": "raw", "container_format": "bare"}, {**signed, **kind})
    return f"/v2/images/{made['id']}", signed


def uploaded_slowly(lab: Lab, address: str, secrets: Mapping[str, str],
                    meanwhile: Callable[[str], None]) -> str:
    """The status of an image after a slow upload. ``meanwhile`` is called with its id during the upload."""
    image, signed = new_image(lab, address, secrets)

    def parts() -> Iterator[bytes]:
        yield PART
        meanwhile(image.rpartition("/")[2])
        for _ in range(PARTS):
            yield PART
            time.sleep(PAUSE_S)

    api_request(lab, address, GLANCE, "PUT", f"{image}/file", parts(),
                {**signed, "Content-Type": "application/octet-stream"})
    state = api_request(lab, address, GLANCE, "GET", image, None, signed)["status"]
    api_request(lab, address, GLANCE, "DELETE", image, None, signed)
    return state


def writes(lab: Lab, node: str, image: str) -> bool:
    """Whether the Glance of that node is the one that takes the upload."""
    files = ("find", "/proc", "-path", "/proc/[0-9]*/fd/*", "-lname", f"{IMAGES}/{image}")
    return "/fd/" in run(lab.machine(node).enter_argv(files), accept=None).output
