"""Glance with images in Ceph, for clusters with the ceph layer."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.contribution import RbdClient
from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Cluster, Node
from fournines.formats import ini
from fournines.layers.common import backends
from fournines.layers.common.layer import Site
from fournines.layers.openstack.service import ApiService
from fournines.layers.openstack.services import glance
from fournines.layers.openstack.services.cinder import volume_backends

PASTE, FILTERS = "/etc/glance/fournines-paste.ini", "/usr/lib/fournines/glance"


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration, pipeline and unit."""
    variables = f"PYTHONPATH={FILTERS} OS_PASTE_DEPLOY__CONFIG_FILE={PASTE}"
    return (
        NodeFile(glance.CONFIG, ini.emit(_config(site, node)).encode(), 0o640, "root", "glance", secret=True),
        NodeFile(PASTE, ini.emit(_pipeline(site, node)).encode()),
        script("openstack", f"{FILTERS}/glance_locations.py", 0o644),
        *glance.server_files(site, node, further={"Environment": variables}),
    )


def _pipeline(site: Site, node: Node) -> ini.Document:
    """Our filter around the pipeline that Glance would load, which ``config`` may choose."""
    chosen = {each.name: each.value.items[0] for each in (*site.cluster.config, *node.config)
              if (each.service, each.section) == ("glance", "paste_deploy") and each.value.items}
    packaged = site.release.settings.get(glance.CONFIG, {}).get(("paste_deploy", "config_file"),
                                                                "/etc/glance/glance-api-paste.ini")
    name = f"glance-api-{chosen.get('flavor', 'keystone')}"
    return ini.paste({f"filter-app:{name}": {
        "paste.filter_factory": "glance_locations:filter_factory",
        "next": f"config:{chosen.get('config_file', packaged)}#{name}"}})


def _config(site: Site, node: Node) -> ini.Document:
    sections = {name: section for name, section in glance.sections(site, node).items() if name != "local"}
    return ini.oslo({
        **sections,
        "DEFAULT": {
            **sections["DEFAULT"], "enabled_backends": "ceph:rbd",
            # With the URL, Nova and Cinder clone a raw image inside Ceph and do not download it. Our
            # filter hides it from tenants.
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
    volumes = (each.pool for each in volume_backends.of_cluster(cluster).values() if each.pool)
    disks = () if backends.has_local_disks(cluster) else (backends.DISKS_POOL,)
    service = glance.with_server(service, cluster)
    return replace(service, rbd=service.rbd and replace(service.rbd, read_only_pools=(*volumes, *disks)))


SERVICE = replace(
    glance.SERVICE.on_layer("ceph"), needs_layers=("ceph",), agent="", files=files, adapt=_with_pools,
    rbd=RbdClient("glance", (backends.IMAGES_POOL,), (), "glance",
                  (backends.VOLUMES_POOL, backends.DISKS_POOL)))
