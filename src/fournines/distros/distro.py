"""Platform, a distribution with a release that runs on it, and Distro, the summary of one."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property

from fournines.distros.distribution import Distribution, Layout, Names, Patch
from fournines.distros.release import Release


@dataclass(frozen=True, slots=True)
class Distro:
    """What the lab's image and the checks of a cluster file read of a platform, which derives it.

    ``Distribution`` and ``Release`` describe the fields that are copied from them."""

    name: str
    codename: str
    base: Names
    layers: Mapping[str, Names] = field(default_factory=dict)
    """By layer, the packages of every lab image."""
    unwanted: Names = ()
    title: str = ""
    os_release: tuple[str, str] = ("", "")
    release: str = ""
    oslo_messaging: tuple[int, int] = (0, 0)
    rabbitmq: tuple[int, int] = (0, 0)
    mariadb: tuple[int, int] = (0, 0)
    haproxy: tuple[int, int] = (0, 0)
    layout: Layout = field(default_factory=Layout)
    patches: frozenset[Patch] = frozenset()
    unsupported_layers: Mapping[str, str] = field(default_factory=dict)
    successors: Mapping[str, str] = field(default_factory=dict)
    cloud_layers: Mapping[str, Names] = field(default_factory=dict)
    """The same for the layers of a cloud with instances. They are large, so other images lack them."""
    optional_layers: Mapping[str, Names] = field(default_factory=dict)
    """The same for the layers that an image serves only if the cluster file names them."""
    fence_base: str = ""
    fence_agents: Mapping[str, Names] = field(default_factory=dict)
    spice: Names = ()

    @property
    def packages(self) -> Names:
        """The packages of the base system and of ``layers``, sorted, without duplicates."""
        return tuple(sorted({*self.base, *(name for names in self.layers.values() for name in names)}))


@dataclass(frozen=True)
class Platform:
    """What ``distro`` and ``release`` in a cluster file select together."""

    distribution: Distribution
    release: Release

    @cached_property
    def distro(self) -> Distro:
        """Its summary."""
        system, release = self.distribution, self.release
        has, parts = system.packages, release.packages
        always = {"firewall": has.firewall, "host": has.host, "database": has.galera, "messaging": has.broker,
                  "cache": has.cache, "images": (*has.glusterfs, *parts.get("images", ())),
                  "loadbalancer": has.load_balancer, "api": (*parts.get("api", ()), *has.wsgi_server),
                  **system.lab_always, "network": tuple(sorted(parts.get("network", ())))}
        cloud = {"ceph": tuple(sorted((*has.ceph_client, *has.ceph_monitor, *has.ceph_osd))),
                 "etcd": has.etcd, "ovn": has.ovn_central, "ovn.chassis": has.ovn_chassis,
                 "compute": tuple(sorted((*has.hypervisor, *parts.get("compute", ()))))}
        monitoring = (*has.monitoring, *has.node_exporter, *has.mysqld_exporter, *has.libvirt_exporter)
        return Distro(
            system.name, system.codename, system.base, self._supported(always), system.unwanted, system.title,
            system.os_release, release.name, release.oslo_messaging, system.rabbitmq,
            system.mariadb, system.haproxy, system.layout, system.patches | release.patches,
            release.unsupported_layers, release.successors, self._supported(cloud),
            {"backup": has.backup, "monitoring": monitoring, **system.lab_if_named},
            system.fence_base, system.fence_agents, has.spice)

    def _supported(self, by_layer: Mapping[str, Names]) -> dict[str, Names]:
        return {layer: names for layer, names in by_layer.items()
                if layer.partition(".")[0] not in self.release.unsupported_layers}
