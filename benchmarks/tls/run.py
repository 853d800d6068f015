"""Measure what TLS adds to a token request and to the gaps of a failover.

Builds the three-controller example without TLS, measures, turns TLS on with ``apply``, and measures again.
Needs root, and removes its lab at the end. Usage: run.py [DRILLS]
"""

from __future__ import annotations

import json
import re
import socket
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlsplit

from fournines.lab.lab import Lab
from fournines.lab.network.bridges import fabric_socket
from fournines.operations.context import open_cluster
from fournines.operations.credentials import admin_credentials

EXAMPLE = Path(__file__).resolve().parents[2] / "examples" / "three-controllers.yaml"
FOURNINES = Path(sys.executable).with_name("fournines")
REQUESTS = 100
LOGIN = "token request, new connection"


def main() -> int:
    """Print the median of each figure without and with TLS."""
    drills = int(sys.argv[1]) if len(sys.argv) > 1 else 3
    text = EXAMPLE.read_text().replace("cluster: demo", "cluster: tlscost")
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "cluster.yaml"
        try:
            file.write_text(re.sub(r"(?m)^tls:.*\n", "tls: false\n", text))
            subprocess.run([FOURNINES, "lab", "up", file], check=True)
            plain = _measure(file, drills)
            file.write_text(text)
            subprocess.run([FOURNINES, "apply", file, "--yes"], check=True)
            secure = _measure(file, drills)
        finally:
            subprocess.run([FOURNINES, "lab", "down", file], check=False)
    for name in plain:
        print(f"{name}: {_summary(plain[name])} without TLS, {_summary(secure[name])} with it")
    print(f"token ratio {statistics.median(secure[LOGIN]) / statistics.median(plain[LOGIN]):.2f}")
    return 0


def _measure(file: Path, drills: int) -> dict[str, list[float]]:
    """The seconds of each token request, and each client path's longest gap in each drill."""
    found = {LOGIN: _tokens(file)}
    for _ in range(drills):
        done = subprocess.run([FOURNINES, "drill", "run", "power-off-vip-holder", file, "--json"],
                              cwd=file.parent, stdout=subprocess.PIPE, text=True, check=False)
        result = json.loads(done.stdout)
        gaps = {row["path"]: row["gap_upper_s"] for row in result["rows"]}
        print(f"verdict {result['verdict']['truth']}, {sum(row['lost'] or 0 for row in result['rows'])} "
              f"writes lost, gaps: {gaps}", flush=True)
        for path, gap_s in gaps.items():
            found.setdefault(f"gap of {path}", []).append(float("inf") if gap_s is None else gap_s)
    return found


def _tokens(file: Path) -> list[float]:
    opened = open_cluster(file)
    admin, fabric = admin_credentials(opened), Lab(opened.cluster).fabric.path
    url = urlsplit(admin.auth_url)
    context = ssl.create_default_context(cadata=admin.ca) if url.scheme == "https" else None
    user = {"name": admin.username, "domain": {"name": admin.domain}, "password": admin.password}
    body = json.dumps({"auth": {"identity": {"methods": ["password"], "password": {"user": user}}}})
    seconds = []
    for _ in range(REQUESTS):
        with closing(HTTPConnection(url.netloc)) as client:
            link = fabric_socket(fabric)
            link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)   # as HTTP clients do
            began = time.monotonic()
            link.connect((url.hostname, url.port))
            client.sock = context.wrap_socket(link, server_hostname=url.hostname) if context else link
            client.request("POST", "/v3/auth/tokens", body, {"Content-Type": "application/json"})
            response = client.getresponse()
            response.read()
            seconds.append(time.monotonic() - began)
        if response.status != 201:
            sys.exit(f"a token request got status {response.status}")
    return seconds


def _summary(seconds: list[float]) -> str:
    return f"median {statistics.median(seconds):.3f} s, worst {max(seconds):.3f} s"


if __name__ == "__main__":
    sys.exit(main())
