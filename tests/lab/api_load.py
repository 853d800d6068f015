"""Users who send API requests in a loop."""

from __future__ import annotations

import json
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import HTTPConnection

from fournines.lab.network.bridges import fabric_socket
from fournines.layers.openstack.services import nova
from fournines.layers.openstack.services.keystone.records import DRILL_PROJECT, DRILL_SECRET, DRILL_USER
from fournines.layers.openstack.settings import IDENTITY_PORT
from lab.controlplane import ControlPlane


class User:
    """The drills' user at one source address. Each request must succeed."""

    def __init__(self, plane: ControlPlane, vip: str, source: str = "") -> None:
        self._fabric, self._context = plane.lab.fabric.path, plane.tls_context()
        self._vip, self._source, domain = vip, source, {"id": "default"}
        user = {"name": DRILL_USER, "domain": domain, "password": plane.secrets()[DRILL_SECRET]}
        self._login = json.dumps({"auth": {"identity": {"methods": ["password"], "password": {"user": user}},
                                           "scope": {"project": {"name": DRILL_PROJECT, "domain": domain}}}})

    def log_in(self) -> str:
        return self._request(IDENTITY_PORT, "POST", "/v3/auth/tokens", self._login,
                             {"Content-Type": "application/json"})["X-Subject-Token"]

    def list_servers(self) -> None:
        self._request(nova.PORT, "GET", "/v2.1/servers/detail", None, {"X-Auth-Token": self.log_in()})

    def _request(self, port, method, path, body, headers):
        with closing(HTTPConnection(self._vip, port)) as client:
            client.sock = fabric_socket(self._fabric)
            client.sock.settimeout(300)
            client.sock.bind((self._source, 0))
            client.sock.connect((self._vip, port))
            client.sock = self._context.wrap_socket(client.sock, server_hostname=self._vip)
            client.request(method, path, body, headers)
            response = client.getresponse()
            content = response.read()
        assert response.status < 300, f"{method} {path}: {response.status} {content!r}"
        return response.headers


def seconds(job: Callable[[], object]) -> float:
    began_s = time.monotonic()
    job()
    return time.monotonic() - began_s


@contextmanager
def loops(count: int, job: Callable[[], object]) -> Iterator[list[float]]:
    """Repeat the job in so many threads. The list gets each duration. A failure is raised at the end."""
    durations, stop = [], threading.Event()

    def repeat() -> None:
        while not stop.is_set():
            durations.append(seconds(job))

    with ThreadPoolExecutor(count) as pool:
        threads = [pool.submit(repeat) for _ in range(count)]
        try:
            yield durations
        finally:
            stop.set()
    for thread in threads:
        thread.result()
