"""The site's own settings in a translated file: interfaces, certificates, options and policies."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import replace
from pathlib import Path

from fournines.cluster.config.names import NOVA_FILTERS, REMOVED_FILTERS
from fournines.cluster.topology import INTERNAL, PUBLIC
from fournines.inventory.deployment import Deployment, Option, oslo_literal
from fournines.inventory.notes import Topic
from fournines.inventory.writer import Key, Outline

_VLANS = re.compile(r"([^\s:,'\"(]+):(\d+):(\d+)")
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
                   if name in node or (name == "external" and deployment.external_roles & {*node["roles"]})]
        _interfaces(outline, deployment, name, members, ("networks", name))
    for name, provider in deployment.providers.items():
        if "ovn" not in outline.settings["layers"]:
            deployment.note(Topic.FEATURES, "", f"provider network {name} needs Neutron")
            continue
        key = ("layers", "ovn", "provider_networks", name)
        vlans = {"vlans": provider.vlans} if provider.vlans else {}
        outline.put(key, {"roles": list(provider.roles), **vlans})
        members = [index for index, node in enumerate(nodes) if {*node["roles"]} & {*provider.roles}]
        _interfaces(outline, deployment, name, members, key)
        if network := deployment.external_networks.get(name):
            outline.put(("layers", "ovn", "external_networks", name), network, optional=True,
                        origin=f"the external network on {name}")
        else:
            outline.comments[key] = "for floating IPs on it, add its subnet under external_networks"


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
        public = certificates.pop(PUBLIC)
        if certificates.setdefault(INTERNAL, public) != public:
            deployment.inputs.skip_file(Topic.OPTIONS, public.certificate, "the public certificate",
                                        "there is no public VIP")
    for name, files in certificates.items():
        paths = {"certificate": files.certificate, "key": files.key, "ca": files.ca}
        for path in filter(None, paths.values()):
            deployment.inputs.take_file(path)
        outline.put(("tls", name), {key: relative(path, directory) for key, path in paths.items() if path},
                    optional=True, origin=f"the {name} certificate")


def add_ldap_domains(outline: Outline, deployment: Deployment) -> None:
    """Where an option is not set, the domain gets Keystone's default, so that it finds the same users."""
    for name, (place, written) in deployment.ldap_domains.items():
        options = {"query_scope": "one", **written}
        suffix = options.get("suffix", "")
        domain: dict[str, object] = {
            "urls": [url.rstrip("/") for url in options.pop("url", "").replace(",", " ").split()],
            "users": options.pop("user_tree_dn", suffix and f"ou=Users,{suffix}"),
            "groups": options.pop("group_tree_dn", suffix and f"ou=UserGroups,{suffix}"),
            "bind_dn": options.pop("user", "")}
        domain["options"] = {key: {"true": True, "false": False}.get(value.lower(), value)
                             for key, value in options.items()}
        outline.put(("layers", "api", "ldap_domains", name.lower()),
                    {key: value for key, value in domain.items() if value},
                    f"from {place}", optional=True, origin=str(place))


def add_options(outline: Outline, deployment: Deployment, directory: Path) -> None:
    """Add ``config`` and ``policies``. ``check`` decides later which of them stay."""
    services = outline.settings["layers"]["api"]["services"]
    deployment.assign_options()
    effective = {option for by_host in deployment.effective.values() for option in by_host.values()}
    places = {option.place for option in effective}
    for option in (option for option in deployment.options if option.place not in places):
        deployment.note(Topic.UNNEEDED, option.place, f"{option.name} is overridden")
    for (service, _, name), by_host in deployment.effective.items():
        options = dict.fromkeys(by_host.values())
        if service in services and name not in _WIRING:
            _add_option(outline, deployment, service, by_host)
        for option in options if service not in services else ():
            deployment.note(Topic.UNDEPLOYED, option.place, f"{name} is for {service}, which is not deployed")
        for option in options if service in services and name in _WIRING else ():
            if not _take_vlans(deployment, option):
                deployment.note(Topic.OPTIONS, option.place, f"{name} in [{option.section}]",
                                "Fournines sets it itself")
    for service, path in deployment.policies.items():
        deployment.inputs.take_file(path)
        outline.put(("policies", service), relative(path, directory), optional=True, origin=str(path))


def _add_option(outline: Outline, deployment: Deployment, service: str, by_host: dict[str, Option]) -> None:
    """If every node of the service has the option, the most common value is the cluster's."""
    by_host = {host: _without_removed_filters(deployment, literal) for host, option in by_host.items()
               if (literal := _as_read(deployment, option))}
    nodes = {index: by_host.get(host.name)
             for index, host in enumerate(deployment.hosts) if host.runs(service)}
    usual = None if None in nodes.values() else Counter(nodes.values()).most_common(1)[0][0]
    if usual and not _take_mtu(outline, usual):
        _put_option(outline, (), usual)
    for index, option in nodes.items():
        if option and option != usual:
            _put_option(outline, ("nodes", index), option)


def _as_read(deployment: Deployment, option: Option) -> Option | None:
    """With the value that the service reads, because a value in a cluster file has no escapes."""
    written = [option.value] if isinstance(option.value, str) else option.value
    values = [value for text in written if (value := oslo_literal(text)) is not None]
    if len(values) < len(written):
        deployment.note(Topic.OPTIONS, option.place, f"{option.name} refers to another option with $",
                        "add it to config with the value written out")
        return None
    return replace(option, value=values[0] if isinstance(option.value, str) else values)


def _take_mtu(outline: Outline, option: Option) -> bool:
    """Move Neutron's MTU to the layer that derives it. Returns whether the option is that one."""
    if option.key != ("neutron", "DEFAULT", "global_physnet_mtu") or not re.fullmatch(r"[0-9]{1,5}",
                                                                                      str(option.value)):
        return False
    outline.put(("layers", "ovn", "mtu"), int(str(option.value)), f"from {option.place}")
    return True


def _without_removed_filters(deployment: Deployment, option: Option) -> Option:
    """Nova's scheduler stops at a filter that it no longer has. The site's other filters stay."""
    if option.key != NOVA_FILTERS:
        return option
    written = option.value if isinstance(option.value, str) else ",".join(option.value)
    names = [name.strip() for name in written.split(",")]
    removed = [name for name in names if name in REMOVED_FILTERS]
    for name in removed:
        deployment.note(Topic.OPTIONS, option.place, f"{name}, which Nova no longer has",
                        REMOVED_FILTERS[name])
    kept = ",".join(name for name in names if name not in removed)
    return replace(option, value=kept) if removed else option


def _put_option(outline: Outline, above: Key, option: Option) -> None:
    key = (*above, "config", *option.key)
    outline.put(key, option.value if isinstance(option.value, str) else list(option.value),
                f"from {option.place}", optional=True, origin=str(option.place),
                todo=f"was only for {option.process}, and now reaches all of {option.service} on the node"
                if option.process else "")


def _take_vlans(deployment: Deployment, option: Option) -> bool:
    """Move ``network_vlan_ranges`` to the provider networks. Returns whether it had such ranges."""
    ranges = _VLANS.findall(str(option.value)) if option.name == "network_vlan_ranges" else []
    for name, first, last in ranges:
        if provider := deployment.providers.get(name):
            provider.vlans = ",".join(dict.fromkeys(filter(None,
                                                           (*provider.vlans.split(","), f"{first}-{last}"))))
        else:
            deployment.note(Topic.FEATURES, option.place, f"VLANs {first}-{last} of {name}",
                            "VLANs need an interface of their own, under provider_networks of layer ovn")
    return bool(ranges)
