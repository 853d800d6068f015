"""The site's own settings in a translated file: interfaces, certificates, options and policies."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

from fournines.cluster.topology import INTERNAL, PUBLIC
from fournines.inventory.deployment import Deployment, Option
from fournines.inventory.writer import Key, Outline

# These connect a service to the other tool's hosts, drivers and files. Fournines sets them itself.
_WIRING = frozenset((
    "transport_url", "connection", "auth_url", "www_authenticate_uri", "memcached_servers",
    "memcache_servers", "backend_url", "my_ip", "host", "bind_host", "cafile", "log_dir", "log_file",
    "core_plugin", "service_plugins", "type_drivers", "mechanism_drivers", "tenant_network_types",
    "flat_networks", "network_vlan_ranges", "enabled_backends", "default_backend", "images_type", "rbd_user",
    "rbd_secret_uuid", "ovn_nb_connection", "ovn_sb_connection"))


def relative(path: Path, directory: Path) -> str:
    """How a cluster file in ``directory`` names the path."""
    path, directory = path.resolve(), directory.resolve()
    return str(path.relative_to(directory) if path.is_relative_to(directory) else path)


def add_interfaces(outline: Outline, deployment: Deployment) -> None:
    """Name the most common interface on each network, and the others on their nodes."""
    nodes = outline.settings["nodes"]
    for name in outline.settings["networks"]:
        members = [index for index, node in enumerate(nodes)
                   if name in node or (name == "external" and "gateway" in node["roles"])]
        _interfaces(outline, deployment, name, members, ("networks", name))
    for name, provider in deployment.providers.items():
        if "ovn" not in outline.settings["layers"]:
            deployment.skip("", f"provider network {name} needs Neutron")
            continue
        key = ("layers", "ovn", "provider_networks", name)
        vlans = {"vlans": provider.vlans} if provider.vlans else {}
        outline.put(key, {"roles": list(provider.roles), **vlans})
        members = [index for index, node in enumerate(nodes) if {*node["roles"]} & {*provider.roles}]
        _interfaces(outline, deployment, name, members, key)


def _interfaces(outline: Outline, deployment: Deployment, network: str, members: list[int], key: Key) -> None:
    named = {index: deployment.hosts[index].interfaces.get(network, "") for index in members}
    usual = Counter(named.values()).most_common(1)[0][0] if named and all(named.values()) else ""
    if usual:
        outline.put((*key, "interface"), usual)
    for index, interface in named.items():
        if interface not in ("", usual):
            outline.put(("nodes", index, "interfaces", network), interface)


def add_certificates(outline: Outline, deployment: Deployment, directory: Path) -> None:
    """Name the site's certificate files. Without a public VIP, its certificate serves the internal one."""
    certificates = dict(deployment.certificates)
    if PUBLIC in certificates and PUBLIC not in outline.settings["vips"]:
        certificates.setdefault(INTERNAL, certificates.pop(PUBLIC))
    for name, files in certificates.items():
        paths = {"certificate": files.certificate, "key": files.key, "ca": files.ca}
        outline.put(("tls", name), {key: relative(path, directory) for key, path in paths.items() if path},
                    optional=True, origin=f"the {name} certificate")


def add_options(outline: Outline, deployment: Deployment, directory: Path) -> None:
    """Add ``config`` and ``policies``. ``check`` decides later which of them stay."""
    indices = {host.name: index for index, host in enumerate(deployment.hosts)}
    services = outline.settings["layers"]["api"]["services"]
    for option in deployment.options:
        if option.service not in services or (option.host and option.host not in indices):
            deployment.skip(option.place, f"{option.name} is for a service or host that is not deployed")
        elif option.name in _WIRING:
            deployment.skip(option.place, f"{option.name} in [{option.section}]", "Fournines sets it itself")
        else:
            _add_option(outline, ("nodes", indices[option.host]) if option.host else (), option)
    for service, path in deployment.policies.items():
        outline.put(("policies", service), relative(path, directory), optional=True, origin=str(path))


def _add_option(outline: Outline, above: Key, option: Option) -> None:
    key = (*above, "config", option.service, option.section, option.name)
    outline.put(key, option.value, f"from {option.place}", optional=True, origin=str(option.place))
    for length in (len(key) - 2, len(key) - 1):   # check may refuse a whole service or section
        outline.optional.setdefault(key[:length], str(option.place))
