"""examples/cloud.yaml in a lab, as its tenants use it."""

from __future__ import annotations

import json
import subprocess
import time
from contextlib import contextmanager
from itertools import pairwise
from pathlib import Path

from ruamel.yaml import YAML

from lab.conftest import on
from lab.controlplane import DEPLOY_TIMEOUT_S, ControlPlane, changed
from lab.labs import with_services

THIRD_COMPUTE = ("\nlayers:", "\n  - {name: cmp3, roles: [compute], rack: r3, management: 192.168.52.23, "
                              "tunnel: 10.0.53.23}\nlayers:")
BOOT_ID = "cat /proc/sys/kernel/random/boot_id"
# Each second it writes the next number to that sector of the volume, and reports it once Ceph has it.
_WRITER = ("n=1; until [ -e /tmp/enough ]; do "
           "echo $n | sudo dd of=/dev/vdb seek=$n conv=sync,fsync 2>/dev/null || exit; "
           "echo $n $(cut -d' ' -f1 /proc/uptime); n=$((n + 1)); sleep 1; done")
LONGEST_WRITE_S = 120.0   # Linux reports a task as hung after that time
_READER = """
import rados, rbd, sys
with rados.Rados(conffile="/etc/ceph/ceph.conf") as cluster, cluster.open_ioctx("volumes") as pool:
    with rbd.Image(pool, "volume-" + sys.argv[1], read_only=True) as image:
        print(image.read(512, 512 * int(sys.argv[2])).replace(b"\\0", b"").decode())
"""


def openstack(plane: ControlPlane, *words: str) -> str:
    said = plane.run("lab", "run", "--cluster", plane.file, "--", "openstack", *words)
    assert said.code == 0, said.out + said.err
    return said.out


def add_services(plane: ControlPlane, *names: str) -> None:
    """Apply the file with these optional services, which a kept lab may already have."""
    text = plane.file.read_text()
    deployed = YAML(typ="safe").load(text)["layers"]["api"]["services"]
    if missing := [name for name in names if name not in deployed]:
        plane.file.write_text(changed(text, with_services(*missing)))
    applied = plane.run("apply", plane.file, "--yes", timeout_s=DEPLOY_TIMEOUT_S)
    assert applied.code == 0, applied.out + applied.err


def guest_public_key(plane: ControlPlane) -> Path:
    """The key with which ``ssh_words`` logs in. It outlasts the lab's return to its saved state."""
    key = plane.file.parent / "key"
    if not key.exists():
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    return key.with_suffix(".pub")


def ssh_words(plane: ControlPlane, address: str, command: str) -> tuple[str, ...]:
    return ("ssh", "-F/dev/null", f"-i{plane.file.parent}/key", "-oBatchMode=yes", "-oConnectTimeout=30",
            "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", f"guest@{address}", command)


def in_guest(plane: ControlPlane, address: str, command: str) -> str:
    """Run a command over SSH, waiting for the guest to boot."""
    ssh = ssh_words(plane, address, command)
    deadline = time.monotonic() + 600
    while (said := plane.run("lab", "run", "--cluster", plane.file, "--", *ssh)).code:
        assert time.monotonic() < deadline, said.err
        time.sleep(5)
    return said.out.strip()


def host_of(plane: ControlPlane, server: str = "test") -> str:
    return openstack(plane, "server", "show", server, "-fvalue", "-cOS-EXT-SRV-ATTR:host").strip()


def create_instance(plane: ControlPlane, *, with_volume: bool = True) -> str:
    """Create the instance test, unless a kept lab has it. Returns its floating IP."""
    if openstack(plane, "port", "list", "--name", "test", "-fvalue").strip():
        listed = openstack(plane, "floating", "ip", "list", "--port=test", "-fvalue", "-cFloating IP Address")
        return listed.strip()
    image = plane.run("lab", "guest-image").out.strip()
    for command in (
        f"image create --disk-format raw --file {image} test",
        "flavor create --ram 128 --vcpus 1 --disk 1 test",
        f"keypair create --public-key {guest_public_key(plane)} test",
        "network create test",
        "subnet create --network test --subnet-range 10.20.0.0/24 test",
        "router create --external-gateway public test",
        "router add subnet test test",
        "security group create test",
        "security group rule create --protocol tcp --dst-port 22 test",
        *["volume create --size 1 test"] * with_volume,
        "port create --network test --security-group test test",
        "server create --image test --flavor test --port test --key-name test --wait test",
    ):
        openstack(plane, *command.split())
    floating = json.loads(openstack(plane, "floating", "ip", "create", "--port", "test", "public", "-fjson"))
    in_guest(plane, floating["floating_ip_address"], "true")
    if with_volume:
        openstack(plane, "server", "add", "volume", "test", "test")
        in_guest(plane, floating["floating_ip_address"], "test -b /dev/vdb")   # it attaches asynchronously
    return floating["floating_ip_address"]


@contextmanager
def writing_instance(plane: ControlPlane):
    """The instance writes to its volume through the block, without a restart. Ceph must then have every write
    that it acknowledged."""
    address = create_instance(plane)
    in_guest(plane, address, "rm -f /tmp/enough; sudo dd if=/dev/zero of=/dev/vdb bs=1M count=8 conv=fsync")
    boot = in_guest(plane, address, BOOT_ID)
    in_guest(plane, address, f"({_WRITER}; echo ended) </dev/null >/tmp/writes 2>&1 &")
    try:
        yield
    finally:
        in_guest(plane, address, "touch /tmp/enough")
    said = in_guest(plane, address, "sleep 10; cat /tmp/writes").splitlines()
    assert (said[-1], in_guest(plane, address, BOOT_ID)) == ("ended", boot)
    numbers, times = zip(*(line.split() for line in said[:-1]), strict=True)
    longest_s = max(float(after) - float(before) for before, after in pairwise(times))
    print(f"{len(numbers)} writes; the longest time between two was {longest_s:.1f} s")
    volume = openstack(plane, "volume", "show", "test", "-fvalue", "-cid").strip()
    assert tuple(on(plane.lab, "ctl1", "python3", "-c", _READER, volume, numbers[-1]).split()) == numbers
    assert longest_s < LONGEST_WRITE_S
