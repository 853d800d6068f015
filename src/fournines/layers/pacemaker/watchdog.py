"""Watchdog fencing as the last level: sbd lets the hardware reset a member that has lost quorum.

The others wait until the reset must have happened. So every member needs a watchdog, and the cluster a real
majority. Sources: sbd(8); Pacemaker Explained 2.1, fencing.
"""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import All, Either, Fact, OnEvery, Predicate, Test
from fournines.blueprint.requests import Run, Unit, UnitFacts
from fournines.blueprint.resources import Operation, Primitive, Resources
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.cluster.topology import Cluster
from fournines.formats import environment
from fournines.formats.pacemaker import Level
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker import answers
from fournines.layers.pacemaker.answers import MAY_END, SBD, WATCHDOG_DEVICE, WATCHDOG_WAIT
from fournines.layers.pacemaker.spec import WATCHDOG, FencingDevice, MembershipSpec
from fournines.layers.pacemaker.units import CIB_FILE, COROSYNC_UNIT, LOAD_SCRIPT, PACEMAKER_UNIT

UNIT = "sbd.service"
NAME = "watchdog"   # Pacemaker requires this id
ARM, DISARM = "membership: arm the watchdog", "membership: disarm the watchdog"
LENGTHEN = "membership: lengthen the wait for the watchdog"
_WAIT = "stonith-watchdog-timeout"
_PROPERTY = ("crm_attribute", "--type", "crm_config", "--name", _WAIT)
# The running value; else the one that Pacemaker would start with; else 0.
_QUERY = ('[ -e "$0" ] || { echo 0; exit; }; '
          '"$@" --query --quiet --default 0 2>/dev/null || CIB_file="$0" "$@" --query --quiet --default 0')
HELD = Fact(SBD, "running")   # sbd exits at once if it cannot open the watchdog


def entry(cluster: Cluster) -> FencingDevice | None:
    """The cluster file's watchdog entry, if any."""
    spec = cluster.spec(MembershipSpec)
    listed = spec.fencing if spec is not None and not isinstance(spec.fencing, str) else ()
    return next((each for each in listed if each.agent == WATCHDOG), None)


def _device(found: FencingDevice) -> str:
    return str(found.parameters.get("device", "/dev/watchdog"))


def files(site: Site) -> tuple[NodeFile, ...]:
    """The settings of diskless sbd."""
    found = entry(site.cluster)
    if found is None:
        return ()
    path = f"{site.distribution.layout.environment_files}/sbd"
    return (NodeFile(path, environment.emit(environment.document({
        "SBD_PACEMAKER": "yes",
        "SBD_STARTMODE": "always",
        "SBD_DELAY_START": "no",
        "SBD_WATCHDOG_DEV": _device(found),
        "SBD_WATCHDOG_TIMEOUT": int(site.timers.seconds("sbd.watchdog_timeout")),
        # No flush, because a hung disk would keep the node alive.
        "SBD_TIMEOUT_ACTION": "noflush,reboot",
        "SBD_MOVE_TO_ROOT_CGROUP": "auto",
        "SBD_SYNC_RESOURCE_STARTUP": "yes",
        "SBD_OPTS": "",
    })).encode()),)


def resources(site: Site) -> Resources:
    """The fencing device that makes Pacemaker wait for the reset."""
    if entry(site.cluster) is None:
        return Resources()
    patience_s = site.timers.seconds("pacemaker.operation_timeout")
    return Resources((Primitive(
        NAME, f"stonith:{WATCHDOG}",
        {"pcmk_host_list": " ".join(site.controllers), "pcmk_host_check": "static-list"},
        (Operation("start", 0, patience_s),
         Operation("monitor", site.timers.seconds("pacemaker.fencing_interval"), patience_s)),
        meta={"priority": "2"}),))


def levels(site: Site) -> tuple[Level, ...]:
    """The watchdog's fencing level for each member."""
    found = entry(site.cluster)
    if found is None:
        return ()
    return tuple(Level(f"fl_{node}_{found.level}", node, found.level, (NAME,)) for node in site.controllers)


def properties(site: Site) -> dict[str, str]:
    """When a lost member counts as reset."""
    if entry(site.cluster) is None:
        return {}
    return {_WAIT: f"{site.timers.seconds('pacemaker.stonith_watchdog_timeout'):g}s"}


