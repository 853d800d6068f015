"""Pacemaker: how soon a failure is detected, how long fencing and actions may take, when failures expire."""

from __future__ import annotations

from math import ceil

from fournines.cluster.timers.definition import Calculated, Definition, Fixed, Given, Share, limited
from fournines.cluster.timers.timer import Unit, shown

SERVICE_S = 7.0     # to promote and mount a volume, and start a database or broker on it
TAKEOVER_S = 2.0    # from the end of fencing until the address responds elsewhere
DISK_EVERY_S = 1.0  # how often on_node/ocf/disk.py writes to a service's disk
PATH_FAILOVER_S = 45.0   # iSCSI needs 10 s to notice a dead path, multipath 5 s, and an array up to 30 s
SPARE_SHARE = 0.2   # Pacemaker adds this to the devices' timeouts, for the whole fencing operation
_HANDOVER_S = 3.0   # to kill an agent and begin the next level

_EXPLAINED = "Pacemaker Explained 2.1"


def _fence_delay(given: Given) -> tuple[float, str]:
    if given.controllers != 2 or given.arbitrated:
        return 0.0, "none where a majority or an arbitrator decides"
    device_s = given.power_action_s
    return ceil(1.5 * device_s), f"1.5 x acts_within = 1.5 x {device_s:g} s, rounded up"


def _covering_device(share: Share, actions: int) -> Calculated:
    """``share``, raised to the time that the fencing device needs for ``actions`` power actions."""
    def calculate(given: Given) -> tuple[float, str]:
        value, formula = share.value(given)
        needed = ceil(actions * given.power_action_s)
        if needed <= value:
            return value, formula
        return needed, f"{actions} x acts_within = {actions} x {given.power_action_s:g} s"

    return Calculated(share.name, calculate, share.source, share.because, share.unit, share.grain,
                      share.least)


def _before_watchdog(given: Given) -> tuple[float, str]:
    wait_s, least_s = given.of("pacemaker.stonith_watchdog_timeout"), given.of("pacemaker.fence_timeout")
    exact = ceil((wait_s + _HANDOVER_S) / SPARE_SHARE)
    value = max(exact, least_s)
    return value, (f"(pacemaker.stonith_watchdog_timeout + {_HANDOVER_S:g} s) / {SPARE_SHARE:g} = "
                   f"({wait_s:g} s + {_HANDOVER_S:g} s) / {SPARE_SHARE:g} = {shown(exact)}"
                   f"{limited(value, exact)}")


_REACH = Share(
    "pacemaker.reach_timeout", 1 / 10, at_least=1, at_most=5, grain=1,
    source="ocf:openstack:reach: timeout (default 2 s)",
    because="A peer that answers none of four probes in this time is unreachable on the client network. A "
            "member that reaches no peer gives up its client-facing resources.")


def _reach_timeout(given: Given) -> tuple[float, str]:
    if not given.knows_who_is_cut_off:
        return 0.0, "none: two nodes alone cannot tell which one lost its link"
    return _REACH.value(given)


def _reach_dampen(given: Given) -> tuple[float, str]:
    if not given.of("pacemaker.reach_timeout"):
        return 0.0, "none: reachability is not monitored"
    interval_s = given.of("pacemaker.monitor_interval")
    return 2 * interval_s, f"2 x pacemaker.monitor_interval = 2 x {interval_s:g} s"


_WRITE = Share(
    "pacemaker.write_within", 1 / 5, at_least=2, at_most=30, grain=1,
    source="the agents' parameter write_within; multipath.conf(5), no_path_retry",
    because="A disk that takes longer for one write counts as hung. Its node is fenced, because blocked "
            "processes cannot be killed. Less than the monitor interval gains nothing. With the layer san it "
            f"is {PATH_FAILOVER_S:g} s whatever the recovery target, to outlast a path failover.")


def _write_within(given: Given) -> tuple[float, str]:
    if given.shared_disks:
        return PATH_FAILOVER_S, f"{PATH_FAILOVER_S:g} s on a SAN, to outlast a path or controller failover"
    return _WRITE.value(given)


def _recheck_interval(given: Given) -> tuple[float, str]:
    if given.remote_nodes:
        return 30, "30 s, as Pacemaker connects to a compute that was shut down only at a recheck"
    return 900, f"always {shown(900)}"


