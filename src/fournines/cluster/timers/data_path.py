"""The chains of tenants' data: volume writes, uploads to Ceph, and floating IPs.

A target that only these miss is a warning, not an error, because the control plane can still keep it.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count
from math import ceil

from fournines.cluster.timers.ceph import detection
from fournines.cluster.timers.chain import Branch, Chain, Term
from fournines.cluster.timers.timer import shown
from fournines.cluster.topology import Cluster
from fournines.findings import Finding, Severity

VOLUME_WRITE, UPLOAD, FLOATING_IP = "volume write", "image upload", "floating IP"
# An OSD's tick, two OSD maps at paxos_propose_interval, and peering take up to a second each.
_PEERING_S = 4.0
_BFD_S = 3.0     # three of Open vSwitch's default min_rx
_CLAIM_S = 2.0   # measured: 1 s


def chains(cluster: Cluster, target_s: float) -> Iterator[Chain]:
    """An external Ceph has none, because its timers are not ours."""
    for fault in ("node power loss", "silent drop"):
        if cluster.has_own_ceph:
            for path in (VOLUME_WRITE, UPLOAD):
                yield Chain(fault, path, "ceph", (_osd_replaced(target_s),))
        if "ovn" in cluster.layers:
            yield Chain(fault, FLOATING_IP, "ovn", (Branch((
                Term("BFD finds the gateway silent", (), 0.0, _BFD_S, "OVN"),
                Term("the next gateway claims and announces the router", (), 0.0, _CLAIM_S, "OVN"))),))


def _osd_replaced(target_s: float) -> Branch:
    ceph = detection(target_s)
    return Branch((
        Term("a peer sends its next heartbeat", (), 0.0, ceph.osd_heartbeat_interval, "Ceph"),
        Term("osd_heartbeat_grace ends", (), 0.0, ceph.osd_heartbeat_grace, "Ceph"),
        Term("the silent OSD is reported", (), 0.0, ceph.osd_mon_report_interval, "Ceph"),
        Term("its placement groups peer again", (), 0.0, _PEERING_S, "Ceph")))


def late_chains(cluster: Cluster, target_s: float) -> list[Chain]:
    """Those that would miss this target."""
    return [chain for chain in chains(cluster, target_s) if chain.upper_s > target_s]


def missed_target(cluster: Cluster) -> Iterator[Finding]:
    """A warning with the smallest target that the data path keeps."""
    target_s = cluster.recovery.recover_within_s
    if late := late_chains(cluster, target_s):
        worst = max(late, key=lambda chain: chain.upper_s)
        smallest_s = next(seconds for seconds in count(ceil(target_s)) if not late_chains(cluster, seconds))
        yield Finding(
            Severity.WARNING,
            f"recover_within is {shown(target_s)}, but a {worst.path} may wait {shown(worst.upper_s)} for "
            f"{worst.limit.component} when a node is lost",
            f"write at least {smallest_s}s, unless the target is meant for the control plane only",
            detail=" + ".join(f"{term.what} {shown(term.upper_s)}" for term in worst.terms),
            where="recovery.recover_within")