def steps(site: Site) -> tuple[Step, ...]:
    """Enable sbd. It cannot be started or stopped alone, only with Corosync."""
    found = entry(site.cluster)
    if found is None:
        return ()
    return (Step(ARM, On.EACH, dict.fromkeys(site.controllers, (Unit("enable", UNIT), Unit("daemon-reload"))),
                 why="sbd starts with Corosync and opens the watchdog, without which a lost member might not "
                     "be reset",
                 unless=All((Fact(SBD, "enabled"), Fact(WATCHDOG_DEVICE))), only_if=Fact(WATCHDOG_DEVICE),
                 refusal=f"{_device(found)} is missing, as in every container: load the board's watchdog "
                         "driver (iTCO_wdt, ipmi_watchdog; softdog fails with its kernel), or remove "
                         "fence_watchdog from fencing"),)


def lengthening(site: Site, healthy: Predicate) -> tuple[Step, ...]:
    """Raise Pacemaker's wait before any member gets a longer sbd timeout.

    Pacemaker exits if it waits less than its sbd's timeout, and the others would take over from a member that
    is not reset yet. A shorter wait is loaded with the rest of the configuration, after all restarts."""
    if entry(site.cluster) is None:
        return ()
    wait_s = site.timers.seconds("pacemaker.stonith_watchdog_timeout")
    enough = Fact(WATCHDOG_WAIT, "", Test.GE, wait_s)
    update = Run((*_PROPERTY, "--update", properties(site)[_WAIT]))
    return (Step(LENGTHEN, On.EACH, dict.fromkeys(site.controllers, (update,)),
                 why="Pacemaker must wait longer for a reset before sbd takes longer for one",
                 unless=Either((enough, Fact(WATCHDOG_WAIT, "", Test.EQ, 0))), only_if=healthy,
                 refusal="Corosync and sbd are unchanged. Bring all members back first (fournines status; "
                         "systemctl start pacemaker), then apply again",
                 until=Gate(enough, site.timers.seconds("pacemaker.operation_timeout"))),)


def disarming(site: Site, others: Predicate, ready: Gate) -> tuple[Step, ...]:
    """Disable sbd after the watchdog was removed from the cluster file.

    Corosync is stopped and started instead of restarted. A restart would keep sbd, which resets the remaining
    node of a pair without an arbitrator."""
    if entry(site.cluster) is not None:
        return ()
    do = (Run((LOAD_SCRIPT, "release")), Unit("disable", UNIT), Unit("daemon-reload"),
          Unit("stop", COROSYNC_UNIT), Unit("start", PACEMAKER_UNIT))
    return (Step(DISARM, On.ROLLING, dict.fromkeys(site.controllers, do),
                 why="the watchdog was removed from the cluster file: Pacemaker stops relying on it, then "
                     "sbd stops with Corosync",
                 unless=All((Fact(SBD, "enabled", Test.EQ, False), Fact(SBD, "running", Test.EQ, False))),
                 only_if=All((others, Fact(MAY_END))),
                 refusal="bring the other members back first (fournines status). A driver with nowayout "
                         "resets the node when sbd stops: restore fence_watchdog, or load the driver with "
                         "nowayout=0 and reboot the nodes one at a time",
                 until=ready),)


def probes(site: Site) -> tuple[Probe, ...]:
    """Whether there is a watchdog, whether sbd holds it, and how long Pacemaker waits for it."""
    held = Probe(SBD, dict.fromkeys(site.controllers, UnitFacts((UNIT,))), answers.parse_sbd)
    found = entry(site.cluster)
    if found is None:
        end = Run(("sh", "-c", "! grep -qsx 1 /sys/class/watchdog/*/nowayout"), check=False)
        return (held, Probe(MAY_END, dict.fromkeys(site.controllers, end), replies.succeeded))
    exists = Run(("test", "-c", _device(found)), check=False)
    wait = Run(("sh", "-c", _QUERY, CIB_FILE, *_PROPERTY))
    return (Probe(WATCHDOG_DEVICE, dict.fromkeys(site.controllers, exists), replies.succeeded), held,
            Probe(WATCHDOG_WAIT, dict.fromkeys(site.controllers, wait), answers.parse_seconds))


def invariants(site: Site) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    if entry(site.cluster) is None:
        return ()
    return (Invariant("sbd holds the watchdog on every member", OnEvery(site.controllers, HELD),
                      f"see journalctl -u {UNIT}; it starts with Corosync"),)
