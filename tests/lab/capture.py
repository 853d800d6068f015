"""Searches every frame on a lab's links for text. ``captured`` runs this file inside the lab's fabric."""

from __future__ import annotations

import json
import re
import select
import socket
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

ETH_P_ALL, SO_RCVBUFFORCE = 3, 33
IPV4, TCP = b"\x08\x00", 6
FRAMES = "frames"


@contextmanager
def captured(inside: Sequence[str], patterns: Mapping[str, str]) -> Iterator[dict[str, int]]:
    """Capture behind the command prefix ``inside`` until the block ends. The result then has the number of
    ``FRAMES``, and of the frames that match each named pattern, by name and ports."""
    found: dict[str, int] = {}
    with subprocess.Popen([*inside, sys.executable, __file__], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as process:
        assert process.stdin is not None
        assert process.stdout is not None
        print(json.dumps(patterns), file=process.stdin, flush=True)
        assert process.stdout.readline() == "listening\n"
        try:
            yield found
        finally:
            process.stdin.close()
            found |= json.loads(process.stdout.read())


def _port(frame: bytes) -> str:
    """The lower port of a TCP segment, which is usually the server's."""
    if frame[12:14] != IPV4 or frame[23] != TCP:
        return "not TCP"
    start = 14 + 4 * (frame[14] & 15)
    return f"port {min(int.from_bytes(frame[at:at + 2], 'big') for at in (start, start + 2))}"


def main() -> None:
    patterns = {name: re.compile(text.encode()) for name, text in json.loads(sys.stdin.readline()).items()}
    found: Counter[str] = Counter()
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL)) as wire:
        wire.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 256 << 20)
        print("listening", flush=True)
        while sys.stdin not in select.select([wire, sys.stdin], [], [])[0]:
            frame, (_, _, direction, *_) = wire.recvfrom(1 << 17)
            # A bridge sends out every frame that it receives, so this direction has them all, once.
            if direction != socket.PACKET_OUTGOING:
                continue
            found[FRAMES] += 1
            found.update(f"{name} on {_port(frame)}" for name, each in patterns.items() if each.search(frame))
    print(json.dumps(found))


if __name__ == "__main__":
    main()
