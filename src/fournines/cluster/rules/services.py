"""Rules about OpenStack services: those that lack a part, and those that are unsafe."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from fournines.cluster.document import Problem
from fournines.cluster.risks import unless_accepted
from fournines.cluster.specs import BACKUP_USER
from fournines.cluster.topology import COMPUTE, GATEWAY, Cluster
from fournines.distros import PLATFORMS

IMAGES_MOUNT = "/var/lib/glance/images"
_LOCAL_IMAGES_RULE = "GLA001"


def incomplete_services(cluster: Cluster) -> Iterator[Problem]:
    """Only warnings, because operators may provide the parts themselves."""
    services = cluster.specs.api.services
    layers, path = cluster.layers.keys(), ("layers", "api", "services")
    unsupported = cluster.platform.release.unsupported_layers
    api = cluster.specs.api
    if "cinder" in services and "ceph" not in layers and not api.volume_backends:
        yield Problem(path, "cinder has only its API, without cinder-scheduler and cinder-volume, so no "
                      "volume can be created",
                      f"run them yourself, or use release {PLATFORMS[0].release.name} with the layers ceph "
                      "and etcd" if "ceph" in unsupported else
                      "add the layers ceph and etcd, or volume_backends")
    if "neutron" in services and not layers & {"network", "ovn"}:
        yield Problem(path, "neutron has only its API, without agents, so its networks carry no traffic",
                      f"add the layer {'network' if 'ovn' in unsupported else 'ovn'}")
    yield from _zones_of_one(cluster)


def service_refusals(cluster: Cluster) -> Iterator[Problem]:
    """Settings with which a service loses data, leaks them, or refuses every login."""
    if "glance" in cluster.specs.api.services and cluster.controllers[1:] and not _shares_images(cluster):
        yield Problem(("layers", "api", "services"), "glance has no shared store, so an image exists only on "
                      "the controller that received it", "add images: {} under layers. If you mount shared "
                      f"storage on {IMAGES_MOUNT} yourself, accept {_LOCAL_IMAGES_RULE} under audit")
    if cluster.remote_nodes and cluster.specs.compute.disks == "local":
        yield from unless_accepted("local-disks", cluster.accepted_risks, Problem(
            ("layers", "compute", "disks"), "instance recovery cannot bring back a local disk: it rebuilds "
            "such an instance from its image, and only its volumes keep their data", "write disks: ceph"))
    yield from _ldap_domains(cluster)
    yield from _volume_risks(cluster)


def _ldap_domains(cluster: Cluster) -> Iterator[Problem]:
    for name, domain in cluster.specs.api.ldap_domains.items():
        path = ("layers", "api", "ldap_domains", name)
        starts_tls = str(domain.options.get("use_tls")).lower() in ("true", "yes", "on", "1")
        if not (domain.is_encrypted or starts_tls):
            yield from unless_accepted("plain-ldap", cluster.accepted_risks, Problem(
                (*path, "urls"), f"the passwords of domain {name} would cross the network in plain text",
                "write ldaps:// URLs, or use_tls: true under options"))
        if starts_tls and any(url.startswith("ldaps:") for url in domain.urls):
            yield Problem((*path, "options", "use_tls"),
                          f"domain {name} has use_tls with an ldaps:// URL, so Keystone refuses every login",
                          "remove use_tls, or write ldap:// URLs for StartTLS")


def _volume_risks(cluster: Cluster) -> Iterator[Problem]:
    api, external = cluster.specs.api, cluster.specs.ceph.external
    for name, backend in api.volume_backends.items():
        if backend.driver.startswith("cinder.volume.drivers.lvm."):
            yield from unless_accepted("lvm-volumes", cluster.accepted_risks, Problem(
                ("layers", "api", "volume_backends", name, "driver"),
                f"the LVM driver keeps the volumes of {name} on one controller's disks, but any controller "
                "may run it, and the others cannot find them",
                "use a pool, an NFS share, or a storage array that every controller reaches"))
    if external and api.volume_backups and api.volume_backups.rbd_pool and BACKUP_USER not in external.users:
        yield from unless_accepted("shared-backup-key", cluster.accepted_risks, Problem(
            ("layers", "api", "volume_backups"),
            "backups use the Ceph user of volumes, so any compute's key can delete them",
            f"add {BACKUP_USER}: {BACKUP_USER} to users under external, and give the users what fournines "
            "ceph external-setup prints"))


def _zones_of_one(cluster: Cluster) -> Iterator[Problem]:
    kind = cluster.specs.api.availability_zones
    for role, effect in ((COMPUTE, "an instance that was started there can be neither drained nor recovered"),
                         (GATEWAY, "a router that asks for only that zone has no second gateway")):
        sizes = Counter(node.domains[kind] for node in cluster.with_role(role) if kind in node.domains)
        if zones := [zone for zone, size in sizes.items() if size == 1]:
            subject = f"each of the zones {', '.join(zones)}" if zones[1:] else f"the zone {zones[0]}"
            yield Problem(("layers", "api", "availability_zones"), f"{subject} has one {role}, so {effect}",
                          f"give every zone two {role}s, or choose a larger failure domain")


def _shares_images(cluster: Cluster) -> bool:
    return bool(cluster.layers.keys() & {"images", "ceph"}) or _LOCAL_IMAGES_RULE in cluster.accepted
