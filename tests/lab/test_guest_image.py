"""The guest image under QEMU, in a network namespace of its own with a DHCP server and a metadata server."""

from __future__ import annotations

import contextlib
import os
import shutil
import socket
import subprocess
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from fournines.lab.guest import MIN_RAM_MB, USER, ensure_guest_image
from fournines.lab.keys import write_login_key
from fournines.lab.network.bridges import NETNS, fabric_socket
from fournines.lab.process import run
from lab.conftest import TIMEOUT_S, eventually

GUEST, ROUTER, METADATA_PORT = "10.9.0.5", "10.9.0.1", "10.9.0.2"
METADATA = "169.254.169.254"   # an address of the test's own namespace, which has no route out
# Like OVN's offer: a reduced MTU, and classless routes to the metadata service and the router.
UDHCPD = f"""interface tap0
start {GUEST}
end {GUEST}
lease_file /dev/null
option subnet 255.255.255.0
option router 10.9.0.99
option dns 10.9.0.53
option mtu 1442
option staticroutes {METADATA}/32 {METADATA_PORT}, 0.0.0.0/0 {ROUTER}
"""


@dataclass(frozen=True)
class Guest:
    folder: Path
    inside: tuple[str, ...]

    @contextlib.contextmanager
    def running(self) -> Iterator[subprocess.Popen[bytes]]:
        console = self.folder / "console"
        console.write_text("")
        with background(*self.inside, "qemu-system-x86_64", "-accel", "tcg,tb-size=64", "-m", str(MIN_RAM_MB),
                        "-nodefaults", "-display", "none", "-serial", f"file:{console}",
                        "-monitor", f"unix:{self.folder}/monitor,server,nowait",
                        "-drive", f"file={self.folder}/disk,format=raw,if=virtio",
                        "-drive", f"file={self.folder}/config,format=raw,media=cdrom",
                        "-netdev", "tap,id=n0,ifname=tap0,script=no", "-device", "virtio-net,netdev=n0",
                        "-device", "virtio-rng") as qemu:
            eventually(lambda: "guest: ready" in console.read_text(errors="replace"), f"ready in {console}")
            yield qemu

    def ssh(self, command: str) -> str:
        return run([*self.inside, "ssh", "-F", "none", "-i", str(self.folder / "key"), "-oBatchMode=yes",
                    f"-oUserKnownHostsFile={self.folder}/known", "-oStrictHostKeyChecking=accept-new",
                    f"{USER}@{GUEST}", f"set -eu -o pipefail; PATH=$PATH:/sbin:/usr/sbin; {command}"],
                   timeout_s=TIMEOUT_S).output.strip()

    def monitor(self, command: str) -> None:
        with socket.socket(socket.AF_UNIX) as link:
            link.settimeout(TIMEOUT_S)
            link.connect(str(self.folder / "monitor"))
            link.sendall(f"{command}\n".encode())
            answer = b""
            while answer.count(b"(qemu) ") < 2 and (more := link.recv(4096)):
                answer += more


@contextlib.contextmanager
def background(*argv: str) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(argv, stdin=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def metadata_server(namespace: Path, values: dict[str, bytes]) -> Iterator[None]:
    """Answers its first request with an error, as a metadata agent does while it starts."""
    errors = [503]

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            value = values.get(self.path.removeprefix("/2009-04-04/"))
            self.send_response(errors.pop() if errors else 404 if value is None else 200)
            self.end_headers()
            self.wfile.write(value or b"")

    with HTTPServer((METADATA, 80), Handler, bind_and_activate=False) as server:
        server.socket.close()
        server.socket = fabric_socket(namespace)
        server.socket.bind((METADATA, 80))
        server.server_activate()
        threading.Thread(target=server.serve_forever).start()
        try:
            yield
        finally:
            server.shutdown()


@pytest.fixture
def guest(can_host, tmp_path_factory):
    if not (shutil.which("qemu-system-x86_64") and shutil.which("busybox")):
        pytest.skip("needs the Debian packages qemu-system-x86 and busybox")
    folder = tmp_path_factory.mktemp("guest")
    shutil.copy(ensure_guest_image(), folder / "disk")
    key = write_login_key(folder / "key", "test")
    (folder / "udhcpd.conf").write_text(UDHCPD)
    run(["mke2fs", "-q", "-b", "2048", "-L", "config-2", str(folder / "config"), "1M"])
    name = f"fournines-guest-{os.getpid()}"
    inside = ("nsenter", f"--net={NETNS / name}")
    run(["ip", "netns", "add", name])
    try:
        run([*inside, "ip", "-batch", "-"], stdin="link set lo up\ntuntap add tap0 mode tap\n"
            f"address add {ROUTER}/24 dev tap0\naddress add {METADATA_PORT}/24 dev tap0\n"
            f"address add {METADATA}/32 dev lo\nlink set tap0 up\n")
        values = {"meta-data/instance-id": b"i-1", "meta-data/hostname": b"web-1.novalocal",
                  "meta-data/public-keys/0/openssh-key": key, "user-data": b"#!/bin/sh\nid -u >>/tmp/ran\n"}
        with (background(*inside, "busybox", "udhcpd", "-f", "-a", "0", str(folder / "udhcpd.conf")),
              metadata_server(NETNS / name, values)):
            yield Guest(folder, inside)
    finally:
        run(["ip", "netns", "delete", name])


def test_the_guest_configures_itself_takes_devices_and_survives_a_power_cycle(guest):
    with guest.running() as qemu:
        assert "guest: retrying meta-data/instance-id" in (guest.folder / "console").read_text()
        assert guest.ssh("hostname; sudo id -u; cat /sys/class/net/eth0/mtu /etc/resolv.conf").split() == [
            "web-1", "0", "1442", "nameserver", "10.9.0.53"]
        routes = guest.ssh("ip route")
        assert f"default via {ROUTER} " in routes
        assert f"{METADATA} via {METADATA_PORT} " in routes
        assert guest.ssh(f"ping -c1 -w30 {ROUTER} >/dev/null; "
                         f"curl -s http://{METADATA}/2009-04-04/meta-data/instance-id") == "i-1"
        eventually(lambda: guest.ssh("blkid -L config-2 -o device || true") == "/dev/sr0", "the CD-ROM")
        assert "iso9660" in guest.ssh("cat /proc/filesystems")

        run(["truncate", "--size=16M", str(guest.folder / "volume")])
        guest.monitor(f"drive_add 0 file={guest.folder}/volume,format=raw,if=none,id=volume")
        guest.monitor("device_add virtio-blk-pci,drive=volume")
        guest.monitor("device_add virtio-net-pci")
        eventually(lambda: "vdb" in guest.ssh("lsblk -lb --nodeps"), "the hot-plugged disk")
        eventually(lambda: "eth1" in guest.ssh("ip link"), "the hot-plugged NIC")
        guest.ssh("sudo mkfs -t ext4 /dev/vdb; sudo mount /dev/vdb /mnt; "
                  "echo written-by-the-guest | sudo tee /mnt/file >/tmp/kept")

        guest.monitor("system_powerdown")

        assert qemu.wait(TIMEOUT_S) == 0
    assert b"written-by-the-guest" in (guest.folder / "volume").read_bytes()
    with guest.running():
        assert guest.ssh("hostname; cat /tmp/kept /tmp/ran").split() == ["web-1", "written-by-the-guest", "0"]
