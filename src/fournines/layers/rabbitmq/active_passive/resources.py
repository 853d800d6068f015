"""The broker's Pacemaker group: VIP, file system and RabbitMQ, on a node that can mount the volume."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.resources import Group, Primitive, Resources, address, operations
from fournines.blueprint.volumes import Volume, on_disk
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.rabbitmq.active_passive.artifacts import AGENT, STOP_S, vip_of
from fournines.layers.rabbitmq.artifacts import PORT
from fournines.layers.rabbitmq.spec import MessagingSpec

RABBITMQ, GROUP = "p_rabbitmq", "g_rabbitmq"
START_S = 300.0   # includes recovering stored messages
# Monitor intervals; IPaddr2 starts dozens of processes, and the broker's monitor uses the VIP.
ADDRESS_EVERY = 5


def resources(cluster: Cluster, timers: Timers, spec: MessagingSpec, volume: Volume) -> Resources:
    """The HA Guide's group, in its order. The VIP must be up before the broker can bind to it."""
    held = vip_of(cluster, spec)
    vip = address(cluster, timers, held.name)
    every_s = timers.seconds("pacemaker.monitor_interval")
    vip = replace(vip, operations=operations(timers, monitor_s=ADDRESS_EVERY * every_s))
    broker = Primitive(
        RABBITMQ, f"ocf:openstack:{AGENT}", {"address": str(held.address), "port": str(PORT)},
        on_disk(volume, timers, operations(timers, monitor_s=every_s, start_s=START_S, stop_s=1.5 * STOP_S)))
    group = Group(GROUP, (vip.id, volume.mounted_id, RABBITMQ))
    return Resources(primitives=(vip, broker), groups=(group,)) + volume.carries(GROUP)
