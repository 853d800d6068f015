"""Install ``node/work_watchdog.py`` on every controller of a cloud whose daemons record heartbeats."""

from __future__ import annotations

import json

from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import Fact, OnEvery
from fournines.blueprint.requests import Run
from fournines.blueprint.scripts import script
from fournines.blueprint.steps import Gate, Service
from fournines.blueprint.unit_active import active
from fournines.cluster.topology import Cluster, Node
from fournines.distros import Patch
from fournines.findings import Severity
from fournines.formats import systemd
from fournines.layers.common import backends, oslo
from fournines.layers.common.daemon_unit import AS_OTHER_USERS, NETWORK, daemon_unit
from fournines.layers.common.layer import Site
from fournines.layers.common.retired_units import retire
from fournines.layers.openstack import agent_check, procedures, units
from fournines.layers.openstack.services import chosen
from fournines.layers.openstack.services.cinder import volume_backends
from fournines.layers.openstack.services.cinder import work as cinder
from fournines.layers.openstack.services.nova import work as nova
from fournines.layers.openstack.settings import SQL_PORT
from fournines.layers.openstack.tenant_work.description import CUT_OFF_S, DEAD_S

UNIT, SCRIPT = "fournines-work-watchdog.service", "/usr/lib/fournines/work_watchdog.py"
SETTINGS = "/etc/fournines/work-watchdog.json"
DIVERT_UNIT, CINDER_SCRIPT = "fournines-divert-backups@{}.service", "/usr/lib/fournines/cinder_work.py"
NOVA_SCRIPT = "/usr/lib/fournines/nova_work.py"
RUNS = "api.work_watchdog"
_FORMER_UNIT = "fournines-stack-guard.service"
_SOCKET = "/run/mysqld/mysqld.sock"
_READY_S, _SETTLE_S = 20.0, 600.0


def is_installed(cluster: Cluster) -> bool:
    """Whether the cluster's controllers run the watchdog."""
    return any(service.work.heartbeats for service in chosen(cluster))


def runs_unit(cluster: Cluster, unit: str) -> bool:
    """Whether one of the cluster's services has that unit."""
    return any(unit in service.units for service in chosen(cluster))


def _has_cinder_work(cluster: Cluster) -> bool:
    return any(service.work is cinder.WORK for service in chosen(cluster))


def rbd_commands(cluster: Cluster) -> dict[str, tuple[str, ...]]:
    """For each of Cinder's back ends in Ceph, the start of an rbd command for its pool."""
    return {name: ("rbd", f"--conf={backends.CEPH_CONFIG}", f"--id={backends.ceph_user(cluster, 'cinder')}",
                   f"--pool={backends.ceph_pool(cluster, backend.pool)}")
            for name, backend in volume_backends.of_cluster(cluster).items() if backend.pool}


def _has_build_claims(site: Site) -> bool:
    return Patch.NOVA_CONDUCTOR in site.release.patches and runs_unit(site.cluster, nova.CONDUCTOR_UNIT)


def _python_of(site: Site, service: str) -> tuple[str, ...]:
    environment = site.release.environment
    return (f"{environment.root_of(service)}/bin/python" if environment else "/usr/bin/python3", "-I")


def _as_service(site: Site, service: str, path: str) -> tuple[str, ...]:
    """The command that runs a script as the service's user, with its Python."""
    return ("setpriv", f"--reuid={service}", f"--regid={service}", "--init-groups", "--reset-env",
            *_python_of(site, service), path)


def _abandoned(cluster: Cluster) -> list[dict[str, object]]:
    entries: list[dict[str, object]] = []
    for service in chosen(cluster):
        for listing in service.work.abandoned:
            (repair,) = listing.repairs
            entries.append({"kind": listing.kind, "outcome": repair.outcome,
                            "query": f"SELECT t.{listing.key} FROM {listing.table} t"
                                     f" WHERE {listing.condition} LIMIT 100",
                            "transaction": listing.transaction(repair, "%(id)s", "TRUE")})
    return entries


