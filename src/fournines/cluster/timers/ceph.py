"""Ceph's failure detection, derived from the recovery target."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Detection:
    """Ceph options of the same names, in seconds. None is longer than Ceph's default."""

    osd_heartbeat_grace: int
    """How long an OSD may be silent before its peers report it."""
    osd_heartbeat_interval: int
    osd_mon_report_interval: int
    """The longest delay of such a report."""
    mon_lease: int
    """Monitors call an election after two leases without the leader."""
    mon_election_timeout: int
    """How long an election waits for a monitor that does not vote."""
    mon_client_ping_interval: int
    mon_client_ping_timeout: int
    """How long OSDs and clients stay with a silent monitor, and so miss new OSD maps."""


def detection(recover_within_s: float) -> Detection:
    """A node that loses power may take the leading monitor and OSDs with it. The election and the clients'
    change of monitor run during the heartbeat grace, which gets a third of the target. The rest is for the
    report, the new OSD map, peering and the backlog. The lower bounds keep a busy host from flapping."""
    def share(fraction: float, at_least: int, at_most: int) -> int:
        return max(at_least, min(at_most, round(recover_within_s * fraction)))

    return Detection(
        osd_heartbeat_grace=share(1 / 3, 8, 20), osd_heartbeat_interval=share(1 / 30, 1, 6),
        osd_mon_report_interval=share(1 / 30, 1, 5), mon_lease=share(1 / 10, 2, 5),
        mon_election_timeout=share(1 / 15, 2, 5), mon_client_ping_interval=share(1 / 15, 1, 10),
        mon_client_ping_timeout=share(1 / 5, 5, 30))
