"""The timer that purges deleted rows. OpenStack only marks them, so its databases would grow forever.

Every controller runs it daily, in hours of its own. So no two run at once, and none depends on another.
Only the site knows how long its billing needs the rows, so there is no default period.
"""

from __future__ import annotations

import re
from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.preconditions import precondition
from fournines.blueprint.predicate import Fact, OnEvery, Test
from fournines.blueprint.requests import ReadFile, RemoveFile, Run
from fournines.blueprint.scripts import source
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Service, Step, restart_of
from fournines.blueprint.unit_active import active
from fournines.findings import Severity
from fournines.formats import systemd
from fournines.layers.common.layer import Site
from fournines.layers.openstack import procedures, settings, units
from fournines.layers.openstack.services import SERVICES

UNIT, TIMER = "fournines-purge.service", "fournines-purge.timer"
SCRIPT = "/usr/lib/fournines/purge_deleted_rows"
RESULT, TIMER_ACTIVE, OWN_PERIOD = "api.last_purge", "api.purge_timer", "api.own_purge_period"
OWN_FILE = "/etc/default/fournines-purge"
"""Where sites have set the period by hand. It counts on that controller until the cluster file has one."""
_KEY = "layers.api.keep_deleted_days"
_NO_OWN_FILE = Fact(OWN_PERIOD, "exists", desired=False)
PURGES = dict(sorted(((service.name, service.purge) for service in SERVICES if service.purge),
                     key=lambda item: item[1].position))
"""By service, in the order in which they run."""
_TURN_HOURS = 2


@dataclass(frozen=True, slots=True)
class OwnPeriod:
    """A controller's ``OWN_FILE``."""

    exists: bool
    days: int
    """0 if it sets none."""


def program(names: tuple[str, ...]) -> NodeFile:
    """The script, with the commands of these services."""
    commands = "".join(f"    {name}) {PURGES[name].shell} ;;\n" for name in names)
    expiring = "".join(f"    :{name}) ;;\n" for name in names if not PURGES[name].needs_period)
    text = source("openstack", "purge_deleted_rows")
    text = text.replace("    # COMMANDS\n", commands).replace("    # WITHOUT A PERIOD\n", expiring)
    return NodeFile(SCRIPT, text.encode(), 0o755)


def _unit(site: Site, names: tuple[str, ...], days: int) -> NodeFile:
    period = {"Environment": f"KEEP_DAYS={days}"} if days else {"EnvironmentFile": f"-{OWN_FILE}"}
    return NodeFile(units.path(UNIT), systemd.emit(systemd.document({
        "Unit": {"Description": "Purge deleted rows from OpenStack's databases"},
        "Service": {"Type": "oneshot", **period,
                    "ExecStart": systemd.command(site.release.command(SCRIPT, *names)),
                    "TimeoutStartSec": _TURN_HOURS * 3600 - 600}})).encode())


def _timer(turn: int) -> NodeFile:
    """Not Persistent: after a power loss, all controllers would start it before the database is up."""
    return NodeFile(units.path(TIMER), systemd.emit(systemd.document({
        "Unit": {"Description": "Purge deleted rows daily"},
        "Timer": {"OnCalendar": f"*-*-* {turn * _TURN_HOURS:02}:30:00 UTC"},
        "Install": {"WantedBy": "timers.target"}})).encode())


@replies.file
def parse_own_period(content: bytes | None) -> OwnPeriod:
    """As in systemd, the last assignment counts."""
    if content is None:
        return OwnPeriod(False, 0)
    found = re.findall(rb"""(?m)^\s*KEEP_DAYS\s*=\s*["']?([0-9]+)""", content)
    return OwnPeriod(True, int(found[-1]) if found else 0)


def _takeover(nodes: tuple[str, ...], days: int) -> Contribution:
    """The key replaces a controller's own period, and never shortens it."""
    if not days:
        return Contribution()
    check = precondition(
        "api: check that the purge's period gets no shorter", nodes, Fact(OWN_PERIOD, "days", Test.LE, days),
        why=f"{_KEY} replaces KEEP_DAYS in {OWN_FILE}",
        refusal=f"write at least that KEEP_DAYS as {_KEY}. You can lower it after the apply")
    remove = Step("api: remove the controllers' own period of the purge", On.EACH,
                  dict.fromkeys(nodes, (RemoveFile(OWN_FILE),)), f"{_KEY} has taken its place",
                  unless=_NO_OWN_FILE, until=Gate(_NO_OWN_FILE, 10.0), needs=(restart_of("api", TIMER),))
    return Contribution(checks=(check,), steps=(remove,))


def contribute(site: Site) -> Contribution:
    """Nothing on a release without it, or where Pacemaker runs the services."""
    cluster, nodes = site.cluster, site.controllers
    if not site.release.purges or settings.is_active_passive(cluster):
        return Contribution()
    spec = settings.spec_of(cluster)
    names = tuple(name for name in PURGES if name in spec.services)
    shared = (program(names), _unit(site, names, spec.keep_deleted_days))
    takeover = _takeover(nodes, spec.keep_deleted_days)
    result = Run(("systemctl", "show", "-P", "Result", UNIT), timeout_s=10.0)
    return Contribution(
        files={name: (*shared, _timer(turn)) for turn, name in enumerate(nodes)},
        services=(Service(TIMER, nodes, (units.path(TIMER), units.path(UNIT)), Gate(Fact(TIMER_ACTIVE), 30.0),
                          needs=procedures.before_start(cluster)),),
        checks=takeover.checks, steps=takeover.steps,
        probes=(Probe(RESULT, dict.fromkeys(nodes, result), replies.stripped),
                Probe(OWN_PERIOD, dict.fromkeys(nodes, ReadFile(OWN_FILE)), parse_own_period),
                active(TIMER_ACTIVE, TIMER, nodes)),
        invariants=(
            Invariant("no controller has a period of its own for the purge", OnEvery(nodes, _NO_OWN_FILE),
                      f"write the KEEP_DAYS of {OWN_FILE} as {_KEY}, and apply. A reinstalled controller "
                      "would lose it", Severity.WARNING),
            Invariant("the purge of deleted rows is scheduled", OnEvery(nodes, Fact(TIMER_ACTIVE)),
                      "fournines apply starts its timer", Severity.WARNING),
            Invariant("the last purge of deleted rows succeeded",
                      OnEvery(nodes, Fact(RESULT, desired="success")),
                      f"read journalctl -u {UNIT} on that node, then run systemctl start {UNIT}",
                      Severity.WARNING)))
