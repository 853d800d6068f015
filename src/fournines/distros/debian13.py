"""Debian 13 (trixie) with OpenStack 2025.1 (Epoxy). All programs run as packaged."""

from __future__ import annotations

from fournines.distros import debian
from fournines.distros.debian13_fencing import FENCE_AGENTS
from fournines.distros.distro import Distro

# For the lab's image, which also serves the layers storage and san. These layers choose among the packages
# themselves, by their settings.
_MEMBERSHIP = ("corosync", "corosync-qdevice", "corosync-qnetd", "crmsh", "drbd-utils",
               "fence-agents-ipmilan", "fence-agents-redfish", "fping", "libnss3-tools", "libxml2-utils",
               "openssl", "pacemaker", "pacemaker-cli-utils", "resource-agents", "sbd", "xfsprogs")

DEBIAN13 = Distro(
    name="debian13", title="Debian 13", codename="trixie", os_release=("debian", "13"),
    release="2025.1", release_aliases=("epoxy",), oslo_messaging=(16, 1), rabbitmq=(4, 0),
    mariadb=(11, 8), haproxy=(3, 0),
    base=debian.BASE, layers=debian.LAYERS,
    optional_layers={**debian.OPTIONAL_LAYERS, "membership": _MEMBERSHIP},
    fence_base="fence-agents-common", fence_agents=FENCE_AGENTS,
    unwanted=tuple(sorted((*debian.UNWANTED, "nvmf-autoconnect.service"))),
    unsupported_layers={"network": "its Neutron has no Linux bridge driver. There, OVN's highly available "
                                   "gateways replace the network controller group"},
    successors={"network": "ovn"},
    spice=("qemu-system-modules-spice",),
    cloud_layers={
        "ceph": ("ceph-base", "ceph-common", "ceph-mgr", "ceph-mon", "ceph-osd", "python3-rados",
                 "python3-rbd"),
        "etcd": ("etcd-client", "etcd-server"),
        "ovn": ("ovn-central",),
        "ovn.chassis": ("openvswitch-switch", "ovn-host"),
        "compute": ("haproxy", "libvirt-clients", "neutron-ovn-metadata-agent", "nova-compute",
                    "nova-compute-kvm", "openssh-client", "xorriso"),
    },
)
