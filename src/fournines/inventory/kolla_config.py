"""Read kolla-ansible's directory of configuration overrides, ``node_custom_config``."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

from fournines.findings import Place
from fournines.inventory.deployment import SERVICES, Deployment, Option
from fournines.inventory.variables import Variables, read_text

_SECTION = re.compile(r"\[([^\]]+)\]")
_OPTION = re.compile(r"([\w.-]+)\s*=\s*(.*)")
_VLANS = re.compile(r"([^\s:,]+):(\d+):(\d+)")


def read_overrides(deployment: Deployment, directory: Path, cloud: Variables) -> None:
    """Take options, policies and Ceph's files, and note every other file.

    A cluster file has one set of options per service, so the files for single processes are not merged.
    """
    everywhere: list[Option] = []
    specific: list[Option] = []
    hosts = {host.name for host in deployment.hosts}
    # Kolla merges SERVICE.conf first, and a host's file last.
    for path in sorted(filter(Path.is_file, directory.rglob("*")), key=lambda path: (len(path.parts), path)):
        parts = path.relative_to(directory).parts
        service = parts[0].removesuffix(".conf")
        whole = (f"{service}.conf", *(("ml2_conf.ini",) if service == "neutron" else ()))
        if parts == ("global.conf",):
            everywhere += (option for name in deployment.services
                           for option in _options(deployment, path, cloud, name))
        elif service not in SERVICES:
            deployment.skip(Place(str(directory / parts[0])), "overrides of a service that is not deployed")
        elif path.name in whole and len(parts) <= 2:
            specific += _options(deployment, path, cloud, service)
        elif path.name in whole and len(parts) == 3 and parts[1] in hosts:
            specific += _options(deployment, path, cloud, service, parts[1])
        elif path.name in ("policy.yaml", "policy.json") and len(parts) == 2:
            deployment.policies.setdefault(service, path)
        elif path.name == "ceph.conf":
            deployment.ceph_config = deployment.ceph_config or path
        elif path.suffix == ".keyring":
            deployment.ceph_keyrings.append(path)
        else:
            deployment.skip(Place(str(path)), "this file", "copy the options that you need to config")
    deployment.options += (each for each in (*everywhere, *specific) if not _take_vlans(deployment, each))


def _options(deployment: Deployment, path: Path, cloud: Variables, service: str,
             host: str = "") -> Iterator[Option]:
    text = read_text(path)
    if "{%" in text:
        deployment.skip(Place(str(path)), "this file has Jinja statements",
                        "copy the options that you need to config")
        return
    section = ""
    found: dict[tuple[str, str], list[tuple[str | None, Place]]] = {}
    last: list[tuple[str | None, Place]] = []
    for number, line in enumerate(text.splitlines(), 1):
        place, stripped = Place(str(path), number), line.strip()
        if not stripped or stripped[0] in "#;":
            continue
        if heading := _SECTION.fullmatch(stripped):
            section, last = heading[1], []
        elif line[0].isspace() and last:   # a continuation line
            last.append((None, place))
        elif section and (option := _OPTION.fullmatch(stripped)):
            last = found.setdefault((section, option[1]), [])
            last.append((cloud.expand(_unquoted(option[2])), place))
        else:
            deployment.skip(place, "this line is not an option in a section")
    for (section, name), entries in found.items():
        values = [value for value, _ in entries if value is not None]
        if len(values) < len(entries):
            deployment.skip(entries[0][1], f"{name} is a template or has several lines")
        else:
            yield Option(service, section, name, values if values[1:] else values[0], entries[0][1], host)


def _unquoted(value: str) -> str:
    return value[1:-1] if len(value) > 1 and value[0] == value[-1] and value[0] in "\"'" else value


def _take_vlans(deployment: Deployment, option: Option) -> bool:
    """Move ``network_vlan_ranges`` to the provider networks. Returns whether it was that option."""
    if option.name != "network_vlan_ranges":
        return False
    for name, first, last in _VLANS.findall(str(option.value)):
        if provider := deployment.providers.get(name):
            provider.vlans = ",".join(filter(None, (provider.vlans, f"{first}-{last}")))
        else:
            deployment.skip(option.place, f"VLANs {first}-{last} of {name}",
                            "VLANs need an interface of their own, under provider_networks of layer ovn")
    return True
