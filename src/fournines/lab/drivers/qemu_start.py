"""Runs one QEMU machine and its switch ports, as a script in new network, PID and mount namespaces.

    python3 -I -S qemu_start.py PLAN

``PLAN`` is the file that ``qemu.py`` writes. The script creates the links, notifies ``NOTIFY_SOCKET`` as its
PID 1, and adds and removes VLAN tags until QEMU exits. The lab host's kernel may lack 802.1Q, and switches
in user space lose segmentation offload, which an emulated CPU needs most. Uses only the standard library.
"""

from __future__ import annotations

import fcntl
import json
import os
import selectors
import socket
import struct
import subprocess
import sys
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial

# See linux/if_tun.h.
TUNSETIFF, TUNSETOFFLOAD = 0x400454CA, 0x400454D0
TAP_WITH_HEADER = 0x0002 | 0x1000 | 0x4000   # IFF_TAP, IFF_NO_PI, IFF_VNET_HDR
OFFLOADS = 0x01 | 0x02 | 0x04                # TUN_F_CSUM, TUN_F_TSO4, TUN_F_TSO6
# struct virtio_net_hdr precedes each frame: flags, gso_type, hdr_len, gso_size, csum_start, csum_offset.
HEADER = struct.Struct("=BBHHHH")
ETHER_TYPE = HEADER.size + 12
DOT1Q = b"\x81\x00"
LARGEST = 1 << 17


def vlan_of(frame: bytes) -> int:
    """The VLAN ID of a frame, or 0."""
    if frame[ETHER_TYPE:ETHER_TYPE + 2] != DOT1Q:
        return 0
    return int.from_bytes(frame[ETHER_TYPE + 2:ETHER_TYPE + 4], "big") & 0xFFF


def tagged(frame: bytes, vlan: int) -> bytes:
    """The frame with a VLAN tag."""
    return _with_offsets(frame, 4) + DOT1Q + vlan.to_bytes(2, "big") + frame[ETHER_TYPE:]


def untagged(frame: bytes) -> bytes:
    """The frame without its VLAN tag."""
    return _with_offsets(frame, -4) + frame[ETHER_TYPE + 4:]


def _with_offsets(frame: bytes, shift: int) -> bytes:
    """The header, with its offsets into the frame shifted, and the MAC addresses."""
    flags, kind, length, size, start, offset = HEADER.unpack_from(frame)
    return (HEADER.pack(flags, kind, length and length + shift, size, start and start + shift, offset)
            + frame[HEADER.size:ETHER_TYPE])


def from_machine(access: Mapping[int, int], frame: bytes) -> None:
    """``access`` has the tap of each VLAN. The untagged network gets all other VLANs with their tags."""
    vlan = vlan_of(frame)
    if vlan and vlan in access:
        os.write(access[vlan], untagged(frame))
    elif 0 in access:
        os.write(access[0], frame)


def to_machine(trunk: int, access: Mapping[int, int], vlan: int, frame: bytes) -> None:
    """``vlan`` is that of the network that the frame comes from."""
    if vlan:
        os.write(trunk, tagged(frame, vlan))
    elif not vlan_of(frame) or vlan_of(frame) not in access:
        os.write(trunk, frame)


def open_tap(name: str) -> int:
    """Create a tap device, which lasts as long as this process."""
    tap = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", name.encode(), TAP_WITH_HEADER))
    fcntl.ioctl(tap, TUNSETOFFLOAD, OFFLOADS)
    return tap


def main(plan: str) -> int:
    """The exit code of QEMU."""
    with open(plan, encoding="utf-8") as file:
        start = json.load(file)
    ready = selectors.DefaultSelector()
    for name, vlans in start["trunks"].items():
        trunk, access = open_tap(name), {int(vlan): open_tap(link) for vlan, link in vlans.items()}
        ready.register(trunk, selectors.EVENT_READ, partial(from_machine, access))
        for vlan, tap in access.items():
            ready.register(tap, selectors.EVENT_READ, partial(to_machine, trunk, access, vlan))
    subprocess.run(["ip", "-batch", "-"], input="\n".join(start["links"]), text=True, check=True)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications:
        notifications.sendto(b"READY=1", os.environ.pop("NOTIFY_SOCKET"))
    qemu = subprocess.Popen(start["qemu"], stdin=subprocess.DEVNULL)
    ready.register(os.pidfd_open(qemu.pid), selectors.EVENT_READ)
    while True:
        for key, _ in ready.select():
            forward: Callable[[bytes], None] | None = key.data
            if forward is None:
                return qemu.wait()
            with suppress(OSError):   # a link is cut
                forward(os.read(key.fd, LARGEST))


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1]) != 0)
    except (OSError, subprocess.SubprocessError) as problem:
        sys.exit(f"cannot start the machine: {problem}")
