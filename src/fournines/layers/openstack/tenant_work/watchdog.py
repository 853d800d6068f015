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
from fournines.layers.openstack.settings import SQL_PORT
from fournines.layers.openstack.tenant_work.description import CUT_OFF_S, DEAD_S

UNIT, SCRIPT = "fournines-work-watchdog.service", "/usr/lib/fournines/work_watchdog.py"
SETTINGS = "/etc/fournines/work-watchdog.json"
DIVERT_UNIT, CINDER_SCRIPT = "fournines-divert-backups@{}.service", "/usr/lib/fournines/cinder_work.py"
RUNS = "api.work_watchdog"
_FORMER_UNIT = "fournines-stack-guard.service"
_AS_CINDER = ("setpriv", "--reuid=cinder", "--regid=cinder", "--init-groups", "--reset-env")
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


def _cinder_command(site: Site, *arguments: str) -> tuple[str, ...]:
    environment = site.release.environment
    python = f"{environment.root_of('cinder')}/bin/python" if environment else "/usr/bin/python3"
    return (python, "-I", CINDER_SCRIPT, *arguments)


def _settings(site: Site, node: Node) -> dict[str, object]:
    """The fields of the script's ``Settings``."""
    cluster, services = site.cluster, chosen(site.cluster)
    has_cinder, has_backups = _has_cinder_work(cluster), runs_unit(cluster, cinder.BACKUP_UNIT)
    is_active_passive = oslo.one_address(cluster, "database") is not None
    claiming = [unit for unit in (cinder.SCHEDULER_UNIT, cinder.VOLUME_UNIT, cinder.BACKUP_UNIT)
                if runs_unit(cluster, unit)]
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
        "cinder_work": (*_AS_CINDER, *_cinder_command(site)) if has_cinder else (),
        "divert_unit": DIVERT_UNIT if has_backups else "",
        # Only the node that has an active-passive database can read it.
        "diverters": (node.name,) if is_active_passive else site.controllers,
        "has_heat": any(service.name == "heat" for service in services),
    }


def _divert_unit(site: Site) -> NodeFile:
    """It ends after an hour, and the watchdog starts it again with the passwords and code of that time."""
    document = systemd.document({
        "Unit": {"Description": "Keeps Cinder's backups away from %i (written by Fournines)"},
        "Service": {"Type": "notify", "User": "cinder", "Group": "cinder", "WorkingDirectory": "~",
                    "ExecStart": f"{systemd.command(_cinder_command(site, 'divert'))} %i",
                    "RuntimeMaxSec": 3600}})
    return NodeFile(units.path(DIVERT_UNIT.format("")), systemd.emit(document).encode())


def _own_files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Those whose change restarts the watchdog."""
    return (script("openstack", SCRIPT),
            NodeFile(SETTINGS, (json.dumps(_settings(site, node), indent=1) + "\n").encode(), 0o600),
            _unit(site))


def _unit(site: Site) -> NodeFile:
    """It runs the tools of Cinder and Heat as their users, who write below /var. rbd reads Cinder's key."""
    return daemon_unit(site, UNIT, "Settles the work of dead controllers", (SCRIPT, SETTINGS), after=NETWORK,
                       capabilities=(*AS_OTHER_USERS, "CAP_DAC_READ_SEARCH"),
                       further={"ProtectSystem": "full", **site.release.unit_settings_of("root")})


def contribute(site: Site) -> Contribution:
    """The watchdog starts once the services' tables exist."""
    cluster, nodes = site.cluster, site.controllers
    if not is_installed(cluster):
        return Contribution()
    shared = (*((script("openstack", CINDER_SCRIPT, 0o644),) if _has_cinder_work(cluster) else ()),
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


def settle_request(host: str) -> Run:
    """Settle a departed controller's work. A cluster that an earlier version applied has no watchdog."""
    return Run(("sh", "-c", 'test ! -e "$0" || exec "$0" "$@"', SCRIPT, SETTINGS, host), timeout_s=_SETTLE_S)
