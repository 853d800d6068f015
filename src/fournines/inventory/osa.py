"""Read OpenStack-Ansible's openstack_user_config.yml, with the conf.d and user_*.yml beside it."""

from __future__ import annotations

from contextlib import suppress
from ipaddress import IPv4Interface, IPv4Network
from pathlib import Path

from fournines.cluster.topology import COMPUTE, CONTROLLER, GATEWAY, INTERNAL, PUBLIC, STORAGE
from fournines.errors import FourninesError
from fournines.inventory.deployment import (
    SERVICES,
    Certificate,
    Deployment,
    Endpoint,
    Host,
    Option,
    Provider,
    ipv4,
    login_of,
)
from fournines.inventory.variables import Variable, Variables, mapping, read_all, read_variables

_ROLES = {"shared-infra": CONTROLLER, "identity": CONTROLLER, "os-infra": CONTROLLER, "compute": COMPUTE,
          "ceph-osd": STORAGE, "network-gateway": GATEWAY}
_SERVICES = {"image": ("glance",), "os-infra": ("glance", "placement", "nova"), "storage-infra": ("cinder",),
             "compute-infra": ("placement", "nova"), "network": ("neutron",), "network-infra": ("neutron",)}
_ON_CONTROLLERS = (*_SERVICES, "placement-infra", "haproxy", "load_balancer", "ceph-mon", "network-northd",
                   "storage", "database", "mq", "memcaching", "coordination")
_NETWORKS = {"container": "management", "management": "management", "tunnel": "tunnel"}
_OVERRIDES = {**{f"{name}_{name}_conf_overrides": name for name in SERVICES},
              "glance_glance_api_conf_overrides": "glance", "neutron_ml2_conf_ini_overrides": "neutron"}
_FOR_CONTAINERS = ("used_ips", "repo-infra_hosts", "operator_hosts", "no_containers")


def is_user_config(path: Path) -> bool:
    """Whether the file is an openstack_user_config.yml, under any name."""
    return (path.is_file() and bool({".yml", ".yaml"} & {*path.suffixes})
            and bool({"cidr_networks", "global_overrides"} & read_variables(path).keys()))


def read_osa(path: Path) -> Deployment:
    """Raises ``FourninesError`` if a file cannot be read, or has no controller."""
    config = Variables(read_all((path, *sorted((path.parent / "conf.d").glob("*.yml")))))
    place = config.defined.get("global_overrides", next(iter(config.defined.values()))).place
    overrides = {name: Variable(value, place)
                 for name, value in mapping(config.raw("global_overrides")).items()}
    files = sorted(file for file in path.parent.glob("user_*.yml") if "secrets" not in file.name)
    cloud = Variables(overrides | read_all(files))
    config.use("global_overrides", *_FOR_CONTAINERS, *(name for name in config.defined if name[:1] == "_"))
    cloud.use("cidr_networks", *_FOR_CONTAINERS)
    deployment = Deployment("OpenStack-Ansible")
    scopes = _hosts(deployment, config, cloud)
    if not any(CONTROLLER in host.roles for host in deployment.hosts):
        raise FourninesError(f"{path} has no host in shared-infra_hosts or identity_hosts",
                             hint="add the controllers there, or keep the conf.d directory beside the file")
    _networks(deployment, config)
    _vips(deployment, cloud)
    deployment.uses_ceph = bool({"ceph_mons", "ceph-mon_hosts"} & {*cloud.defined, *config.defined})
    _provider_networks(deployment, cloud)
    _certificate(deployment, cloud)
    _overrides(deployment, cloud)
    for host, scope in zip(deployment.hosts, scopes, strict=True):
        _overrides(deployment, scope, host.name, cloud)
    deployment.region = cloud.text("service_region")
    deployment.hypervisor = cloud.text("nova_virt_type")
    deployment.time_servers = _texts(cloud, "security_ntp_servers")
    deployment.skip_unused((config, cloud, *scopes))
    return deployment


def _hosts(deployment: Deployment, config: Variables, cloud: Variables) -> list[Variables]:
    groups = {name.removesuffix("_hosts"): mapping(config.raw(name)) for name in config.defined
              if name.endswith("_hosts") and not name.startswith("_")}
    roles = _ROLES | ({} if "network-gateway" in groups else {"network": GATEWAY, "network-agent": GATEWAY})
    hosts: dict[str, Host] = {}
    own: dict[str, dict[str, Variable]] = {}
    for group in filter(groups.__contains__, roles):
        config.use(f"{group}_hosts")
        place = config.defined[f"{group}_hosts"].place
        for name, entry in groups[group].items():
            host = hosts.setdefault(name, Host(name, []))
            host.roles += [roles[group]] if roles[group] not in host.roles else []
            written = mapping(entry)
            nested = mapping(written.pop("host_vars", None)) | mapping(written.pop("container_vars", None))
            for key, value in (written | nested).items():
                own.setdefault(name, {}).setdefault(key, Variable(value, place))
    scopes = [Variables({**own.get(name, {}), **cloud.defined}, cloud.used) for name in hosts]
    for host, variables in zip(hosts.values(), scopes, strict=True):
        host.login, host.address = variables.text("ip", host.name), variables.text("management_ip")
        host.devices = _texts(variables, "devices") if STORAGE in host.roles else []
        login_of(host, variables)
    deployment.hosts = list(hosts.values())
    deployment.services = ["keystone", *(service for group, services in _SERVICES.items() if groups.get(group)
                                         for service in services)]
    controllers = {name for name, host in hosts.items() if CONTROLLER in host.roles}
    for group in (group for group in _ON_CONTROLLERS if group in groups and group not in roles):
        config.use(f"{group}_hosts")
        if others := [name for name in groups[group] if name not in controllers]:
            deployment.skip(config.place(f"{group}_hosts"), f"{group}_hosts on {', '.join(others)}",
                            "these services run on the controllers")
    return scopes


