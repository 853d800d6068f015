"""OVN: clustered northbound and southbound databases on the controllers, a chassis on computes and gateways.

Neutron, in the api layer, writes the logical network. OVN itself fails routers over between gateways.
"""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Exchange
from fournines.blueprint.files import NodeFile
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers import backends
from fournines.layers.layer import Layer, Site
from fournines.layers.ovn import backup, central, chassis, health, ports, procedures, rules
from fournines.layers.ovn.spec import OvnSpec


def _spec(cluster: Cluster) -> OvnSpec:
    spec = cluster.spec(OvnSpec)
    assert spec is not None
    return spec


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    rules.check(cluster, _spec(cluster))
    return Exchange()


def _contribute(site: Site) -> Contribution:
    files: dict[str, tuple[NodeFile, ...]] = {
        node.name: central.files(site, node) for node in backends.raft_members(site.cluster)}
    packages = dict.fromkeys(files, site.distro.cloud_layers["ovn"])
    for node in chassis.nodes(site.cluster):
        files[node.name] = tuple(dict.fromkeys((*files.get(node.name, ()),
                                                *chassis.files(site, _spec(site.cluster), node))))
        packages[node.name] = (*packages.get(node.name, ()), *site.distro.cloud_layers["ovn.chassis"])
    return Contribution(
        packages=packages, files=files,
        services=procedures.services(site),
        steps=procedures.steps(site),
        probes=health.probes(site),
        invariants=health.invariants(site),
        seats=health.seats(site),
        members=health.members(site))


LAYER = Layer("ovn", OvnSpec, after=("host",), exchange=_exchange, contribute=_contribute,
              ports=ports.ports, datasets=backup.datasets)
