"""Glance with images in Ceph, for clusters with the ceph layer."""

from __future__ import annotations

from dataclasses import replace

from fournines.artifacts import ini
from fournines.blueprint.contribution import RbdClient
from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Cluster, Node
from fournines.layers import backends
from fournines.layers.api.services import glance
from fournines.layers.api.services.service import ApiService
from fournines.layers.api.services.variants import cinder_backends
from fournines.layers.layer import Site


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration and unit."""
    return (
        NodeFile(glance.CONFIG, ini.emit(_config(site, node)).encode(), 0o640, "root", "glance", secret=True),
        *glance.server_files(site, node),
    )


def _config(site: Site, node: Node) -> ini.Document:
    sections = {name: section for name, section in glance.sections(site, node).items() if name != "local"}
    return ini.oslo({
        **sections,
        "DEFAULT": {
            **sections["DEFAULT"], "enabled_backends": "ceph:rbd",
            # With the URL, Nova and Cinder clone a raw image inside Ceph and do not download it.
            "show_image_direct_url": True,
            # Nova registers a snapshot by its URL. Reading all of it for a hash blocks a worker until it
            # fails its health check, and a deletion of the image meanwhile gets a 500.
            "do_secure_hash": False},
        "glance_store": {"default_backend": "ceph"},
        "ceph": {"rbd_store_pool": backends.ceph_pool(site.cluster, backends.IMAGES_POOL),
                 "rbd_store_user": backends.ceph_user(site.cluster, "glance"),
                 "rbd_store_ceph_conf": backends.CEPH_CONFIG},
    })


def _with_pools(service: ApiService, cluster: Cluster) -> ApiService:
    """Before it deletes an image, Glance looks for its clones in the other pools."""
    volumes = (each.pool for each in cinder_backends.of_cluster(cluster).values() if each.pool)
    disks = () if backends.has_local_disks(cluster) else (backends.DISKS_POOL,)
    service = glance.with_server(service, cluster)
    return replace(service, rbd=service.rbd and replace(service.rbd, read_only_pools=(*volumes, *disks)))


SERVICE = replace(
    glance.SERVICE.on_layer("ceph"), needs_layers=("ceph",), agent="", files=files, adapt=_with_pools,
    rbd=RbdClient("glance", (backends.IMAGES_POOL,), (), "glance",
                  (backends.VOLUMES_POOL, backends.DISKS_POOL)))
