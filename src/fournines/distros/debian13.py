"""Debian 13 (trixie) with OpenStack 2025.1 (Epoxy). All programs run as packaged."""

from __future__ import annotations

from fournines.distros import debian
from fournines.distros.distro import Distro

_PACEMAKER = "Fournines does not configure Pacemaker 3 yet"

DEBIAN13 = Distro(
    name="debian13", title="Debian 13", codename="trixie", os_release=("debian", "13"),
    release="2025.1", release_aliases=("epoxy",), oslo_messaging=(16, 1), rabbitmq=(4, 0),
    mariadb=(11, 8),
    base=debian.BASE, layers=debian.LAYERS, optional_layers=debian.OPTIONAL_LAYERS,
    unwanted=tuple(sorted((*debian.UNWANTED, "nvmf-autoconnect.service"))),
    unsupported_layers={"membership": _PACEMAKER, "storage": _PACEMAKER, "san": _PACEMAKER,
                        "network": "its Neutron has no Linux bridge driver"},
    active_passive=False,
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
