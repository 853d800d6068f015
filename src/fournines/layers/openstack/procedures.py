"""The start order: one node migrates the schemas, Keystone starts, one node creates the records, and then the
other services start."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.predicate import All, Either, Fact, Not, OnAny, OnOthers
from fournines.blueprint.requests import Request, RunInUnit
from fournines.blueprint.scripts import LAUNCHERS
from fournines.blueprint.steps import Gate, On, Service, Step, restart_of, start_of
from fournines.cluster.topology import Cluster, Node
from fournines.layers.common.layer import Site
from fournines.layers.openstack import active_passive, agent_check, health, settings, units
from fournines.layers.openstack.service import ApiService, Database
from fournines.layers.openstack.services import chosen
from fournines.layers.openstack.services.keystone import SERVICE as KEYSTONE
from fournines.layers.openstack.services.keystone import account, records

BOOTSTRAP = "api: bootstrap Keystone"
RECORD = "api: record accounts and catalogue"
_READY_S, _SEEN_S = 600.0, 60.0


def migration_name(database: Database) -> str:
    """The step that migrates it."""
    return f"api: migrate the schema of {database.name}"


def _migration_names(service: ApiService) -> tuple[str, ...]:
    return tuple(map(migration_name, service.databases))


def migration_requests(site: Site, service: ApiService, database: Database,
                       node: Node) -> tuple[RunInUnit, ...]:
    """MariaDB cannot roll back half a migration. So the commands use the node's own database member, and run
    in a unit that continues if ``apply`` is interrupted."""
    connections = {name: url for each in service.databases if not each.owner
                   for name, url in settings.own_database(site, each.account, node, each.section).items()}
    return tuple(RunInUnit(f"fournines-migrate-{database.name}.service", site.release.command(*run.argv),
                           connections, run.user, run.timeout_s) for run in database.migrate)


def _migrations(site: Site, service: ApiService) -> Iterator[Step]:
    """One step per database, each after the one before."""
    for number, database in enumerate(service.databases):
        current = health.schema_current(site, service, database)
        yield Step(migration_name(database), On.FIRST,
                   {node.name: migration_requests(site, service, database, node)
                    for node in site.cluster.controllers},
                   why="the schema must match the installed version before the service starts",
                   unless=current, until=Gate(current, _SEEN_S), needs=_migration_names(service)[:number])


def _load_metadefs(site: Site) -> Iterator[Step]:
    """Only into an empty catalog, so that the administrator's changes stay."""
    for service in (each for each in chosen(site.cluster) if each.name == "glance"):
        loaded = OnAny(site.controllers, Fact(records.FACTS, "metadefs"))
        command = site.release.command("glance-manage", "db", "load_metadefs",
                                       site.release.paths["glance.metadefs"])
        yield Step("api: load Glance's metadata definitions", On.FIRST,
                   {node.name: (RunInUnit("fournines-glance-metadefs.service", command,
                                          settings.own_database(site, service.sql_account, node), "glance",
                                          600.0),) for node in site.cluster.controllers},
                   why="clients and the dashboard offer them as properties of images and flavors",
                   unless=loaded, until=Gate(loaded, _SEEN_S), needs=_migration_names(service))


def before_start(cluster: Cluster) -> tuple[str, ...]:
    """The steps that must finish before any service starts for the first time."""
    return (*(name for service in chosen(cluster) for name in _migration_names(service)), BOOTSTRAP)


def _files_of(site: Site, service: ApiService, unit: str) -> tuple[str, ...]:
    """The service's files, without those that only its other units read: their unit files, and the
    launchers and uWSGI settings that those name."""
    files = {item.path: item.content for item in service.running_files(site, site.cluster.controllers[0])}
    texts = {each: files.get(units.path(each), b"").decode() for each in service.units}
    others = {units.path(each) for each in service.units if each != unit}
    for path in files:
        if path.startswith(LAUNCHERS) or (path.endswith(".ini") and "uwsgi" in path):
            readers = [each for each, text in texts.items() if path in text]
            if readers and unit not in readers:
                others.add(path)
    return tuple(path for path in files if path not in others)


def _started(site: Site, names: tuple[str, ...]) -> tuple[str, ...]:
    """The steps that start the APIs of these services. Nova's daemons exit if Placement does not answer."""
    return tuple(start_of("api", service.unit) for service in chosen(site.cluster) if service.name in names)


def services(site: Site) -> tuple[Service, ...]:
    """The units, unless Pacemaker runs them. One is restarted only while it is ready on all other nodes, so a
    node can restart all its units together. One that is known not to serve may always be."""
    if settings.is_active_passive(site.cluster):
        return ()
    found = [_service(site, service, unit) for service in chosen(site.cluster) for unit in service.units]
    return (*found, agent_check.service(site, RECORD))


def _service(site: Site, service: ApiService, unit: str) -> Service:
    ready = health.ready(service, unit)
    own_records = tuple(service.records(site))
    return Service(
        unit, site.controllers, _files_of(site, service, unit), ready=Gate(ready, _READY_S),
        others_ok=Either((Not(ready), OnOthers(site.controllers, ready))),
        needs=(*_migration_names(service), BOOTSTRAP if service.name == KEYSTONE.name else RECORD,
               *_started(site, service.needs_services),
               *(each.step for each in own_records if unit in each.before_start)),
        before_change=tuple(each.step for each in own_records if unit in each.before_restart),
        group="OpenStack")


def steps(site: Site) -> tuple[Step, ...]:
    """Each step runs once per cluster, on the first available controller."""
    migrations = (step for service in chosen(site.cluster) for step in _migrations(site, service))
    is_active_passive = settings.is_active_passive(site.cluster)
    keystone_runs = (restart_of("api", active_passive.resource(KEYSTONE)) if is_active_passive else
                     start_of("api", KEYSTONE.unit))
    bootstrapped = All((OnAny(site.controllers, records.bootstrapped(site)), account.usable(site)))
    complete = OnAny(site.controllers, records.complete(site))
    applying: dict[str, tuple[Request, ...]] = {
        node.name: (records.apply_request(site, node),) for node in site.cluster.controllers}
    return (
        *migrations,
        *_load_metadefs(site),
        Step(BOOTSTRAP, On.FIRST,
             {node.name: (records.bootstrap_request(site, node),) for node in site.cluster.controllers},
             why="Fournines logs in with its own account, and clients need Keystone's endpoints",
             unless=bootstrapped, until=Gate(bootstrapped, _SEEN_S), needs=_migration_names(KEYSTONE)),
        account.create_administrator(site, BOOTSTRAP),
        Step(RECORD, On.FIRST, applying,
             why="each service logs in with its own account, and clients find it in the catalog",
             unless=complete, only_if=health.healthy(KEYSTONE),
             refusal="Keystone must respond on the node that creates the records",
             until=Gate(complete, _SEEN_S), needs=(keystone_runs, account.CREATE_ADMINISTRATOR)),
        *(active_passive.steps(site, RECORD) if is_active_passive else ()),
    )
