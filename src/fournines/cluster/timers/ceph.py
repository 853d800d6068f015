"""Ceph: how soon a silent OSD is marked down, and how soon clients learn of it.

Each timer is the Ceph option of that name, and none exceeds Ceph's default. A node that loses power may take
the leading monitor along, so the election and the clients' change of monitor must fit into the grace.
"""

from __future__ import annotations

from fournines.cluster.timers.definition import Definition, Share

PREFIX = "ceph."
_OSD = "Ceph documentation, Configuring Monitor/OSD Interaction"
_MONITOR = "Ceph documentation, Monitor Config Reference"
_OPTIONS = "Ceph's src/common/options/global.yaml.in"

OF_SERVERS: tuple[Definition, ...] = (
    Share("ceph.osd_heartbeat_grace", 1 / 3, at_least=4, at_most=20, grain=1, source=_OSD,
          because="Writes to a silent OSD wait until its peers have missed it for this long. Its lease for "
                  "reads is 0.8 of this, so it serves none after it has been replaced."),
    Share("ceph.osd_heartbeat_interval", 1 / 30, at_least=1, at_most=6, grain=1, source=_OSD,
          because="The grace begins with the first heartbeat that gets no reply."),
    Share("ceph.osd_mon_report_interval", 1 / 30, at_least=0, at_most=5, grain=1, source=_OSD,
          because="An OSD holds its reports of failures back for this long. With 0 it sends them at its "
                  "next tick, within a second."),
    Share("ceph.mon_lease", 1 / 10, at_least=1, at_most=5, grain=1, source=_MONITOR,
          because="The monitors call an election after two leases without one of them."),
    Share("ceph.mon_election_timeout", 1 / 15, at_least=1, at_most=5, grain=1, source=_MONITOR,
          because="An election waits this long for a monitor that does not vote."),
    Share("ceph.paxos_propose_interval", 1 / 30, at_least=0.25, at_most=1, source=_MONITOR,
          because="A failover needs two new OSD maps, and the monitors gather changes this long for each."),
)
OF_CLIENTS: tuple[Definition, ...] = (
    Share("ceph.mon_client_ping_interval", 1 / 15, at_least=1, at_most=10, grain=1, source=_MONITOR,
          because="A silent monitor is noticed at the next ping."),
    Share("ceph.mon_client_ping_timeout", 1 / 5, at_least=3, at_most=30, grain=1, source=_OPTIONS,
          because="OSDs and clients stay this long with a silent monitor, and miss new OSD maps."),
    Share("ceph.mon_client_hunt_interval", 1 / 10, at_least=1, at_most=3, grain=1, source=_MONITOR,
          because="Monitors turn clients away during an election, and those try again after this long."),
    Share("ceph.objecter_timeout", 1 / 10, at_least=1, at_most=10, grain=1, source=_OPTIONS,
          because="A client asks for the next OSD map only when a request has waited this long. It cancels "
                  "nothing."),
    Share("ceph.objecter_tick_interval", 1 / 6, at_least=2, at_most=5, grain=1, source=_OPTIONS,
          because="How often a client looks for such requests. Each tick also costs one message for each "
                  "open image."),
)
DEFINITIONS = (*OF_SERVERS, *OF_CLIENTS)
