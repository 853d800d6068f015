"""Whether a cluster is exposed to an advisory of Ceph. The cluster file does not say what its daemons run."""

from __future__ import annotations

from typing import TYPE_CHECKING

from fournines.distros import ceph
from fournines.operations.checking.exposure import Exposure, Status

if TYPE_CHECKING:
    from fournines.cluster.topology import Cluster
    from fournines.distros.advisories import Advisory

PACKAGE, GATEWAY, TICKETS = "ceph", "ceph-gateway", "ceph-tickets"
_CLIENTS = (". Daemons and service tickets use aes256k. Clients keep keys of the type aes, because "
            "Debian 13's libraries know no other. Upstream says that the most serious aspects are "
            "resolved without updating them")


def version(cluster: Cluster) -> str:
    """That of the daemons."""
    return ceph.lock().version if cluster.has_own_ceph else "(external)"


def exposure(cluster: Cluster, advisory: Advisory) -> Exposure:
    """One that the lock has fixed counts too, because a deployed cluster needs ``upgrade`` for that."""
    if advisory.condition == GATEWAY:
        return Exposure(Status.UNUSED, "the cloud does not use Ceph's object gateway")
    is_tickets = advisory.condition == TICKETS
    if not cluster.has_own_ceph:
        return Exposure(Status.UNKNOWN, "Fournines does not know the release of an external Ceph",
                        f"`ceph versions` must show {' or '.join(advisory.fixed)}"
                        + (", and `ceph mon dump` the service cipher aes256k" if is_tickets else ""))
    if advisory.affects(version(cluster)) is not False:
        return Exposure(Status.EXPOSED, remedy="update Fournines once its lock has the fix")
    return Exposure(Status.PROTECTED, f"this release has the fix{_CLIENTS if is_tickets else ''}",
                    "a cluster that was built with Debian 13's Ceph is exposed until fournines upgrade has "
                    "moved it; fournines verify warns of that")
