"""Debian 12 (bookworm) with OpenStack Zed."""

from __future__ import annotations

from fournines.distros import debian
from fournines.distros.debian12_fencing import FENCE_AGENTS
from fournines.distros.distro import Distro, Patch

DEBIAN12 = Distro(
    name="debian12", title="Debian 12", codename="bookworm", os_release=("debian", "12"),
    release="zed", oslo_messaging=(14, 0), rabbitmq=(3, 10),
    mariadb=(10, 11), haproxy=(2, 6), base=debian.BASE, unwanted=debian.UNWANTED,
    layers={
        **debian.LAYERS,
        # For the lab's image. These layers choose among the packages themselves, by their settings.
        "membership": ("corosync", "corosync-qdevice", "corosync-qnetd", "crmsh", "fence-agents", "fping",
                       "ipmitool", "libnss3-tools", "libxml2-utils", "openssl", "pacemaker",
                       "pacemaker-cli-utils", "resource-agents", "sbd"),
        "storage": ("drbd-utils", "xfsprogs"),
        "san": ("xfsprogs",),
        "network": ("neutron-dhcp-agent", "neutron-l3-agent", "neutron-linuxbridge-agent",
                    "neutron-metadata-agent"),
    },
    optional_layers=debian.OPTIONAL_LAYERS,
    fence_base="fence-agents", fence_agents=FENCE_AGENTS,
    patches=frozenset(Patch),
    unsupported_layers=dict.fromkeys(("ceph", "compute", "etcd", "ovn", "swift"),
                                     "new services are added to 2025.1 only"),
)
