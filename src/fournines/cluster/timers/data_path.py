"""The chains of tenants' data: volume writes, uploads to Ceph, and floating IPs.

A target that only these miss is a warning, not an error, because the control plane can still keep it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from fournines.cluster.timers.chain import Branch, Chain, Term
from fournines.cluster.timers.ovn import BFD_MULT, DEFAULT_BFD_S
from fournines.cluster.timers.timer import Timers
from fournines.cluster.topology import Cluster

VOLUME_WRITE, UPLOAD, FLOATING_IP = "volume write", "image upload", "floating IP"
_OSD_TICK_S = 1.0
_PEERING_S = 1.0
_CLAIM_S = 2.0   # measured: 1 s


def chains(cluster: Cluster, timers: Timers) -> Iterator[Chain]:
    """An external Ceph has none, because its timers are not ours."""
    for fault in ("node power loss", "silent drop"):
        if cluster.has_own_ceph:
            for path in (VOLUME_WRITE, UPLOAD):
                yield Chain(fault, path, "ceph", _osd_replaced(timers))
        if "ovn" in cluster.layers:
            yield Chain(fault, FLOATING_IP, "ovn", (_gateway_replaced(cluster, timers),))


def late(found: Iterable[Chain], target_s: float) -> list[Chain]:
    """The data path's chains among these that miss the target."""
    return [chain for chain in found
            if chain.path in (VOLUME_WRITE, UPLOAD, FLOATING_IP) and chain.upper_s > target_s]


def _gateway_replaced(cluster: Cluster, timers: Timers) -> Branch:
    interval_s = timers.seconds("ovn.bfd_min_rx") if cluster.platform.release.sets_bfd else DEFAULT_BFD_S
    return Branch((
        Term("BFD finds the gateway silent", ("ovn.bfd_min_rx",), 0.0, round(BFD_MULT * interval_s, 6)),
        Term("the next gateway claims and announces the router", (), 0.0, _CLAIM_S, "ovn")))


def _osd_replaced(timers: Timers) -> tuple[Branch, ...]:
    """The OSD's peers must report it to a monitor with quorum, and the client must have asked one for the
    next map. Sources: OSD::heartbeat_entry, Paxos::extend_lease and Objecter::tick."""
    def wait(what: str, option: str, *, times: float = 1.0, plus_s: float = 0.0) -> Term:
        name = f"ceph.{option}"
        return Term(what, (name,), 0.0, round(times * timers.seconds(name) + plus_s, 6))

    reported = (wait("a peer sends its next heartbeat", "osd_heartbeat_interval", times=0.9, plus_s=0.5),
                wait("osd_heartbeat_grace ends", "osd_heartbeat_grace"),
                wait("the silent OSD is reported", "osd_mon_report_interval", plus_s=_OSD_TICK_S))
    elected = (wait("the monitors miss one of them", "mon_lease", times=2.6),
               wait("they elect a leader", "mon_election_timeout"),
               wait("clients reconnect", "mon_client_hunt_interval"))
    reconnected = (wait("a client pings its silent monitor", "mon_client_ping_interval"),
                   wait("it leaves that monitor", "mon_client_ping_timeout"))
    subscribed = (wait("a request is late", "objecter_timeout"),
                  wait("the client asks for the next OSD map", "objecter_tick_interval"))
    peered = (wait("the monitors publish two OSD maps", "paxos_propose_interval", times=2),
              Term("the placement groups peer again", (), 0.0, _PEERING_S, "ceph"))
    return tuple(Branch((*first, *peered)) for first in (reported, elected, reconnected, subscribed))
