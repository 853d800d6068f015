"""Cinder with volumes in Ceph, for clusters with the ceph layer.

cinder-volume runs active/active: the members form one Cinder cluster and take their locks in etcd.
"""

from __future__ import annotations

from dataclasses import replace

from fournines.artifacts import ini
from fournines.blueprint.contribution import RbdClient
from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Node
from fournines.layers import backends, oslo
from fournines.layers.api import settings, units, uwsgi
from fournines.layers.api.services import cinder
from fournines.layers.api.services.service import Registry
from fournines.layers.layer import Site

SCHEDULER_UNIT, VOLUME_UNIT = "cinder-scheduler.service", "cinder-volume.service"


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration, uWSGI settings and units."""
    config = f"--config-file={cinder.CONFIG}"
    return (
        NodeFile(cinder.CONFIG, ini.emit(_config(site, node)).encode(), 0o640, "root", "cinder", secret=True),
        NodeFile(cinder.UWSGI, uwsgi.emit(site, node, cinder.CINDER_WSGI)),
        units.unit_file(site, cinder.UNIT, "cinder", "OpenStack Block Storage API",
                        uwsgi.command(cinder.UWSGI, site.distribution.layout), port=cinder.PORT),
        units.companion_file(site, SCHEDULER_UNIT, "cinder", "OpenStack Block Storage scheduler",
                             (site.release.program("cinder-scheduler"), config)),
        units.companion_file(site, VOLUME_UNIT, "cinder", "OpenStack Block Storage volume service",
                             (site.release.program("cinder-volume"), config)),
    )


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
            "enabled_backends": "ceph",
            "glance_catalog_info": "image:glance:internalURL",
        },
        "ceph": {
            "volume_driver": "cinder.volume.drivers.rbd.RBDDriver",
            "volume_backend_name": "ceph",
            "rbd_pool": backends.ceph_pool(cluster, backends.VOLUMES_POOL),
            "rbd_ceph_conf": backends.CEPH_CONFIG,
            "rbd_user": backends.ceph_user(cluster, "cinder"),
            "rbd_secret_uuid": backends.libvirt_secret(cluster, backends.ceph_user(cluster, "cinder")),
            "report_discard_supported": True,
        },
        "coordination": {"backend_url": settings.coordination_url(site, "cinder")},
        "nova": {**login, "region_name": oslo.region(cluster), "interface": "internal"},
        "oslo_concurrency": {"lock_path": "/var/lib/cinder/lock"},
        "service_user": {**login, "send_service_user_token": True},
    })


SERVICE = replace(
    cinder.SERVICE.on_layer("ceph"), needs_layers=("ceph", "etcd", "messaging"), agent="", files=files,
    administrator=True, companions=(SCHEDULER_UNIT, VOLUME_UNIT), client_certificate=True,
    pins_rpc=(cinder.UNIT, SCHEDULER_UNIT, VOLUME_UNIT),
    rbd=RbdClient("cinder", (backends.VOLUMES_POOL,), (), "cinder", (backends.IMAGES_POOL,)),
    registries=(Registry("api.cinder_services", "/v3/{project}/os-services", "services",
                         ("binary", "host", "state"), programs=("cinder-scheduler", "cinder-volume")),))
