"""The node scripts, run for real in their own namespaces."""

from __future__ import annotations

import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import real_haproxy

from fournines.blueprint.scripts import FOLDER
from fournines.layers.common.layer import Site
from fournines.layers.haproxy import artifacts

SETTLED_S = 5   # all servers start as up, and need two failed checks
NODE = FOLDER / "haproxy"
SERVER = """
import socket, sys, time
listener = socket.create_server(("127.0.0.1", 8404))
print("listening", flush=True)
connection, _ = listener.accept()
answer = sys.argv[1].encode()
connection.recv(100)
connection.sendall(answer) if answer else time.sleep(30)
"""


def in_namespaces(script: str) -> subprocess.CompletedProcess[str]:
    """Run as root of new user, network and mount namespaces, with an empty /run."""
    prepared = f"set -eu; mount -t tmpfs none /run; ip link set lo up\n{script}"
    return subprocess.run(
        ["unshare", "--user", "--map-root-user", "--net", "--mount", "bash", "-c", prepared],
        capture_output=True, text=True, timeout=60, check=False)


pytestmark = pytest.mark.skipif(
    not shutil.which("ip") or in_namespaces("true").returncode != 0, reason="needs ip and user namespaces")


def test_a_vip_left_behind_is_removed_from_any_interface_and_nothing_else_is() -> None:
    done = in_namespaces(f"""
        ip link add left type veth peer name right
        ip address add 192.0.2.11/24 dev left
        ip address add 192.0.2.101/32 dev left
        ip address add 192.0.2.101/32 dev right
        mkdir -p /run/fournines/vrrp; echo MASTER > /run/fournines/vrrp/internal
        {sys.executable} {NODE}/vip_addresses.py release 192.0.2.101 192.0.2.102 >&2
        ls -A /run/fournines/vrrp
        ip -4 -o address show | grep -o 'inet [0-9./]*'""")
    assert done.returncode == 0, done.stderr
    assert done.stdout.split("\n") == ["inet 127.0.0.1/8", "inet 192.0.2.11/24", ""]


@pytest.mark.parametrize("prefix", [24, 32])
@pytest.mark.parametrize("nonlocal_bind", [0, 1])
def test_the_quorum_daemon_detects_and_removes_a_vip(prefix: int, nonlocal_bind: int) -> None:
    done = in_namespaces(f"""
        echo {nonlocal_bind} > /proc/sys/net/ipv4/ip_nonlocal_bind
        ip link add left type veth peer name right; ip link set left up
        ip address add 192.0.2.11/24 dev left
        export PYTHONPATH={NODE}
        witness() {{ {sys.executable} -Bc "import vip_witness as w; print(w.$1('192.0.2.101'))"; }}
        witness has
        ip address add 192.0.2.101/{prefix} dev left noprefixroute
        witness has
        ip link set left down; witness has
        witness remove > /dev/null; witness has
        ip -4 -o address show left | grep -o 'inet [0-9./]*'""")
    assert done.stdout.splitlines() == ["False", "True", "True", "False", "inet 192.0.2.11/24"], done.stderr


def test_only_connections_to_the_address_that_are_older_than_its_move_are_ended() -> None:
    done = in_namespaces(f"""{sys.executable} -B - <<END
import select, socket, time
from fournines.on_node.haproxy import dead_connections
listener = socket.create_server(("", 5000))
old = [socket.create_connection(("127.0.0.2", 5000)) for _ in range(100)]
elsewhere = socket.create_connection(("127.0.0.3", 5000))
time.sleep(0.1)
moved_s = time.monotonic()
time.sleep(0.1)
new = socket.create_connection(("127.0.0.2", 5000))
print(dead_connections.end("127.0.0.2", moved_s), select.select([*old, elsewhere, new], [], [], 0)[0] == old)
END""")
    if "Operation not supported" in done.stderr:
        pytest.skip("needs a kernel with CONFIG_INET_DIAG_DESTROY")
    assert done.stdout == "100 True\n", done.stderr


def test_the_interface_of_a_network_is_the_one_with_the_node_s_address() -> None:
    done = in_namespaces(f"""
        ip link add left type veth peer name right
        ip address add 192.0.2.11/24 dev left
        {sys.executable} {NODE}/vip_addresses.py prepare management=192.0.2.11
        cat /run/fournines/interfaces/management.conf""")
    assert done.stdout == "interface left\n", done.stderr


