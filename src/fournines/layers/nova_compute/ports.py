"""The ports of a compute node."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import CERTIFICATE, Port, Source
from fournines.cluster.topology import COMPUTE, Cluster
from fournines.layers.common import backends
from fournines.layers.nova_compute import migration

_VNC_FIRST, _VNC_LAST = 5900, 6899   # libvirt takes the lowest free port for each instance
_MIGRATION_FIRST, _MIGRATION_LAST = 49152, 49215   # libvirt's defaults


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """The console proxy on the controllers connects to QEMU. Computes connect to each other to migrate."""
    computes, peers = cluster.with_role(COMPUTE), (Source.COMPUTES,)
    consoles = Port(_VNC_FIRST, "VNC consoles of instances", computes, "management", (Source.CONTROLLERS,),
                    CERTIFICATE, "TLS", last=_VNC_LAST)
    if "spice" in backends.consoles(cluster):   # libvirt takes its ports from the same range
        consoles = replace(consoles, purpose="VNC and SPICE consoles of instances",
                           authentication=f"VNC: {CERTIFICATE}; SPICE: none",
                           encryption="VNC: TLS; SPICE: none")
    yield consoles
    yield Port(migration.PORT, "SSH of Nova for migration", computes, "management", peers, "SSH key", "SSH")
    yield Port(_MIGRATION_FIRST, "QEMU live migration", computes, "management", peers, CERTIFICATE, "TLS",
               last=_MIGRATION_LAST)
