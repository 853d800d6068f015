"""What the checks of all optional services share. Most expect the instance of ``create_instance``."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from typing import Any, TypeVar

from lab.controlplane import ControlPlane

CONTROLLERS = ("ctl1", "ctl2", "ctl3")
NAME, PUBLIC_VIP = "cloud.example.org", "198.51.100.10"
PATIENCE_S = 900.0
Found = TypeVar("Found")


def client(plane: ControlPlane, *argv: str) -> str:
    said = plane.run("lab", "run", "--cluster", plane.file, "--", *argv)
    assert said.code == 0, f"{' '.join(argv)}: {said.out}{said.err}"
    return said.out.strip()


def openstack(plane: ControlPlane, command: str) -> str:
    return client(plane, "openstack", *command.split())


def shown(plane: ControlPlane, command: str) -> Any:
    return json.loads(openstack(plane, f"{command} -fjson"))


def tempest_passes(plane: ControlPlane, regex: str) -> None:
    said = plane.run("lab", "tempest", "--regex", regex, timeout_s=3600.0)
    assert said.code == 0, said.out + said.err
    assert not said.out.splitlines()[-1].startswith("0 passed")


def eventually(find: Callable[[], Found], what: str, pause_s: float = 15.0) -> Found:
    """The first true result. A failed command counts as false."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            found = find()
            assert found, f"last result: {found!r}"
        except AssertionError as problem:
            if time.monotonic() > deadline:
                raise TimeoutError(what) from problem
            time.sleep(pause_s)
        else:
            return found


def wait_for(plane: ControlPlane, thing: str, status: str = "available") -> None:
    def settled() -> str:
        found = openstack(plane, f"{thing} -fvalue -cstatus")
        return found if found == status or "error" in found.lower() else ""

    assert eventually(settled, f"{thing} is not {status}", 3.0) == status
