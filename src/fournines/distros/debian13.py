"""Debian 13 (trixie)."""

from __future__ import annotations

from fournines.distros import debian
from fournines.distros.debian13_fencing import FENCE_AGENTS
from fournines.distros.distribution import Distribution, Packages

DISTRIBUTION = Distribution(
    name="debian13", title="Debian 13", os_release=("debian", "13"),
    packages=Packages(spice=("qemu-system-modules-spice",),
                      monitoring=("prometheus", "prometheus-alertmanager", "prometheus-blackbox-exporter")),
    fence_base="fence-agents-common", fence_agents=FENCE_AGENTS,
    rabbitmq=(4, 0), mariadb=(11, 8), haproxy=(3, 0),
    codename="trixie", base=debian.BASE,
    unwanted=tuple(sorted((*debian.UNWANTED, "nvmf-autoconnect.service"))),
    # That image also serves the layers storage and san.
    lab_if_named={"membership": tuple(sorted({*debian.LAB_MEMBERSHIP, "drbd-utils", "fence-agents-ipmilan",
                                              "fence-agents-redfish", "xfsprogs"}))},
)
