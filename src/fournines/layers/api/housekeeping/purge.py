"""The timer that purges deleted rows. OpenStack only marks them, so its databases would grow forever.

Every controller runs it daily, in hours of its own. So no two run at once, and none depends on another.
"""

from __future__ import annotations

from fournines.artifacts import systemd
from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import Fact, OnEvery
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.blueprint.steps import Gate, Service
from fournines.blueprint.unit_active import active
from fournines.findings import Severity
from fournines.layers.api import procedures, settings, units
from fournines.layers.layer import Site
from fournines.layers.shipped_library import script

UNIT, TIMER = "fournines-purge.service", "fournines-purge.timer"
SCRIPT = "/usr/lib/fournines/purge_deleted_rows"
RESULT, TIMER_ACTIVE = "api.last_purge", "api.purge_timer"
# Nova is last, because its first run may use up the time. It commits in batches, and the next run continues.
_SERVICES = ("keystone", "glance", "cinder", "heat", "masakari", "aodh", "barbican", "nova")
_TURN_HOURS = 2


def _unit(site: Site, names: tuple[str, ...]) -> NodeFile:
    return NodeFile(units.path(UNIT), systemd.emit(systemd.document({
        "Unit": {"Description": "Purge deleted rows from OpenStack's databases"},
        "Service": {"Type": "oneshot", "EnvironmentFile": "-/etc/default/fournines-purge",
                    "ExecStart": systemd.command(site.release.command(SCRIPT, *names)),
                    "TimeoutStartSec": _TURN_HOURS * 3600 - 600}})).encode())


def _timer(turn: int) -> NodeFile:
    """Not Persistent: after a power loss, all controllers would start it before the database is up."""
    return NodeFile(units.path(TIMER), systemd.emit(systemd.document({
        "Unit": {"Description": "Purge deleted rows daily"},
        "Timer": {"OnCalendar": f"*-*-* {turn * _TURN_HOURS:02}:30:00 UTC"},
        "Install": {"WantedBy": "timers.target"}})).encode())


def parse_result(reply: JsonValue) -> str:
    """systemd's word for how the last run ended. It is ``success`` before the first."""
    if not isinstance(reply, dict):
        raise Unreadable("not the output of a command")
    return str(reply.get("stdout", "")).strip()


def contribute(site: Site) -> Contribution:
    """Nothing on a release without it, or where Pacemaker runs the services."""
    cluster, nodes = site.cluster, site.controllers
    if not site.release.purges or settings.is_active_passive(cluster):
        return Contribution()
    shared = (script("api", SCRIPT),
              _unit(site, tuple(name for name in _SERVICES if name in settings.spec_of(cluster).services)))
    result = Run(("systemctl", "show", "-P", "Result", UNIT), timeout_s=10.0)
    return Contribution(
        files={name: (*shared, _timer(turn)) for turn, name in enumerate(nodes)},
        services=(Service(TIMER, nodes, (units.path(TIMER), units.path(UNIT)), Gate(Fact(TIMER_ACTIVE), 30.0),
                          needs=procedures.before_start(cluster)),),
        probes=(Probe(RESULT, dict.fromkeys(nodes, result), parse_result),
                active(TIMER_ACTIVE, TIMER, nodes)),
        invariants=(
            Invariant("the purge of deleted rows is scheduled", OnEvery(nodes, Fact(TIMER_ACTIVE)),
                      "fournines apply starts its timer", Severity.WARNING),
            Invariant("the last purge of deleted rows succeeded",
                      OnEvery(nodes, Fact(RESULT, desired="success")),
                      f"read journalctl -u {UNIT} on that node, then run systemctl start {UNIT}",
                      Severity.WARNING)))
