#!/usr/bin/python3 -I
"""The forced command of the key with which computes log in to each other.

    migration_command.py DIRECTORY

DIRECTORY is Nova's instances_path. The key may connect to libvirt, and create, copy and remove files below
that directory, as Nova's SshDriver does.

Installed as /usr/lib/fournines/migration_command.py.
"""

from __future__ import annotations

import os
import struct
import subprocess
import sys
from typing import NoReturn

LIBVIRT = ("/usr/bin/virt-ssh-helper", "qemu:///system")
SFTP_SERVER = "/usr/lib/openssh/sftp-server"
FILE_COMMANDS = (["touch"], ["rm"], ["mkdir", "-p"], ["rm", "-rf"])
# The requests of scp. It sends none that makes a link or renames a file.
WITH_PATH = {3: "open", 7: "lstat", 9: "setstat", 11: "opendir", 14: "mkdir", 16: "realpath", 17: "stat"}
WITHOUT_PATH = {1: "init", 4: "close", 5: "read", 6: "write", 8: "fstat", 10: "fsetstat", 12: "readdir"}
EXTENDED, LIMITS = 200, b"limits@openssh.com"
LONGEST_PACKET = 256 << 10   # sftp-server's own limit


def refuse(what: str) -> NoReturn:
    """End the session. Nova logs the message."""
    sys.exit(f"this key is only for migrations below {sys.argv[1]}, and not for {what}")


def require_below(directory: str, path: str) -> None:
    """Links are followed, and the directory itself does not count."""
    if "\0" in path or not os.path.isabs(path) or not os.path.realpath(path).startswith(f"{directory}/"):
        refuse(f"the path {path!r}")


def check_request(directory: str, packet: bytes) -> None:
    """A packet has its type, a number, and then a string with its length."""
    kind, text = packet[0], packet[9:9 + int.from_bytes(packet[5:9], "big")]
    if kind in WITH_PATH:
        require_below(directory, os.fsdecode(text))
    elif kind not in WITHOUT_PATH and (kind, text) != (EXTENDED, LIMITS):
        refuse(f"the SFTP request {kind}")


def serve_files(directory: str) -> int:
    """Pass scp's requests on to sftp-server, which cannot confine itself to a directory."""
    with subprocess.Popen([SFTP_SERVER], stdin=subprocess.PIPE) as server:
        assert server.stdin
        while len(header := sys.stdin.buffer.read(4)) == 4:
            (size,) = struct.unpack(">I", header)
            if not 0 < size <= LONGEST_PACKET or len(packet := sys.stdin.buffer.read(size)) < size:
                refuse("a malformed SFTP request")
            check_request(directory, packet)
            server.stdin.write(header + packet)
            server.stdin.flush()
    return server.returncode


def main(directory: str, command: str) -> int:
    """No shell sees the client's words."""
    words = command.split()
    if words == ["internal-sftp"]:
        return serve_files(directory)
    if words[:2] == ["sh", "-c"] and "virt-ssh-helper" in words:   # libvirt's script, which ends in this call
        return subprocess.call(LIBVIRT)
    if words[:-1] not in FILE_COMMANDS:
        refuse(repr(command) if command else "a shell")
    require_below(directory, words[-1])
    return subprocess.call(words)


if __name__ == "__main__":
    sys.exit(main(os.path.realpath(sys.argv[1]), os.environ.get("SSH_ORIGINAL_COMMAND", "")))
