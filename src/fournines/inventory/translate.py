"""Turn a deployment into the settings of a cluster file."""

from __future__ import annotations

import filecmp
from pathlib import Path

from fournines.cluster.specs import BACKUP_USER
from fournines.cluster.topology import COMPUTE, CONTROLLER, GATEWAY, ROLES, STORAGE
from fournines.inventory.addressing import MISSING, Resolver, add_addresses
from fournines.inventory.customizing import (
    add_certificates,
    add_interfaces,
    add_ldap_domains,
    add_options,
    relative,
)
from fournines.inventory.deployment import RELEASE, SERVICES, Deployment, ipv4
from fournines.inventory.notes import Topic
from fournines.inventory.writer import Outline
from fournines.layers.openstack.services import descriptions


def translate(deployment: Deployment, resolve: Resolver, directory: Path) -> Outline:
    """The cluster file that will be in ``directory``. What has no counterpart is added to the notes."""
    outline = Outline(f"Translated from an inventory of {deployment.tool}. It describes a new cloud of the "
                      "same shape,\nand does not adopt the running one. Review every TODO before the first "
                      "apply.")
    outline.put(("cluster",), "openstack", "choose the name before the first plan")
    outline.put(("release",), float(RELEASE), "the hosts must run Debian 13")
    outline.put(("recovery", "recover_within"), "30s", "the longest outage after any single failure")
    outline.settings |= {"networks": {}, "vips": {}}
    outline.put(("tls",), {}, "encrypt all traffic; a generated CA issues the missing certificates")
    services = _services(deployment)
    _nodes(outline, deployment, services)
    _layers(outline, deployment, services, directory)
    _ceph_names(outline, deployment)
    add_addresses(outline, deployment, resolve)
    add_options(outline, deployment, directory)   # before the interfaces, because it has their VLANs
    add_interfaces(outline, deployment)
    add_ldap_domains(outline, deployment)
    _logins(outline, deployment)
    add_certificates(outline, deployment, directory)
    outline.skipped = deployment.inputs.left_out(services)
    return outline


def _has(deployment: Deployment, role: str) -> bool:
    return any(role in host.roles for host in deployment.hosts)


def _services(deployment: Deployment) -> list[str]:
    """The services that can work with the parts that the deployment has."""
    services = [name for name in SERVICES if name in deployment.services]
    if "nova" in services and not _has(deployment, COMPUTE):
        services.remove("nova")
        deployment.note(Topic.FEATURES, "", "service nova lacks a compute host")
    for name in list(services):   # one that is removed here comes before those that need it
        if missing := [each for each in descriptions(name)[-1].needs_services if each not in services]:
            services.remove(name)
            deployment.note(Topic.FEATURES, "", f"service {name} lacks {' and '.join(missing)}")
    return services


def _nodes(outline: Outline, deployment: Deployment, services: list[str]) -> None:
    if not _has(deployment, GATEWAY):
        for host in deployment.hosts:
            host.roles += [GATEWAY] if CONTROLLER in host.roles else []
    unused = {role for role, service in ((COMPUTE, "nova"), (GATEWAY, "neutron")) if service not in services}
    for host in deployment.hosts:
        host.roles = [role for role in ROLES if role in host.roles and role not in unused]
        if not host.roles:
            deployment.note(Topic.HOSTS, "", f"host {host.name} would run no service")
    deployment.hosts = sorted((host for host in deployment.hosts if host.roles),
                              key=lambda host: CONTROLLER not in host.roles)
    outline.put(("nodes",), [{} for _ in deployment.hosts], "add rack: and power: as failure domains")
    for index, host in enumerate(deployment.hosts):
        name = f"node-{host.name.replace('.', '-')}" if ipv4(host.name) else host.name.lower()
        outline.put(("nodes", index, "name"), name, todo="write its host name" if ipv4(host.name) else "")
        outline.put(("nodes", index, "roles"), host.roles)


def _logins(outline: Outline, deployment: Deployment) -> None:
    for index, host in enumerate(deployment.hosts):
        node = outline.settings["nodes"][index]
        node |= {"reach": node.pop("reach")} if "reach" in node else {}   # after the addresses
        for key, value in (("user", host.user), ("port", _number(host.port))):
            if value:
                outline.put(("nodes", index, "reach", key), value, optional=True)


