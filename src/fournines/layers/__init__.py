"""The layers of a cloud, one package per subsystem. ``LAYERS`` is the only place that registers them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from fournines.layers import (
    api,
    backup,
    cache,
    ceph,
    compute,
    database,
    etcd,
    firewall,
    host,
    images,
    instances,
    loadbalancer,
    membership,
    messaging,
    network,
    ovn,
    san,
    storage,
    swift,
)
from fournines.layers.layer import Layer

# In start order, where `after` leaves a choice.
LAYERS: Final[tuple[Layer, ...]] = (
    firewall.LAYER, host.LAYER, membership.LAYER, storage.LAYER, san.LAYER, database.LAYER, messaging.LAYER,
    cache.LAYER, images.LAYER, ceph.LAYER, swift.LAYER, etcd.LAYER, ovn.LAYER, loadbalancer.LAYER,
    api.LAYER, network.LAYER, compute.LAYER, instances.LAYER, backup.LAYER)

# Each layer's settings in the cluster file.
SPECS: Final[Mapping[str, type]] = {layer.name: layer.spec for layer in LAYERS}
