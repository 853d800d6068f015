"""The layers of a cloud, one package per subsystem. ``LAYERS`` is the only place that registers them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from fournines.layers import (
    backup,
    ceph,
    drbd,
    etcd,
    glusterfs,
    haproxy,
    host,
    linuxbridge,
    mariadb,
    memcached,
    monitoring,
    nftables,
    nova_compute,
    openstack,
    ovn,
    pacemaker,
    pacemaker_remote,
    rabbitmq,
    san,
    swift,
)
from fournines.layers.common.layer import Layer

# In start order, where `after` leaves a choice.
LAYERS: Final[tuple[Layer, ...]] = (
    nftables.LAYER, host.LAYER, pacemaker.LAYER, drbd.LAYER, san.LAYER, mariadb.LAYER, rabbitmq.LAYER,
    memcached.LAYER, glusterfs.LAYER, ceph.LAYER, swift.LAYER, etcd.LAYER, ovn.LAYER, haproxy.LAYER,
    openstack.LAYER, linuxbridge.LAYER, nova_compute.LAYER, pacemaker_remote.LAYER, backup.LAYER,
    monitoring.LAYER)

# Each layer's settings in the cluster file.
SPECS: Final[Mapping[str, type]] = {layer.name: layer.spec for layer in LAYERS}