def _layers(outline: Outline, deployment: Deployment, services: list[str], directory: Path) -> None:
    def layer(name: str, comment: str, **settings: object) -> None:
        outline.put(("layers", name), {}, comment)
        for key, value in settings.items():
            if value:
                outline.put(("layers", name, key), value, optional=key not in ("services", "notifications"))

    layer("host", "host names, time and kernel settings", time_servers=deployment.time_servers)
    layer("firewall", "only the nodes reach the back ends; list other hosts as backend_clients")
    if all(CONTROLLER in host.roles for host in deployment.hosts):
        outline.put(("layers", "backup"), {"directory": "/mnt/backups"}, "no other node can store copies",
                    todo="mount a network file system there on every controller, or set copy instead")
    layer("database", "MariaDB with Galera")
    layer("messaging", "RabbitMQ")
    layer("cache", "memcached")
    layer("loadbalancer", "HAProxy and Keepalived")
    if users := [name for name in services if "etcd" in descriptions(name)[-1].needs_layers]:
        layer("etcd", f"the locks of {', '.join(users)}")
    if _has(deployment, STORAGE):
        layer("ceph", "images, volumes and instance disks")
        _devices(outline, deployment)
        for path in (*deployment.ceph_configs, *deployment.ceph_keyrings):
            deployment.inputs.skip_file(Topic.UNNEEDED, path, "Fournines builds a new Ceph cluster")
    elif ({"cinder", "gnocchi", *([] if deployment.local_disks else ["nova"])} & {*services}
          or (deployment.uses_ceph and "glance" in services)):
        layer("ceph", "images, volumes and instance disks")
        _external_ceph(outline, deployment, services, directory)
    elif "glance" in services:
        layer("images", "a replicated directory for Glance")
    if "neutron" in services:
        layer("ovn", "tenant networks, routers and floating IPs", dns_domain=deployment.dns_domain,
              distributed_floating_ips=deployment.distributed_floating_ips,
              external_instances=deployment.external_instances)
    layer("api", "the OpenStack services", services=services, region=deployment.region,
          workers=_number(deployment.workers), notifications="ceilometer" in services,
          standard_flavors="nova" in services)
    if "glance" in services:
        outline.put(("layers", "api", "quotas"), {}, "limits for each project's images and other records")
        outline.put(("layers", "api", "scratch"), {}, "bounded room for staged and converted images")
    outline.put(("layers", "api", "keep_deleted_days"), 90, "then deleted resources' rows are purged")
    if "cinder" in services and deployment.volume_backups:
        outline.put(("layers", "api", "volume_backups"), {}, "in Ceph's pool backups")
    if "designate" in services and (deployment.name_servers or not deployment.has_public_name):
        outline.put(("layers", "api", "name_servers"), deployment.name_servers or ["ns1.example.org"],
                    todo="" if deployment.name_servers else "write the name of Designate's name server")
    if "masakari" in services:
        deployment.note(Topic.FEATURES, "", "instance recovery by Masakari's monitors",
                        "add the layers instances and membership, with the hosts' BMCs")
    if "nova" in services:
        layer("compute", "nova-compute with libvirt", hypervisor=deployment.hypervisor,
              disks=deployment.local_disks and "local")


def _external_ceph(outline: Outline, deployment: Deployment, services: list[str], directory: Path) -> None:
    if not deployment.uses_ceph:
        deployment.note(Topic.FEATURES, "", "storage outside Ceph",
                        "write NFS or a vendor's driver under volume_backends of layer api, and replace the "
                        "layer ceph by images. LVM is not offered, because it keeps only one copy")
    key, config = ("layers", "ceph", "external"), deployment.ceph_config
    outline.put((*key, "config"), relative(config, directory) if config else "ceph/ceph.conf",
                todo="" if config else "copy the ceph.conf of your Ceph cluster there")
    for path in deployment.ceph_configs:
        deployment.inputs.take_file(path)
        if config and not filecmp.cmp(path, config, shallow=False):
            deployment.inputs.skip_file(Topic.OPTIONS, path, f"this file differs from {config}",
                                        "all services use one ceph.conf")
    for path in deployment.ceph_keyrings:
        deployment.inputs.skip_file(Topic.OPTIONS, path, "this keyring", "copy it to keyrings of layer ceph")
    users: list[str] = [name for name in ("glance", "cinder", "nova", "gnocchi") if name in services
                        and not (name == "nova" and deployment.local_disks)]
    if "cinder" in services and deployment.volume_backups:
        outline.put((*key, "users", BACKUP_USER), BACKUP_USER)
        users.append(BACKUP_USER)
    users = [deployment.ceph_names.get(("users", name), (name, ""))[0] for name in users]
    outline.put((*key, "keyrings"), "ceph",
                todo=f"copy ceph.client.USER.keyring there for {', '.join(dict.fromkeys(users))}")


def _ceph_names(outline: Outline, deployment: Deployment) -> None:
    """The users and pools of an external Ceph keep their names."""
    layers = outline.settings["layers"]
    for (kind, usual), (name, place) in deployment.ceph_names.items():
        of_backups = usual in (BACKUP_USER, "backups")
        if "external" not in layers.get("ceph", {}) or (of_backups and "volume_backups" not in layers["api"]):
            deployment.note(Topic.UNNEEDED, place, f"the name of Ceph's {kind[:-1]} {usual}",
                            "the new cloud does not use it in an external Ceph")
        elif usual == "backups":
            outline.put(("layers", "api", "volume_backups"), {"pool": name})
            del outline.comments["layers", "api", "volume_backups"]
        else:
            outline.put(("layers", "ceph", "external", kind, usual), name, f"from {place}")


def _devices(outline: Outline, deployment: Deployment) -> None:
    """Disks are never guessed."""
    devices = {node["name"].partition(".")[0]: (host.devices, host.db_devices)
               for node, host in zip(outline.settings["nodes"], deployment.hosts, strict=True)
               if STORAGE in host.roles}
    first = next(iter(devices.values()))
    same = all(each == first for each in devices.values())
    for name, (disks, fast) in {"": first}.items() if same else devices.items():
        outline.put(("layers", "ceph", *(("node_devices", name) if name else ("devices",))),
                    disks or [MISSING], todo="" if disks else "write the blank disks for the OSDs")
        if fast:
            outline.put(("layers", "ceph", *(("node_db_devices", name) if name else ("db_devices",))), fast,
                        optional=True, origin="the DB devices")


def _number(text: str) -> int | str:
    return int(text) if text.isascii() and text.isdigit() and len(text) < 10 else text
