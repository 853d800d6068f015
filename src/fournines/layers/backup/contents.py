"""What a cluster's backups hold, and what they leave out."""

from __future__ import annotations

from collections.abc import Iterator

from fournines import __version__
from fournines.blueprint.datasets import Dataset
from fournines.cluster.topology import Cluster
from fournines.layers.common import backends
from fournines.layers.common.layer import Site

OPERATOR_FILES = "backup.operator-files"
"""An entry of ``Site.secrets`` that is not in the secret store, because it holds that store: the operator's
files, the public key and the signing key, as JSON."""


def chosen(site: Site, *, images: bool) -> tuple[Dataset, ...]:
    """The datasets, in the order of the layers. The databases come before what their rows refer to."""
    return tuple(each for each in site.exchange.datasets if images or not each.bulk)


def services(cluster: Cluster) -> tuple[str, ...]:
    """The OpenStack services in the cluster file."""
    return cluster.specs.api.services


def description(site: Site, *, images: bool) -> dict[str, object]:
    """The part of backup.json that is the same for every backup of this cluster."""
    cluster = site.cluster
    return {"fournines": __version__, "cluster": cluster.name, "release": site.release.name,
            "services": services(cluster),
            "datasets": {each.name: each.title for each in chosen(site, images=images)},
            "left_out": list(left_out(cluster, images=images))}


def left_out(cluster: Cluster, *, images: bool) -> Iterator[str]:
    """The users' data that a restore does not bring back."""
    layers = cluster.layers
    if "ceph" in layers:
        yield "the data in Ceph: images, volumes and the disks of instances"
    elif "glance" in services(cluster) and "images" not in layers:
        yield "the image files, which are on each controller's own disk without the layer images"
    if "images" in layers and not images:
        yield "the image files"
    further = cluster.specs.api.volume_backends.values()
    if "cinder" in services(cluster) and ("ceph" not in layers or not all(each.pool for each in further)):
        yield "the contents of Cinder's volumes"
    if backends.has_local_disks(cluster):
        yield "the disks of instances on the computes"
    if "swift" in layers or "swift" in services(cluster):
        yield "Swift's accounts, containers and objects"
    if "messaging" in layers:
        yield "queued messages"
