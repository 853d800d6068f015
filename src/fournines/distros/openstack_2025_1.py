"""OpenStack 2025.1 (Epoxy), from Debian 13's packages. All programs run as packaged."""

from __future__ import annotations

from fournines.distros.release import Release
from fournines.distros.services import with_services

RELEASE = with_services(Release(
    name="2025.1", aliases=("epoxy",), options="Epoxy", oslo_messaging=(16, 1),
    packages={"api": ("python3-memcache",)},
    default_policies="/etc/*/policy.d/00_default_policy.yaml",
    upgrades_from={"zed": ("keystone", "glance")},
    unsupported_layers={"network": "its Neutron has no Linux bridge driver. There, OVN's highly available "
                                   "gateways replace the network controller group"},
    successors={"network": "ovn"},
))
