"""The Pacemaker resources of a volume: DRBD on both nodes, promoted and mounted on one."""

from __future__ import annotations

from fournines.blueprint.resources import Clone, Operation, Primitive, Resources
from fournines.blueprint.volumes import MirroredVolume, file_system
from fournines.cluster.timers import Timers

# The timeouts that ocf:linbit:drbd of drbd-utils 9.22 advises.
DRBD_START_S, DRBD_OTHER_S, DRBD_STOP_S = 240.0, 90.0, 100.0
# Each monitor of this agent starts dozens of processes, and it is not urgent: DRBD detaches a failed disk by
# itself.
DRBD_EVERY = 5
# The promotion scores for: only consistent; peer up to date; own data up to date and peer unknown; both up to
# date. With the agent's default of 1000 for the third, the node that took over scored below a returning one
# until its next monitor, and everything moved back. DRBD's own constraint, not this score, keeps an outdated
# replica from being promoted.
EAGERNESS = "0 10 10000 10000"


def resources(volumes: tuple[MirroredVolume, ...], timers: Timers) -> Resources:
    """The resources of all volumes."""
    return sum((_volume(each, timers) for each in volumes), Resources())


def _volume(volume: MirroredVolume, timers: Timers) -> Resources:
    every_s = timers.seconds("pacemaker.monitor_interval")
    longest_s = timers.seconds("pacemaker.operation_timeout")
    device = Primitive(
        volume.primitive_id, "ocf:linbit:drbd", {
            "drbd_resource": volume.name, "adjust_master_score": EAGERNESS,
            "ignore_missing_notifications": "true"}, (
            Operation("start", 0, max(DRBD_START_S, longest_s)),
            Operation("promote", 0, max(DRBD_OTHER_S, longest_s)),
            Operation("demote", 0, max(DRBD_OTHER_S, longest_s)),
            Operation("notify", 0, max(DRBD_OTHER_S, longest_s)),   # in case notifications are enabled
            Operation("stop", 0, max(DRBD_STOP_S, longest_s)),
            # Pacemaker tells the two monitors apart by their intervals.
            Operation("monitor", DRBD_EVERY * every_s, longest_s, role="Promoted"),
            Operation("monitor", DRBD_EVERY * every_s + 1, longest_s, role="Unpromoted")))
    clone = Clone(volume.promoted_id, volume.primitive_id, promotable=True, meta={
        "promoted-max": "1", "promoted-node-max": "1", "clone-max": "2", "clone-node-max": "1",
        # Notifications would run the agent six times per volume and node in a failover, and everything waits
        # for them. A fixed pair needs none: start waits for the connection itself, and start and monitor set
        # the promotion score.
        "notify": "false", "interleave": "true"})
    return Resources(primitives=(device, file_system(volume, timers)), clones=(clone,))
