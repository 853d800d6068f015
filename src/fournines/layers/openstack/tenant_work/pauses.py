"""Before a daemon is stopped or its node drained, new work goes elsewhere and running work finishes.

cinder-backup and nova-compute are disabled meanwhile, unless no other could take their work. cinder-volume
takes its requests from a queue that it shares with its peers, so only its stop keeps new ones away.
"""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Answers, FirstKnown, Predicate, unless_false
from fournines.blueprint.requests import Request, Run
from fournines.blueprint.steps import Gate, On, Pause, Step, start_of
from fournines.cluster.topology import COMPUTE
from fournines.findings import Severity
from fournines.layers.common.layer import Site
from fournines.layers.openstack.services import nova
from fournines.layers.openstack.services.cinder.work import BACKUP_UNIT
from fournines.layers.openstack.services.nova import nova_host
from fournines.layers.openstack.services.nova.work import COMPUTE_UNIT
from fournines.layers.openstack.tenant_work import facts, watchdog
from fournines.layers.openstack.tenant_work.facts import WorkFacts, about_work
from fournines.on_node.openstack.nova_host import HELD, REASON

FINISH_S = 3600.0
_BACKUP_SERVICES = "deleted = 0 AND `binary` = 'cinder-backup'"
_DIVERT_S = 120.0
_NO_ANSWER = "the database does not answer; see fournines verify"


def idle(units: tuple[str, ...], host: str) -> Predicate:
    """These daemons of a host have no job, apart from stuck ones."""
    def problem(work: WorkFacts) -> str:
        jobs = [f"{count} {kind}{'s' if count > 1 else ''}" for unit in units
                for kind, count in work.jobs(unit, host).items()]
        return f"{host} is working on {', '.join(jobs)}" if jobs else ""

    names = ", ".join(unit.removesuffix(".service") for unit in units)
    return about_work(f"the jobs of {names} on {host} have finished", problem)


def _none_disabled(reason: str, only_host: str = "", only_unit: str = "") -> Predicate:
    """No daemon is disabled for this reason: on the host, or on any."""
    def problem(work: WorkFacts) -> str:
        return "; ".join(f"{unit} on {host} is {reason}" for (unit, host), why in work.disabled.items()
                         if why == reason and only_host in ("", host) and only_unit in ("", unit))

    text = f"{only_unit} on {only_host} is not {reason}" if only_host else f"no daemon is {reason}"
    return about_work(text, problem)


def _takes_no_backups(host: str) -> Predicate:
    """The host's cinder-backup is disabled, and not only for a restart."""
    def problem(work: WorkFacts) -> str:
        reason = work.disabled.get((BACKUP_UNIT, host))
        return f"{host} takes backups" if reason in (None, HELD) else ""

    return about_work(f"{host} takes no backups", problem)


def _disable_backups(host: str, reason: str) -> tuple[Request, ...]:
    """The schedulers ignore that a backup service is disabled, until the unit has told them."""
    others = (f"SELECT 1 FROM cinder.services WHERE {_BACKUP_SERVICES} AND host <> '{host}' AND disabled = 0"
              " AND updated_at > UTC_TIMESTAMP() - INTERVAL 30 SECOND")
    return (facts.sql(f"UPDATE cinder.services SET disabled = 1, disabled_reason = '{reason}'"
                      f" WHERE {_BACKUP_SERVICES} AND host = '{host}'"
                      f" AND (disabled = 0 OR disabled_reason = '{HELD}') AND EXISTS ({others})"),
            Run(("systemctl", "start", watchdog.DIVERT_UNIT.format(host)), timeout_s=_DIVERT_S, check=False))


def _enable_backups(host: str, reason: str) -> Request:
    """An empty host stands for all."""
    return facts.sql(f"UPDATE cinder.services SET disabled = 0, disabled_reason = NULL"
                     f" WHERE {_BACKUP_SERVICES} AND '{host}' IN ('', host) AND disabled_reason = '{reason}'")


def _finished(controllers: tuple[str, ...], host: str, *units: str) -> Gate:
    return Gate(FirstKnown(controllers, idle(units, host)), FINISH_S, for_work=True)


def _pause(site: Site, unit: str, host: str) -> Pause:
    controllers = tuple(sorted(site.controllers, key=lambda name: name == host))   # as the watchdog chooses
    hold: dict[str, tuple[Request, ...]] = dict.fromkeys(controllers, ())
    release: dict[str, tuple[Request, ...]] = {}
    if unit == BACKUP_UNIT:
        hold = dict.fromkeys(controllers, _disable_backups(host, HELD))
        release = dict.fromkeys(controllers, (_enable_backups(host, HELD),))
    elif unit == COMPUTE_UNIT:
        hold = {name: (nova_host.installed(site, name, "hold", host, check=False),) for name in controllers}
        release = {name: (nova_host.installed(site, name, "release", host),) for name in controllers}
    return Pause(Step(f"let the jobs of {unit} finish", On.FIRST, hold, "a restart would break them",
                      only_if=Answers(facts.PROBE), until=_finished(controllers, host, unit)), release)