DEFINITIONS: tuple[Definition, ...] = (
    Share("pacemaker.monitor_interval", 1 / 5, at_least=2, at_most=10, grain=1,
          source=f"{_EXPLAINED}, operations: interval (the agents advise 10 to 20 s)",
          because="A dead resource is detected at its next monitor. Each monitor starts a few processes, so "
                  "it does not run every second."),
    Calculated(_REACH.name, _reach_timeout, unit=_REACH.unit, least=0, source=_REACH.source,
               because=_REACH.because),
    Calculated("pacemaker.reach_dampen", _reach_dampen, unit=Unit.SECONDS, least=0,
               source="ocf:openstack:reach: dampen (default 5 s); attrd_updater(8), --delay",
               because="Every member must report before the results are compared. If the switch fails, all "
                       "lose their peers, and the first to notice must not give up its resources."),
    Calculated(_WRITE.name, _write_within, unit=_WRITE.unit, source=_WRITE.source, because=_WRITE.because),
    Fixed("pacemaker.operation_timeout", 60, source=f"{_EXPLAINED}, op_defaults: timeout (default 20 s)",
          because="A start or monitor that takes longer has failed, and such a stop leads to fencing. A node "
                  "is busy after a failover, and 20 s were too short for a database."),
    _covering_device(Share(
        "pacemaker.fence_within", 0.3, at_least=4, at_most=30,
        source="the recovery target; no component is configured with it",
        because="A lost node's resources start elsewhere only after it was powered off and on again. A "
                "device that needs longer than this misses the recovery target."), actions=2),
    _covering_device(Share(
        "pacemaker.fence_timeout", 2, at_least=20, at_most=60, grain=1,
        source=f"{_EXPLAINED}, fencing: pcmk_reboot_timeout, pcmk_off_timeout (default 60 s)",
        because="After this the device has failed and the next level is tried. An action that is cut short "
                "may already have powered the node off, so too long is safer than too short."), actions=6),
    Calculated("pacemaker.fence_delay", _fence_delay, unit=Unit.SECONDS, least=0,
               source=f"{_EXPLAINED}, fencing: pcmk_delay_base",
               because="Two nodes that lose each other both request fencing. The request against the first "
                       "node of the file is delayed until the other node is off; with a shorter delay the "
                       "BMCs would accept both requests."),
    Share("pacemaker.stonith_timeout", 2, of="pacemaker.fence_timeout", at_least=40, at_most=720, grain=1,
          source=f"{_EXPLAINED}, cluster options: stonith-timeout (default 60 s)",
          because="The limit for a device without a timeout of its own: powering off and on. With watchdog "
                  "fencing it is raised to the sum of all levels, or Pacemaker would skip the watchdog."),
    Share("pacemaker.stonith_watchdog_timeout", 2, of="sbd.watchdog_timeout", at_least=10, at_most=600,
          grain=1,
          source=f"{_EXPLAINED}, cluster options: stonith-watchdog-timeout (0: none); sbd(8)",
          because="After this a lost member is assumed to be reset, without confirmation. It is twice the "
                  "watchdog timeout, and the last fencing level when no power switch responds."),
    Calculated("pacemaker.before_watchdog_timeout", _before_watchdog, unit=Unit.SECONDS,
               source=f"{_EXPLAINED}, fencing: pcmk_reboot_timeout; fenced_remote.c, get_op_total_timeout",
               because="With watchdog fencing, the last power level has this timeout. Pacemaker 2.1.5 allows "
                       "all levels together 1.2 times the timeouts of the power devices. After a silent "
                       "device, the wait for the watchdog must fit into the remaining fifth."),
    Fixed("pacemaker.fencing_interval", 60, source=f"{_EXPLAINED}, operations: interval",
          because="A failed fencing device must be noticed before it is needed. BMCs are slow and some allow "
                  "few sessions, so the check runs once a minute."),
    Share("pacemaker.dc_deadtime", 1 / 3, at_least=5, at_most=20, grain=1,
          source=f"{_EXPLAINED}, cluster options: dc-deadtime (default 20 s)",
          because="A starting cluster waits this long for other members before it elects its DC."),
    Fixed("pacemaker.transition_delay", 0.1,
          source=f"{_EXPLAINED}, cluster options: transition-delay (default 0 s)",
          because="The loss of a member arrives as several messages. A DC that schedules at the first one "
                  "finds the others pending, and sleeps for a second or two."),
    Calculated("pacemaker.recheck_interval", _recheck_interval, unit=Unit.SECONDS,
               source=f"{_EXPLAINED}, cluster options: cluster-recheck-interval (default 15 min); HA Guide "
                      "line 479",
               because="Since Pacemaker 2.0.3 failures expire by their own timers, so this is only a safety "
                       "net. The HA Guide's 5 min was for version 1.1."),
    Fixed("pacemaker.failure_timeout", 600, source=f"{_EXPLAINED}, resource meta-attributes: failure-timeout "
          "(default: never)",
          because="Failures expire well after the longest action. Repeated ones add up, and a repaired node "
                  "is used again without a manual cleanup."),
    Fixed("pacemaker.migration_threshold", 3, unit=Unit.COUNT,
          source=f"{_EXPLAINED}, resource meta-attributes: migration-threshold (default: without limit)",
          because="A resource that fails repeatedly moves to another node. After a single failure, a restart "
                  "in place is faster."),
    Fixed("pacemaker.stickiness", 100, unit=Unit.COUNT,
          source=f"{_EXPLAINED}, resource meta-attributes: resource-stickiness (default 0)",
          because="A returning node does not take its resources back, which would be a second outage."),
)
