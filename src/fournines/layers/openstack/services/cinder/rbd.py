"""Cinder with its scheduler and volume service, for clusters with the ceph layer or other back ends.

cinder-volume runs active/active: the members form one Cinder cluster and take their locks in etcd. Drivers
that do not support that get a second unit, in which only the controller that holds a lock runs it.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from fournines.blueprint.contribution import Invariant, RbdClient
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import Fact, OnAny, Test
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Cluster, Node
from fournines.formats import ini, systemd
from fournines.layers.common import backends, oslo
from fournines.layers.common.layer import Site
from fournines.layers.openstack import scratch, settings, units, uwsgi
from fournines.layers.openstack.service import ApiService, Registry
from fournines.layers.openstack.services import cinder
from fournines.layers.openstack.services.cinder import user_id, volume_backends
from fournines.layers.openstack.services.cinder import work as cinder_work
from fournines.layers.openstack.services.cinder.work import (
    BACKUP_UNIT,
    SCHEDULER_UNIT,
    SINGLE_UNIT,
    VOLUME_UNIT,
)
from fournines.layers.openstack.tenant_work import resources
from fournines.layers.openstack.units import WHILE_LOCKED

_MANAGER_FOLDER = "/usr/lib/fournines/cinder"
# A stopping daemon takes no new request, and has this long for those that it has.
_GRACE_S = 300
# glibc otherwise keeps freed buffers in up to eight arenas for each core, which add up to gigabytes.
_FEW_ARENAS = "MALLOC_ARENA_MAX=2"
_REGISTRY = Registry("api.cinder_services", "/v3/{project}/os-services", "services",
                     ("binary", "host", "state", "status"), programs=("cinder-scheduler", "cinder-volume"),
                     can_be_disabled=("cinder-volume", "cinder-backup"))


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration, uWSGI settings and units."""
    config, companions = f"--config-file={cinder.CONFIG}", _companions(site.cluster)
    titles = {SCHEDULER_UNIT: "scheduler", VOLUME_UNIT: "volume service", BACKUP_UNIT: "backup service"}
    return (
        NodeFile(cinder.CONFIG, ini.emit(_config(site, node)).encode(), 0o640, "root", "cinder", secret=True),
        script("openstack", f"{_MANAGER_FOLDER}/cinder_manager.py", 0o644),
        NodeFile(cinder.UWSGI, uwsgi.emit(site, node, cinder.CINDER_WSGI)),
        units.unit_file(site, cinder.UNIT, "cinder", "OpenStack Block Storage API",
                        uwsgi.command(cinder.UWSGI, site.distribution.layout), port=cinder.PORT),
        *(units.companion_file(site, unit, "cinder", f"OpenStack Block Storage {title}",
                               (site.release.program(unit.removesuffix(".service")), config),
                               _unit_settings(site, node, unit))
          for unit, title in titles.items() if unit in companions),
        *(_single_unit(site, node, config) if SINGLE_UNIT in companions else ()),
    )


def _single_unit(site: Site, node: Node, config: str) -> tuple[NodeFile, ...]:
    """Only the script gets SIGTERM, so that it keeps the lock until cinder-volume has finished."""
    command = (*units.while_locked(site, "cinder", "cinder-volume"), site.release.program("cinder-volume"),
               config)
    return (script("openstack", WHILE_LOCKED),
            units.companion_file(site, SINGLE_UNIT, "cinder", "OpenStack Block Storage, on one controller",
                                 command, _unit_settings(site, node, SINGLE_UNIT)))


def _unit_settings(site: Site, node: Node, unit: str) -> dict[str, systemd.Value]:
    cluster, variables = site.cluster, []
    if unit != SCHEDULER_UNIT:
        variables.append(_FEW_ARENAS)
    if unit == SINGLE_UNIT:   # the environment overrides cinder.conf
        names = ",".join(_not_clustered(cluster))
        variables.append(f"OS_DEFAULT__ENABLED_BACKENDS={names} OS_DEFAULT__CLUSTER=")
    converts = unit in (VOLUME_UNIT, SINGLE_UNIT)
    if converts:
        variables.append(f"PYTHONPATH={_MANAGER_FOLDER}")
    return {"TimeoutStopSec": _GRACE_S + 30, **oslo.rpc_server(site, node, "cinder", variables),
            "ExecStartPre": scratch.before_start(cluster, "cinder") if converts else ()}


