#!/usr/bin/python3
"""Report on this node's Swift devices, and give the blank ones a file system.

    swift_devices.py status DEVICE...   print one JSON object
    swift_devices.py format DEVICE...   format none unless all are usable
    swift_devices.py chown DEVICE...    give the mounted ones to the user swift

DEVICE is NAME,PATH,UUID for a block device and its file system, or NAME for a plain directory.

Installed as /usr/lib/fournines/swift_devices.py. Uses only the standard library.
"""

from __future__ import annotations

import json
import os
import pwd
import sys
from dataclasses import dataclass
from pathlib import Path

from fournines.on_node.lib.commands import run
from fournines.on_node.lib.disk_content import holds, in_use, make_file_system
from fournines.on_node.lib.errors import Refused

ROOT, BY_UUID = Path("/srv/node"), Path("/dev/disk/by-uuid")
ENABLED = Path("/etc/systemd/system/local-fs.target.wants")
DATA = ("accounts", "containers", "objects")
CHOWN_TIMEOUT_S = 86400.0

# The states of a device. Any other text says why it cannot be used.
BLANK, FORMATTED, PREPARED = "blank", "formatted", "prepared"


@dataclass(frozen=True)
class Device:
    """One argument."""

    name: str
    path: str = ""
    uuid: str = ""

    @property
    def directory(self) -> Path:
        return ROOT / self.name

    def state(self) -> str:
        """One of the three states, or the problem."""
        try:
            if not self.path:
                os.listdir(self.directory)
                return PREPARED
            return self._mounted() if os.path.ismount(self.directory) else self._unmounted()
        except OSError as error:
            return f"{error.filename or self.path}: {error.strerror}"
        except Refused as refused:
            return str(refused)

    def _mounted(self) -> str:
        os.listdir(self.directory)   # fails if XFS has shut the file system down
        source = run("findmnt", "--noheadings", "--output=SOURCE", "--mountpoint", str(self.directory))
        if not self._is_on(source.splitlines()[-1]):
            return f"{self.directory} has another file system mounted"
        enabled = (ENABLED / f"srv-node-{self.name}.mount").is_symlink()
        return PREPARED if enabled and self.is_owned() else FORMATTED

    def _unmounted(self) -> str:
        if self.directory.exists() and os.listdir(self.directory):
            return f"{self.directory} has files that a mount would hide"
        if (BY_UUID / self.uuid).exists() or self._is_on(self.path):
            return FORMATTED
        if (found := holds(self.path)) != "blank":
            return found if found.startswith(self.path) else f"{self.path} holds {found}"
        return f"{self.path} is in use: {error}" if (error := in_use(self.path)) else BLANK

    def _is_on(self, path: str) -> bool:
        found = run("blkid", "--probe", "--match-tag=UUID", "--output=value", path, check=False)
        return found.strip() == self.uuid

    def is_owned(self) -> bool:
        """False for a new file system, and after a reinstallation that gave the user another ID."""
        return self.directory.stat().st_uid == pwd.getpwnam("swift").pw_uid

    def has_data(self) -> bool:
        """Whether Swift has stored anything on it."""
        return any(os.path.isdir(self.directory / name) and os.listdir(self.directory / name)
                   for name in DATA)


def status(devices: list[Device]) -> dict[str, object]:
    """The fields of ``health.Devices``."""
    states = {device: device.state() for device in devices}
    problems = [state for state in states.values() if state not in (BLANK, FORMATTED, PREPARED)]
    waiting = [f"{device.path} is {'blank' if state == BLANK else 'not mounted for Swift'}"
               for device, state in states.items() if state in (BLANK, FORMATTED)]
    return {"prepared": not problems and not waiting, "usable": not problems,
            "empty": not any(device.has_data() for device in devices),
            "problem": "; ".join(problems or waiting)}


def format_blank(devices: list[Device]) -> None:
    """Raises Refused before the first write if any device is unusable."""
    before = status(devices)
    if not before["usable"]:
        raise Refused(f"{before['problem']}: no device was formatted")
    for device in devices:
        if device.state() == BLANK:
            make_file_system(device.path, "xfs", "-m", f"uuid={device.uuid}", "-L", "swift")


def chown(devices: list[Device]) -> None:
    """chown(1) changes a directory after its content, so an interrupted run is repeated."""
    for device in devices:
        if os.path.ismount(device.directory) and not device.is_owned():
            device.directory.chmod(0o750)
            run("chown", "--recursive", "swift:swift", str(device.directory), timeout_s=CHOWN_TIMEOUT_S)


def main() -> None:
    """An error is one line on stderr."""
    devices = [Device(*argument.split(",")) for argument in sys.argv[2:]]
    try:
        match sys.argv[1:2]:
            case ["status"]:
                print(json.dumps(status(devices)))
            case ["format"]:
                format_blank(devices)
            case ["chown"]:
                chown(devices)
            case _:
                sys.exit("usage: swift_devices.py status|format|chown DEVICE...")
    except (Refused, OSError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