def _settings(site: Site, node: Node) -> dict[str, object]:
    """The fields of the script's ``Settings``."""
    cluster, services = site.cluster, chosen(site.cluster)
    has_cinder, has_backups = _has_cinder_work(cluster), runs_unit(cluster, cinder.BACKUP_UNIT)
    is_active_passive = oslo.one_address(cluster, "database") is not None
    claiming = [unit for unit in (cinder.SCHEDULER_UNIT, cinder.VOLUME_UNIT, cinder.BACKUP_UNIT)
                if runs_unit(cluster, unit)]
    if _has_build_claims(site):
        claiming.append(nova.CONDUCTOR_UNIT)
    return {
        "node": node.name,
        "controllers": {controller.name: str(controller.management) for controller in cluster.controllers},
        "port": agent_check.PORT,
        "database": {"unix_socket": _SOCKET, "user": "root"},
        "database_vip": "" if is_active_passive else str(cluster.service_vip.address),
        "database_port": SQL_PORT,
        "dead_s": DEAD_S,
        "cut_off_s": CUT_OFF_S,
        "cut_off_units": [] if is_active_passive else claiming,
        "heartbeats": [service.work.heartbeats for service in services if service.work.heartbeats],
        "when_silent": [service.work.when_silent for service in services if service.work.when_silent],
        "claims": cinder.CLAIMS_OF_HOST if has_cinder else "",
        "backups": cinder.BACKUPS_OF_HOST if has_backups else "",
        "backup_repairs": {repair.outcome: cinder.BACKUPS.transaction(repair, "%(id)s", cinder.ON_HOST)
                           for repair in cinder.BACKUPS.repairs},
        "rbd": rbd_commands(cluster) if has_cinder else {},
        "cinder_work": _as_service(site, "cinder", CINDER_SCRIPT) if has_cinder else (),
        "nova_work": _as_service(site, "nova", NOVA_SCRIPT) if _has_build_claims(site) else (),
        "abandoned": _abandoned(cluster),
        "divert_unit": DIVERT_UNIT if has_backups else "",
        # Only the node that has an active-passive database can read it.
        "diverters": (node.name,) if is_active_passive else site.controllers,
        "has_heat": any(service.name == "heat" for service in services),
    }


def _divert_unit(site: Site) -> NodeFile:
    """It ends after an hour, and the watchdog starts it again with the passwords and code of that time."""
    command = systemd.command((*_python_of(site, "cinder"), CINDER_SCRIPT, "divert"))
    document = systemd.document({
        "Unit": {"Description": "Keeps Cinder's backups away from %i (written by Fournines)"},
        "Service": {"Type": "notify", "User": "cinder", "Group": "cinder", "WorkingDirectory": "~",
                    "ExecStart": f"{command} %i", "TimeoutStartSec": 600, "RuntimeMaxSec": 3600}})
    return NodeFile(units.path(DIVERT_UNIT.format("")), systemd.emit(document).encode())


def _own_files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Those whose change restarts the watchdog."""
    return (script("openstack", SCRIPT),
            NodeFile(SETTINGS, (json.dumps(_settings(site, node), indent=1) + "\n").encode(), 0o600),
            _unit(site))


def _unit(site: Site) -> NodeFile:
    """It runs the services' tools as their users, who write below /var. rbd reads Cinder's key."""
    return daemon_unit(site, UNIT, "Settles the work of dead controllers", (SCRIPT, SETTINGS), after=NETWORK,
                       capabilities=(*AS_OTHER_USERS, "CAP_DAC_READ_SEARCH"),
                       further={"ProtectSystem": "full", **site.release.unit_settings_of("root")})


def contribute(site: Site) -> Contribution:
    """The watchdog starts once the services' tables exist."""
    cluster, nodes = site.cluster, site.controllers
    if not is_installed(cluster):
        return Contribution()
    shared = (*((script("openstack", CINDER_SCRIPT, 0o644),) if _has_cinder_work(cluster) else ()),
              *((script("openstack", NOVA_SCRIPT, 0o644),) if _has_build_claims(site) else ()),
              *((_divert_unit(site),) if runs_unit(cluster, cinder.BACKUP_UNIT) else ()))
    paths = tuple(file.path for file in _own_files(site, cluster.controllers[0]))
    former = retire("api", [_FORMER_UNIT for service in chosen(cluster) if service.name == "heat"], nodes)
    return Contribution(
        files={node.name: (*_own_files(site, node), *shared) for node in cluster.controllers},
        services=(Service(UNIT, nodes, paths, Gate(Fact(RUNS), _READY_S),
                          needs=procedures.before_start(cluster)),),
        steps=former.steps, probes=(active(RUNS, UNIT, nodes), *former.probes),
        invariants=(Invariant("the work watchdog runs on every controller", OnEvery(nodes, Fact(RUNS)),
                              f"see journalctl -u {UNIT} on that node; then: fournines apply",
                              Severity.WARNING),))


def settle_request(hosts: tuple[str, ...]) -> Run:
    """Settle the work of departed controllers, side by side, because each takes 90 s. A cluster that an
    earlier version applied has no watchdog."""
    return Run(("sh", "-c", 'test ! -e "$0" || exec xargs -n 1 -P 0 "$0" "$1"', SCRIPT, SETTINGS),
               stdin=" ".join(hosts), timeout_s=_SETTLE_S)
