"""The instances that libvirt has on each compute."""

from __future__ import annotations

import json
from dataclasses import dataclass

from fournines.blueprint import scripts

COMMAND = ("python3", "-I", "-")


@dataclass(frozen=True, slots=True)
class Domain:
    """One libvirt domain."""

    uuid: str
    host: str
    state: str
    """As Nova's ``vm_state``: active, paused, suspended or stopped."""
    volumes: frozenset[str] = frozenset()
    name: str = ""
    """libvirt's name, which has the number of Nova's row: ``instance-0000002a``."""
    title: str = ""
    """The name that its owner chose."""
    hypervisor: str = ""
    uses_rbd: bool = False
    run: int = -1
    """libvirt's ID of the QEMU process, which changes with each start."""
    ceph_secrets: frozenset[str] = frozenset()
    """The UUIDs of libvirt's secrets for its disks."""

    @property
    def runs(self) -> bool:
        """Whether a QEMU process has its disks open."""
        return self.state in ("active", "paused")


def source() -> str:
    """The standard input of ``COMMAND``."""
    return scripts.source("nova_compute", "list_domains.py")


def parse(host: str, output: str) -> tuple[Domain, ...]:
    """Parse the output of ``COMMAND``."""
    found = json.loads(output)
    return tuple(Domain(each["uuid"], host, each["state"], frozenset(each["volumes"]), each["name"],
                        each["title"], found["hypervisor"], each["uses_rbd"], each["run"],
                        frozenset(each["ceph_secrets"])) for each in found["domains"])