def _config(site: Site, node: Node) -> ini.Document:
    cluster, login = site.cluster, oslo.login(site, "cinder")
    sections = cinder.sections(site, node)
    return ini.oslo({
        **sections,
        "DEFAULT": {
            **sections["DEFAULT"],
            "host": node.name,
            "my_ip": node.management,
            "cluster": cluster.name,
            "volume_manager": "cinder_manager.VolumeManager",
            "graceful_shutdown_timeout": _GRACE_S,
            **volume_backends.defaults(cluster),
            **({"image_conversion_dir": f"{scratch.directory(cluster, 'cinder')}/conversion"}
               if settings.spec_of(cluster).scratch else {}),
            "glance_catalog_info": "image:glance:internalURL",
        },
        **volume_backends.sections(cluster),
        "coordination": {"backend_url": settings.coordination_url(site, "cinder")},
        "nova": {**login, "region_name": oslo.region(cluster), "interface": "internal"},
        "oslo_concurrency": {"lock_path": "/var/lib/cinder/lock"},
        "service_user": {**login, "send_service_user_token": True},
        **oslo.key_manager(site),
    })


def _not_clustered(cluster: Cluster) -> list[str]:
    return [name for name, each in volume_backends.of_cluster(cluster).items() if not each.is_clustered]


def _companions(cluster: Cluster) -> tuple[str, ...]:
    every, single = volume_backends.of_cluster(cluster), _not_clustered(cluster)
    used = {SCHEDULER_UNIT: True, VOLUME_UNIT: len(single) < len(every) or not every, SINGLE_UNIT: single,
            BACKUP_UNIT: settings.spec_of(cluster).volume_backups}
    return tuple(unit for unit, is_used in used.items() if is_used)


def _with_backends(service: ApiService, cluster: Cluster) -> ApiService:
    spec, companions = settings.spec_of(cluster), _companions(cluster)
    if not spec.volume_backups:
        service = replace(service, resources=(resources.VOLUME, resources.SNAPSHOT), jobs=("volume",))
    if not (spec.volume_backends or spec.volume_backups):
        return service
    clustered = [name for name, each in volume_backends.of_cluster(cluster).items() if each.is_clustered]
    programs = ("cinder-scheduler", *(f"cinder-volume@{name}" for name in clustered),
                *(("cinder-backup",) if spec.volume_backups else ()))
    has_ceph = "ceph" in cluster.layers
    return replace(
        service, companions=companions, pins_rpc=(service.unit, *companions),
        needs_layers=tuple(name for name in service.needs_layers if has_ceph or name != "ceph"),
        rbd=replace(service.rbd, pools=volume_backends.pools(cluster)) if has_ceph and service.rbd else None,
        further_rbd=volume_backends.backup_users(cluster),
        registries=(replace(_REGISTRY, programs=programs),),
        packages=(*service.packages, *extra_packages(cluster)))


def extra_packages(cluster: Cluster) -> tuple[str, ...]:
    """What the further back ends and the backups need on a controller."""
    platform, backups = cluster.platform, settings.spec_of(cluster).volume_backups
    return (*backends.volume_packages(cluster),
            *(platform.distribution.packages.etcd_client if _not_clustered(cluster) else ()),
            *(platform.release.packages.get("cinder.backup", ()) if backups else ()),
            *(platform.distribution.packages.nfs_client if backups and backups.nfs else ()))


def _invariants(site: Site) -> Iterator[Invariant]:
    yield from user_id.invariants(site)
    for name in _not_clustered(site.cluster):
        listed = f"cinder-volume {volume_backends.shared_host(site.cluster, name)}"
        yield Invariant(f"Cinder lists the back end {name} as up",
                        OnAny(site.controllers, Fact(_REGISTRY.probe, test=Test.HAS, desired=listed)),
                        f"read journalctl -u {SINGLE_UNIT} on the controllers", service="cinder")


SERVICE = replace(
    cinder.SERVICE.on_layer("ceph"), needs_layers=("ceph", "etcd", "messaging"), agent="", files=files,
    administrator=True, companions=(SCHEDULER_UNIT, VOLUME_UNIT), client_certificate=True,
    pins_rpc=(cinder.UNIT, SCHEDULER_UNIT, VOLUME_UNIT),
    rbd=RbdClient("cinder", (backends.VOLUMES_POOL,), (), "cinder", (backends.IMAGES_POOL,)),
    registries=(_REGISTRY,), adapt=_with_backends, invariants=lambda site: tuple(_invariants(site)),
    is_selected=lambda cluster: bool(settings.spec_of(cluster).volume_backends),
    records=lambda site: volume_backends.volume_types(site, cinder.UNIT), probes=user_id.probes,
    resources=(resources.VOLUME, resources.SNAPSHOT, resources.BACKUP), jobs=("volume", "backup"),
    work=cinder_work.WORK)
