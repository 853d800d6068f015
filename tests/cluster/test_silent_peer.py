"""Measures how long the running kernel keeps a connection to a silent peer."""

from __future__ import annotations

import subprocess
import sys

import pytest

from fournines.cluster.timers.kernel import silent_peer_s

APART = ("unshare", "--user", "--map-root-user", "--net")
DROPPED = """
import ctypes, socket, struct, subprocess, sys, time
from pathlib import Path

SO_ATTACH_FILTER = 26
subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
Path("/proc/sys/net/ipv4/tcp_retries2").write_text(sys.argv[1])
nothing = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))   # BPF: return 0 bytes of each packet
with (socket.create_server(("127.0.0.1", 0)) as listener,
      socket.create_connection(listener.getsockname()) as client, listener.accept()[0] as peer):
    peer.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(nothing)))
    began_s = time.monotonic()
    client.sendall(b"anybody there?")
    try:
        client.recv(1)
    except TimeoutError:
        print(time.monotonic() - began_s)
"""


@pytest.mark.tool("ip", "iproute2")
@pytest.mark.parametrize("retries2", [1, 2])
def test_the_kernel_drops_the_connection_when_the_formula_predicts(tool: str, retries2: int) -> None:
    if subprocess.run([*APART, "true"], check=False).returncode != 0:
        pytest.skip("needs user namespaces")
    done = subprocess.run([*APART, sys.executable, "-c", DROPPED, str(retries2)], capture_output=True,
                          text=True, timeout=60, check=False)
    assert done.returncode == 0, done.stderr
    # One retransmission more or less would double or halve it, and the host may be slow.
    assert silent_peer_s(retries2) / 2 < float(done.stdout) < 2 * silent_peer_s(retries2)
