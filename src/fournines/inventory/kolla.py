"""Read a kolla-ansible inventory with its globals.yml."""

from __future__ import annotations

from pathlib import Path

from fournines.cluster.notation import shown
from fournines.cluster.topology import COMPUTE, CONTROLLER, GATEWAY, INTERNAL, PUBLIC
from fournines.errors import FourninesError
from fournines.findings import Place
from fournines.inventory.ansible import Inventory, read_inventory
from fournines.inventory.deployment import Certificate, Deployment, Endpoint, Host, Provider, ipv4, login_of
from fournines.inventory.kolla_config import read_overrides
from fournines.inventory.variables import Variable, Variables, is_true, read_all

SYSTEM_GLOBALS = Path("/etc/kolla/globals.yml")
_ROLES = {"control": CONTROLLER, "compute": COMPUTE, "network": GATEWAY}
_ON_CONTROLLERS = ("mariadb", "rabbitmq", "memcached", "keystone", "loadbalancer", "haproxy")
_ALWAYS_ON = ("haproxy", "keepalived", "loadbalancer", "mariadb", "memcached", "rabbitmq", "keystone", "etcd",
              "placement", "openvswitch", "ovn")
_CEPH_NAMES = {"ceph_glance_user": "glance", "ceph_cinder_user": "cinder", "ceph_nova_user": "nova",
               "ceph_glance_pool_name": "images", "ceph_cinder_pool_name": "volumes",
               "ceph_nova_pool_name": "vms"}   # Fournines has only these


def find_globals(inventory: Path) -> Path:
    """globals.yml beside the inventory, one directory up, or in /etc/kolla."""
    beside = inventory.parent
    above = beside.parent if beside.name not in ("", "..") else beside / ".."
    for path in (beside / "globals.yml", above / "globals.yml", SYSTEM_GLOBALS):
        if path.is_file():
            return path
    raise FourninesError(f"there is no globals.yml beside {inventory}, above it or in /etc/kolla",
                         hint="name it with --globals FILE")


def read_kolla(path: Path, globals_file: Path | None) -> Deployment:
    """Raises ``FourninesError`` if a file cannot be read, or has no controller or no VIP."""
    inventory = read_inventory(path)
    if not inventory.members("control"):
        raise FourninesError(f"{path} has no host in the group control",
                             hint="name a kolla-ansible inventory, or an openstack_user_config.yml")
    globals_file = globals_file or find_globals(path)
    extra = read_all((globals_file, *sorted((globals_file.parent / "globals.d").glob("*.yml"))))
    defaults = {name: Variable(value, Place("")) for name, value in {
        "node_config": str(globals_file.parent), "node_custom_config": "{{ node_config }}/config",
        "kolla_certificates_dir": "{{ node_config }}/certificates"}.items()}
    used = {(name, variable.place) for name, variable in defaults.items()}
    # kolla-ansible passes globals.yml as extra variables, which win over the inventory's.
    scopes = {name: Variables(defaults | own | extra, used) for name, own in inventory.variables().items()}
    cloud = scopes[inventory.members("control")[0]]
    deployment = Deployment("kolla-ansible")
    _hosts(deployment, inventory, scopes)
    _vips(deployment, cloud, globals_file)
    _services(deployment, cloud)
    _interfaces(deployment, scopes, cloud)
    _certificates(deployment, cloud)
    if directory := cloud.text("node_custom_config"):
        read_overrides(deployment, Path(directory), cloud)
    if (passwords := globals_file.parent / "passwords.yml").is_file():
        deployment.skip(Place(str(passwords)), "passwords",
                        "to keep them, run fournines import-secrets with this file before the first plan")
    deployment.skip_unused(scopes[host.name] for host in deployment.hosts)
    return deployment


def _hosts(deployment: Deployment, inventory: Inventory, scopes: dict[str, Variables]) -> None:
    members = {group: set(inventory.members(group)) for group in (*_ROLES, *_ON_CONTROLLERS, "deployment")}
    for name, variables in scopes.items():
        if roles := [role for group, role in _ROLES.items() if name in members[group]]:
            host = Host(name, roles, variables.text("api_interface_address"), login=name)
            login_of(host, variables)
            deployment.hosts.append(host)
        elif name not in members["deployment"]:
            deployment.skip(inventory.places[name], f"host {name} is not in control, network or compute")
    for group in _ON_CONTROLLERS:
        if others := sorted(members[group] - members["control"]):
            deployment.skip(inventory.places[others[0]], f"{group} on {', '.join(others)}",
                            "it runs on the controllers")


