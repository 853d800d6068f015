"""Three HAProxies go through the TLS stages and a renewal while clients send POSTs, which are never retried.

The argument is a folder with STAGE/NODE/ for each set of files, and the script that loads certificates.
"""

from __future__ import annotations

import http.client
import json
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path

from stage import Player, listen

FOLDER = Path(sys.argv[1])
NODES = {f"ctl{number}": f"192.168.42.1{number}" for number in (1, 2, 3)}
VIP, PORT = "192.168.42.101", 5000
CONTEXT = ssl.create_default_context(cafile=FOLDER / "REQUIRE/ctl1/tls/ca.pem")
CONTEXT.verify_flags |= ssl.VERIFY_X509_STRICT


class Api(Player):
    def do_GET(self) -> None:
        with suppress(ConnectionError):   # a health check leaves after the status line
            self.say(200)

    def do_POST(self) -> None:
        seen = (self.connection.getsockname()[0], self.headers["X-Forwarded-Proto"],
                self.headers["X-Forwarded-For"])
        self.say(200, json.dumps(seen).encode())


def connection(scheme: str) -> http.client.HTTPConnection:
    source = ("192.168.42.200", 0)
    if scheme == "http":
        return http.client.HTTPConnection(VIP, PORT, timeout=20, source_address=source)
    return http.client.HTTPSConnection(VIP, PORT, timeout=20, source_address=source, context=CONTEXT)


def post(over: http.client.HTTPConnection) -> str:
    try:
        over.request("POST", "/v3/users")
        answer = over.getresponse()
        body = answer.read()
    except (OSError, http.client.HTTPException) as problem:
        over.close()
        return f"failed: {type(problem).__name__}"
    return " ".join(map(str, json.loads(body))) if answer.status == 200 else f"failed: {answer.status}"


class Load:
    """One client that keeps its connection, if ``keeps``, and one that does not."""

    def __init__(self, scheme: str, *, keeps: bool = True) -> None:
        self.seen: Counter[str] = Counter()
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._run, args=(scheme, each), daemon=True)
                         for each in (False, keeps)]
        for thread in self._threads:
            thread.start()

    def _run(self, scheme: str, keeps: bool) -> None:
        over = connection(scheme)
        while not self._stop.wait(0.02):
            self.seen[post(over)] += 1
            if not keeps:
                over.close()

    def end(self) -> list[str]:
        time.sleep(1)
        self._stop.set()
        for thread in self._threads:
            thread.join()
        return sorted(self.seen)


def install(stage: str, node: str) -> None:
    shutil.copytree(FOLDER / stage / node, FOLDER / node, dirs_exist_ok=True)


def pid_of(node: str) -> str:
    try:
        with socket.socket(socket.AF_UNIX) as admin:
            admin.connect(str(FOLDER / node / "admin.sock"))
            admin.sendall(b"show info\n")
            return admin.makefile().read().partition("\nPid: ")[2].partition("\n")[0]
    except OSError:
        return ""


def wait_for_worker(node: str, old: str) -> None:
    end = time.monotonic() + 30
    while pid_of(node) in ("", old):
        assert time.monotonic() < end, f"HAProxy on {node} did not load its configuration"
        time.sleep(0.05)


def roll(stage: str, masters: dict[str, subprocess.Popen[bytes]]) -> None:
    for node, master in masters.items():
        old = pid_of(node)
        install(stage, node)
        master.send_signal(signal.SIGUSR2)
        wait_for_worker(node, old)
        time.sleep(0.3)


def certificate(address: str, port: int) -> str:
    """The serial number, or ``refused`` if a request gets no answer."""
    try:
        plain = socket.create_connection((address, port), 20)
        with CONTEXT.wrap_socket(plain, server_hostname=address) as tls:
            serial = str((tls.getpeercert() or {})["serialNumber"])
            tls.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return serial if tls.recv(4) == b"HTTP" else "refused"
    except OSError:
        return "refused"


def serials() -> list[str]:
    return [certificate(VIP, PORT), certificate(NODES["ctl2"], PORT + 10000)]


def load_certificates(node: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.executable, FOLDER / "haproxy_certificates.py",
                           FOLDER / node / "certificates.sock"], text=True, capture_output=True, check=False)


def play(masters: dict[str, subprocess.Popen[bytes]]) -> dict[str, object]:
    apis = {node: listen(address, PORT, Api) for node, address in NODES.items()}
    for node in NODES:
        install("OFF", node)
        masters[node] = subprocess.Popen(["haproxy", "-W", "-db", "-q", "-f", FOLDER / node / "haproxy.cfg"])
        wait_for_worker(node, "")
    told: dict[str, object] = {}
    plain = Load("http", keeps=False)   # without TLS, a reload closes idle connections
    roll("ACCEPT", masters)
    secure = Load("https")
    roll("USE", masters)
    told["plain"] = plain.end()
    roll("REQUIRE", masters)
    told["secure"], told["plain at the end"] = secure.end(), post(connection("http"))

    secure, workers, before = Load("https"), [*map(pid_of, NODES)], serials()
    for node in NODES:
        install("RENEWED", node)
        loaded = load_certificates(node)
        assert loaded.returncode == 0, loaded.stderr
    told |= {"renewal": secure.end(), "serials": [before, serials()],
             "reloaded": workers != [*map(pid_of, NODES)]}

    (FOLDER / "ctl1/tls/internal.pem").write_text("damaged\n")
    told |= {"damaged": load_certificates("ctl1").stderr, "after damage": serials()}

    apis["ctl2"].shutdown()
    apis["ctl2"].server_close()
    told["crash"] = [post(connection("https")) for _ in range(12)]
    return told


def main() -> None:
    for command in ("link set lo up", "route add local 192.168.42.0/24 dev lo",
                    "route add local 10.0.42.0/24 dev lo"):
        subprocess.run(["ip", *command.split()], check=True)
    masters: dict[str, subprocess.Popen[bytes]] = {}
    try:
        print(json.dumps(play(masters)))
    finally:
        for master in masters.values():
            master.terminate()
            master.wait(10)


if __name__ == "__main__":
    main()