def controller_units(site: Site) -> tuple[str, ...]:
    """The controllers' units whose work is waited for."""
    units = dict.fromkeys(listing.unit for listing in facts.listings(site.cluster))
    return tuple(unit for unit in units if watchdog.runs_unit(site.cluster, unit))


def contribute(site: Site) -> Contribution:
    """The pauses, and the step that enables what a killed run has left disabled."""
    cluster, controllers = site.cluster, site.controllers
    hosts = dict.fromkeys(controller_units(site), controllers)
    has_backups, has_nova = BACKUP_UNIT in hosts, watchdog.runs_unit(cluster, nova.UNIT)
    if has_nova:
        hosts[COMPUTE_UNIT] = tuple(node.name for node in cluster.with_role(COMPUTE))
    pauses = {unit: {host: _pause(site, unit, host) for host in names} for unit, names in hosts.items()}
    if not (has_backups or has_nova):
        return Contribution(pauses=pauses)
    none_held = FirstKnown(controllers, _none_disabled(HELD))
    enable: dict[str, list[Request]] = {name: [] for name in controllers}
    for name, requests in enable.items():
        if has_backups:
            requests.append(_enable_backups("", HELD))
        if has_nova:
            requests.append(nova_host.installed(site, name, "release", ""))
    step = Step("api: enable the daemons that were disabled for a restart", On.FIRST,
                {name: tuple(requests) for name, requests in enable.items()},
                "an earlier run was killed while it waited for their jobs",
                unless=unless_false(none_held), only_if=Answers(facts.PROBE), refusal=_NO_ANSWER,
                needs=(start_of("api", nova.UNIT),) if has_nova else ())
    return Contribution(
        files=dict.fromkeys(controllers, (nova_host.SCRIPT_FILE,) if has_nova else ()), steps=(step,),
        pauses=pauses, invariants=(Invariant("no daemon is left disabled by a restart", none_held,
                                             "unless a run is in progress: fournines apply",
                                             Severity.WARNING),))


def _waiting(controllers: tuple[str, ...], node: str, units: tuple[str, ...]) -> Work:
    finished = _finished(controllers, node, *units)
    return Work((Step(f"api: let the jobs of {node} finish", On.FIRST, dict.fromkeys(controllers, ()),
                      "stopping the node would break them", unless=unless_false(finished.holds),
                      until=finished),))


def finish(site: Site, node: str) -> Work:
    """For a shutdown of the cluster, in which no other node could take new work."""
    units = controller_units(site) if node in site.controllers else ()
    if site.cluster.node(node).has(COMPUTE) and watchdog.runs_unit(site.cluster, nova.UNIT):
        units += (COMPUTE_UNIT,)
    return _waiting(site.controllers, node, units) if units else Work()


def drain(site: Site, node: str, controllers: tuple[str, ...] = ()) -> Work:
    """A controller's jobs finish. The steps run on ``controllers``, by default the cluster's."""
    units = controller_units(site)
    if not units or (not controllers and node not in site.controllers):
        return Work()
    controllers = tuple(sorted(controllers or site.controllers, key=lambda name: name == node))
    wait = _waiting(controllers, node, units)
    if BACKUP_UNIT not in units:
        return wait
    return Work((Step(f"api: keep new backups away from {node}", On.FIRST,
                      dict.fromkeys(controllers, _disable_backups(node, REASON)),
                      "the other controllers take them",
                      unless=FirstKnown(controllers, _takes_no_backups(node)),
                      only_if=Answers(facts.PROBE), refusal=_NO_ANSWER),)).then(wait)


def resume(site: Site, node: str) -> Work:
    """A service that the operator disabled stays so."""
    if node not in site.controllers or BACKUP_UNIT not in controller_units(site):
        return Work()
    return Work((Step(f"api: let {node} take backups", On.FIRST,
                      dict.fromkeys(site.controllers, (_enable_backups(node, REASON),)),
                      "the drain disabled its cinder-backup",
                      unless=FirstKnown(site.controllers, _none_disabled(REASON, node, BACKUP_UNIT)),
                      only_if=Answers(facts.PROBE), refusal=_NO_ANSWER),))