def _vips(deployment: Deployment, cloud: Variables, globals_file: Path) -> None:
    internal = ipv4(cloud.text("kolla_internal_vip_address"))
    if internal is None:
        raise FourninesError(f"{cloud.place('kolla_internal_vip_address') or globals_file}: "
                             "kolla_internal_vip_address is not set to an IPv4 address",
                             hint="write the address itself, or name another file with --globals")
    deployment.vips[INTERNAL] = Endpoint(internal, _fqdn(cloud, "internal"))
    written = cloud.text("kolla_external_vip_address")
    if (public := ipv4(written)) and public != internal:
        deployment.vips[PUBLIC] = Endpoint(public, _fqdn(cloud, "external"))
    elif written and public is None:
        deployment.skip(cloud.place("kolla_external_vip_address"), "kolla_external_vip_address is not IPv4")
    elif not deployment.vips[INTERNAL].fqdn:   # one VIP serves all endpoints
        deployment.vips[INTERNAL].fqdn = _fqdn(cloud, "external")


def _fqdn(cloud: Variables, side: str) -> str:
    name = cloud.text(f"kolla_{side}_fqdn")
    return "" if ipv4(name) else name


def _interfaces(deployment: Deployment, scopes: dict[str, Variables], cloud: Variables) -> None:
    """The first of Neutron's physical networks becomes the external network."""
    roles = [COMPUTE, GATEWAY] if cloud.flag("enable_neutron_provider_networks") else [GATEWAY]
    for host in deployment.hosts:
        variables = scopes[host.name]
        usual = variables.text("network_interface")
        host.interfaces = {"management": variables.text("api_interface", usual),
                           PUBLIC: variables.text("kolla_external_vip_interface", usual)}
        names = dict(enumerate(variables.text("neutron_physical_networks").replace(",", " ").split()))
        for index, interface in enumerate(variables.text("neutron_external_interface").split(",")):
            name = names.get(index, f"physnet{index + 1}") if index else "external"
            host.interfaces[name] = interface.strip()
            if index:
                deployment.providers.setdefault(name, Provider(roles))
        if variables.text("tunnel_interface", usual) != host.interfaces["management"]:
            deployment.skip(variables.place("tunnel_interface"), "the subnet of tunnel_interface is unknown",
                            "add it under networks, and name it as tunnel_network of layer ovn")


def _certificates(deployment: Deployment, cloud: Variables) -> None:
    directory = Path(cloud.text("kolla_certificates_dir"))
    root = directory / "ca" / "root.crt"   # from kolla-ansible certificates
    for name, side, usual in ((INTERNAL, "internal", "haproxy-internal.pem"),
                              (PUBLIC, "external", "haproxy.pem")):
        if cloud.flag(f"kolla_enable_tls_{side}"):
            both = Path(cloud.text(f"kolla_{side}_fqdn_cert") or directory / usual)
            deployment.certificates[name] = Certificate(both, both, root if root.is_file() else None)
    cloud.use("kolla_enable_tls_backend", "rabbitmq_enable_tls", "kolla_copy_ca_into_containers")


def _services(deployment: Deployment, cloud: Variables) -> None:
    core = cloud.flag("enable_openstack_core", True)
    wanted = {name: cloud.flag(f"enable_{name}", core) for name in ("glance", "nova", "neutron")}
    wanted |= {"placement": wanted["nova"], "cinder": cloud.flag("enable_cinder")}
    deployment.services = ["keystone", *(name for name, enabled in wanted.items() if enabled)]
    for name in ("horizon", "heat"):
        if cloud.flag(f"enable_{name}", core):
            deployment.skip(cloud.place(f"enable_{name}"), f"service {name}", "add it to layers.api.services")
    for name in cloud.defined:
        value = cloud.expand(cloud.raw(name)) if name.startswith("enable_") else None
        if value is not None and is_true(value) == (name.removeprefix("enable_") in _ALWAYS_ON):
            cloud.use(name)   # the cluster file has the same effect
    if (agent := cloud.text("neutron_plugin_agent", "openvswitch")) != "ovn" and wanted["neutron"]:
        deployment.skip(cloud.place("neutron_plugin_agent"), f"neutron_plugin_agent {shown(agent)}",
                        "Fournines uses OVN")
    if str(cloud.raw("openstack_release")) == "2025.1":
        cloud.use("openstack_release")
    cloud.use("workaround_ansible_issue_8743")
    backends = [cloud.flag(f"{name}_backend_ceph") for name in ("glance", "cinder", "nova")]
    deployment.uses_ceph = any(backends)
    cloud.use(*(name for name, usual in _CEPH_NAMES.items() if cloud.raw(name) == usual))
    deployment.region = cloud.text("openstack_region_name")
    deployment.workers = cloud.text("openstack_service_workers")
    deployment.hypervisor = cloud.text("nova_compute_virt_type")