def _networks(deployment: Deployment, config: Variables) -> None:
    config.use("cidr_networks")
    for name, cidr in mapping(config.raw("cidr_networks")).items():
        with suppress(ValueError, KeyError):
            deployment.networks[_NETWORKS[name]] = IPv4Network(config.expand(cidr), strict=False)
            continue
        deployment.skip(config.place("cidr_networks"), f"network {name}")


def _vips(deployment: Deployment, cloud: Variables) -> None:
    for name, side in ((INTERNAL, "internal"), (PUBLIC, "external")):
        written = cloud.text(f"{side}_lb_vip_address")
        vip = Endpoint(ipv4(written), "" if ipv4(written) else written)
        with suppress(ValueError):
            interface = IPv4Interface(cloud.text(f"haproxy_keepalived_{side}_vip_cidr"))
            vip.address = interface.ip
            if name == PUBLIC and interface.network.prefixlen < 30:
                deployment.networks[PUBLIC] = interface.network
        if name == INTERNAL or (vip != Endpoint() and vip != deployment.vips[INTERNAL]):
            deployment.vips[name] = vip


def _provider_networks(deployment: Deployment, cloud: Variables) -> None:
    """The first flat network becomes the external network."""
    entries, place = cloud.raw("provider_networks"), cloud.place("provider_networks")
    interfaces = {"management": cloud.text("management_bridge"), "tunnel": cloud.text("tunnel_bridge"),
                  PUBLIC: cloud.text("haproxy_keepalived_external_interface")}
    cloud.use("provider_networks")
    for entry in entries if isinstance(entries, list) else ():
        written = mapping(mapping(entry).get("network"))
        network = {key: cloud.expand(value) or "" for key, value in written.items()}
        kind, name = network.get("type"), network.get("net_name", "")
        interface = network.get("network_interface") or network.get("host_bind_override", "")
        if queue := _NETWORKS.get(network.get("ip_from_q", "")):
            interfaces[queue] = interfaces[queue] or network.get("container_bridge", "")
        elif kind not in ("flat", "vlan"):
            continue   # its subnet is reported with cidr_networks
        elif not interface or interface in interfaces.values():
            deployment.skip(place, f"provider network {name} has no network_interface of its own",
                            "add it under provider_networks of layer ovn")
        elif kind == "flat" and "external" not in interfaces:
            interfaces["external"] = interface
        else:
            interfaces[name] = interface
            binds = written.get("group_binds")
            roles = [GATEWAY] if binds == ["neutron_ovn_gateway"] else [COMPUTE, GATEWAY]
            deployment.providers[name] = Provider(roles, network.get("range", "").replace(":", "-"))
    for host in deployment.hosts:
        host.interfaces = interfaces


def _certificate(deployment: Deployment, cloud: Variables) -> None:
    certificate, key, ca = (cloud.text(f"haproxy_user_ssl_{part}") for part in ("cert", "key", "ca_cert"))
    if certificate:
        deployment.certificates[PUBLIC] = Certificate(Path(certificate), Path(key or certificate),
                                                      Path(ca) if ca else None)


def _overrides(deployment: Deployment, scope: Variables, host: str = "",
               cloud: Variables | None = None) -> None:
    """Take the options in ``scope``, except those that a host inherits from ``cloud``."""
    for variable, service in _OVERRIDES.items():
        if not isinstance(scope.raw(variable), dict) or (cloud and variable in cloud.defined):
            continue
        scope.use(variable)
        place = scope.place(variable)
        for section, options in mapping(scope.raw(variable)).items():
            if not isinstance(options, dict):
                deployment.skip(place, f"{section} in {variable} is not a section with options")
            for name, value in mapping(options).items():
                items = [scope.expand(item) for item in (value if isinstance(value, list) else [value])]
                texts = [item for item in items if item is not None]
                if len(texts) < len(items):
                    deployment.skip(place, f"{name} in {variable} is a template or not a plain value")
                else:
                    written = texts if isinstance(value, list) else texts[0]
                    deployment.options.append(Option(service, section, name, written, place, host))


def _texts(variables: Variables, name: str) -> list[str]:
    """A list of scalars. Any other value is left unused."""
    value = variables.raw(name)
    texts = [variables.expand(item) for item in value] if isinstance(value, list) else [None]
    if None in texts:
        return []
    variables.use(name)
    return [text for text in texts if text]