def test_keepalived_does_not_start_before_its_address_is_there() -> None:
    done = in_namespaces(f"{sys.executable} {NODE}/vip_addresses.py prepare management=192.0.2.11")
    assert done.returncode == 1
    assert "no interface has 192.0.2.11 (management)" in done.stderr


@pytest.mark.parametrize(("answer", "alive"), [
    ("HTTP/1.0 200 OK\r\n\r\n", True), ("HTTP/1.0 503 Service Unavailable\r\n\r\n", False), ("", False)])
def test_haproxy_is_alive_when_it_answers(answer: str, alive: bool) -> None:
    done = in_namespaces(f"""
        coproc python3 -c {_quoted(SERVER)} {_quoted(answer)}
        server=$COPROC_PID   # which bash forgets once it has ended
        read -r -t 20 _ <&"${{COPROC[0]}}"
        status=0; {NODE}/haproxy_alive || status=$?
        kill "$server" || :
        exit "$status" """)
    assert (done.returncode == 0) is alive, done.stderr


NOTIFIED = """
import socket
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.bind("/run/systemd/notify")
print("listening", flush=True)
print(listener.recv(100).decode(), flush=True)
"""


def test_each_check_feeds_the_watchdog() -> None:
    """Even if HAProxy does not respond, as here."""
    done = in_namespaces(f"""
        mkdir /run/systemd
        coproc python3 -c {_quoted(NOTIFIED)}
        read -r -t 20 _ <&"${{COPROC[0]}}"
        {NODE}/haproxy_alive && exit 1
        read -r -t 20 said <&"${{COPROC[0]}}"
        echo "$said" """)
    assert done.stdout == "WATCHDOG=1\n", done.stderr


HEALTH = """
import http.server, sys
class Answer(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(int(sys.argv[1]))
        self.end_headers()
http.server.HTTPServer(("192.168.42.11", 9200), Answer).serve_forever()
"""
CACHE = """
import socket
listener = socket.create_server(("192.168.42.12", 11211))
while True:
    listener.accept()[0].sendall(b"VERSION 1\\r\\n")
"""
NOT_HERE = ("user ", "group ", "chroot ", "stats ", "log ")


@pytest.mark.skipif(not shutil.which("haproxy"), reason="needs haproxy")
def test_haproxy_says_that_it_is_cut_off(site: Site, tmp_path: Path) -> None:
    """The cases run in parallel, because they mostly wait."""
    text = real_haproxy.loading(artifacts.haproxy_text(site, site.cluster.node("ctl1")))
    (tmp_path / "haproxy.cfg").write_text("".join(
        line for line in text.splitlines(keepends=True) if not line.strip().startswith(NOT_HERE)))
    desired = {(200, False): True, (503, True): True, (503, False): False}
    with ThreadPoolExecutor() as at_once:
        ended = list(at_once.map(lambda each: beside_haproxy(tmp_path, *each), desired))
    assert [done.returncode == 0 for done in ended] == list(desired.values()), ended


def beside_haproxy(folder: Path, own_database: int, reaches: bool) -> subprocess.CompletedProcess[str]:
    """The script's result for a given database state and peer reachability."""
    return in_namespaces(f"""
        for address in 192.168.42.11 192.168.42.12 192.168.42.101 10.0.42.11; do
            ip address add $address/32 dev lo; done
        trap 'kill $(jobs -p)' EXIT
        python3 -c {_quoted(HEALTH)} {own_database} >&2 &
        {f"python3 -c {_quoted(CACHE)} >&2 &" if reaches else ""}
        for port in 9200 {11211 if reaches else ""}; do   # or they are taken for down at first
            until ss -Hltn "sport = :$port" | grep -q .; do sleep 0.1; done; done
        haproxy -db -f {folder}/haproxy.cfg >&2 &
        sleep {SETTLED_S}
        status=0; {NODE}/haproxy_alive || status=$?
        exit "$status" """)


def test_the_check_fails_if_haproxy_is_not_listening() -> None:
    assert in_namespaces(f"{NODE}/haproxy_alive").returncode != 0


def test_the_last_vrrp_state_is_recorded() -> None:
    done = in_namespaces(f"""
        mkdir -p /run/fournines/vrrp
        {NODE}/vrrp_state INSTANCE internal BACKUP 250
        {NODE}/vrrp_state INSTANCE internal MASTER 250
        cat /run/fournines/vrrp/*""")
    assert done.stdout == "MASTER\n", done.stderr


def _quoted(text: str) -> str:
    return "'" + text.replace("'", "'\\''") + "'"
