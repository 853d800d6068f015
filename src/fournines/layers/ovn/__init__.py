"""OVN: clustered northbound and southbound databases on the controllers, a chassis on computes and gateways.

Neutron, in the api layer, writes the logical network. OVN itself fails routers over between gateways.
"""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Exchange
from fournines.blueprint.files import NodeFile
from fournines.blueprint.hardware import Hardware
from fournines.cluster.timers import Timers
from fournines.cluster.topology import GATEWAY, Cluster
from fournines.distros import PLATFORMS
from fournines.layers.common import backends
from fournines.layers.common.availability import ModelService, Tier, Way, replication
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import (
    Below,
    Drain,
    Forget,
    Lifecycle,
    Reset,
    Restore,
    Resume,
    Stop,
    Upgrade,
    emptying,
)
from fournines.layers.ovn import (
    backup,
    central,
    chassis,
    health,
    port_events,
    ports,
    procedures,
    relay,
    rules,
    timers,
    uplinks,
)
from fournines.layers.ovn.spec import OvnSpec


def _spec(cluster: Cluster) -> OvnSpec:
    spec = cluster.spec(OvnSpec)
    assert spec is not None
    return spec


def _exchange(cluster: Cluster, _timers: Timers) -> Exchange:
    rules.check(cluster, _spec(cluster))
    return Exchange(hardware=tuple(Hardware(node.name, ("openvswitch",)) for node in chassis.nodes(cluster)
                                   if _spec(cluster).datapath_of(node.name) == "kernel"))


def _contribute(site: Site) -> Contribution:
    files: dict[str, tuple[NodeFile, ...]] = {
        node.name: (*central.files(site, node), *relay.files(site, node), *port_events.files(site))
        for node in backends.raft_members(site.cluster)}
    packages = dict.fromkeys(files, site.distribution.packages.ovn_central)
    for node in chassis.nodes(site.cluster):
        files[node.name] = tuple(dict.fromkeys((*files.get(node.name, ()),
                                                *chassis.files(site, _spec(site.cluster), node))))
        packages[node.name] = (*packages.get(node.name, ()), *site.distribution.packages.ovn_chassis)
    return Contribution(
        packages=packages, files=files,
        services=(*procedures.services(site), *port_events.services(site)),
        steps=procedures.steps(site),
        checks=uplinks.checks(site.cluster),
        probes=(*health.probes(site), *uplinks.probes(site.cluster), *relay.probes(site),
                *port_events.probes(site)),
        invariants=(*health.invariants(site), *relay.invariants(site), *port_events.invariants(site)),
        singletons=health.singletons(site),
        members=health.members(site)).plus(timers.contribution(site.cluster))


def _availability(cluster: Cluster, below: Below) -> list[ModelService]:
    """Routers that exist need no database."""
    spec, raft = _spec(cluster), tuple(node.name for node in backends.raft_members(cluster))
    gateways = tuple(node.name for node in cluster.with_role(GATEWAY))
    return [ModelService("the OVN databases", Way.MAJORITY, raft, raft, replication(cluster), copies=raft),
            ModelService("floating IPs", Way.ANY, gateways, (), (),
                         access=(spec.tunnel_network, spec.external_network), tier=Tier.TENANT)]


def _lifecycle() -> Lifecycle:
    from fournines.layers.ovn import departure, maintenance

    return Lifecycle(
        drain={Drain.ROUTERS: maintenance.drain},
        resume={Resume.CLIENTS: maintenance.resume},
        depart={Forget.MEMBERS: departure.forget},
        # The node's address may be on one of their bridges, so these do not stop for an upgrade either.
        stop=Stop(keep=(*dict.fromkeys(each.distribution.layout.openvswitch_unit for each in PLATFORMS),
                        chassis.SETUP_UNIT), erase=emptying("/var/lib/ovn")),
        restore=Restore(before={Reset.SWITCHES: backup.before_restore}),
        upgrade=Upgrade(),
        availability=_availability)


LAYER = Layer("ovn", OvnSpec, after=("host",), exchange=_exchange, contribute=_contribute,
              ports=ports.ports, datasets=backup.datasets, lifecycle=_lifecycle)
