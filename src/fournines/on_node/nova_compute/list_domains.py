#!/usr/bin/python3
"""Print libvirt's domains as JSON, with the name under which Nova knows this hypervisor."""

from __future__ import annotations

import importlib
import json
from pathlib import Path
from typing import Any
from xml.etree.ElementTree import fromstring

DEFINITIONS = ("/etc/libvirt/qemu", "/run/libvirt/qemu")
PAUSED, SHUT_OFF = 3, 5   # virDomainState
NOVA_NAME = "metadata/{*}instance/{*}name"


def describe(domain: Any) -> dict[str, object]:
    """Nova gives a disk the ID of its volume as serial number."""
    xml, state = fromstring(domain.XMLDesc()), domain.state()[0]   # noqa: S314 - libvirt wrote it
    off = "suspended" if state == SHUT_OFF and domain.hasManagedSaveImage() else "stopped"
    started = fromstring(domain.managedSaveGetXMLDesc()) if off == "suspended" else xml   # noqa: S314
    return {"uuid": domain.UUIDString(), "name": domain.name(), "title": xml.findtext(NOVA_NAME, ""),
            "state": {PAUSED: "paused", SHUT_OFF: off}.get(state, "active"),
            "uses_rbd": xml.find("devices/disk/source[@protocol='rbd']") is not None,
            "run": domain.ID(),
            "ceph_secrets": [each.get("uuid") for each in started.iterfind(".//secret[@type='ceph']")],
            "volumes": [serial.text for serial in xml.findall("devices/disk/serial") if serial.text]}


def main() -> None:
    """A reinstalled compute has no domains, and its libvirt may not run yet."""
    found: dict[str, object] = {"hypervisor": "", "domains": []}
    if any(any(Path(folder).glob("*.xml")) for folder in DEFINITIONS):
        connection = importlib.import_module("libvirt").openReadOnly("qemu:///system")
        found = {"hypervisor": connection.getHostname(),
                 "domains": [describe(each) for each in connection.listAllDomains()]}
    print(json.dumps(found))


if __name__ == "__main__":
    main()
