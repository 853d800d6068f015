"""Debian 12 (bookworm)."""

from __future__ import annotations

from fournines.distros import debian
from fournines.distros.debian12_fencing import FENCE_AGENTS
from fournines.distros.distribution import Distribution, Patch

DISTRIBUTION = Distribution(
    name="debian12", title="Debian 12", os_release=("debian", "12"), packages=debian.PACKAGES,
    fence_base="fence-agents", fence_agents=FENCE_AGENTS,
    rabbitmq=(3, 10), mariadb=(10, 11), haproxy=(2, 6), patches=frozenset((Patch.RABBITMQ,)),
    codename="bookworm", base=debian.BASE, unwanted=debian.UNWANTED,
    lab_always={"membership": tuple(sorted({*debian.LAB_MEMBERSHIP, "fence-agents", "ipmitool"})),
                "storage": ("drbd-utils", "xfsprogs"), "san": ("xfsprogs",)},
)
