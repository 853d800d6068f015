"""Ceph RBD for images, volumes and instance disks: a built-in cluster, or clients of an external one."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from fournines.blueprint.contribution import Contribution, Exchange, RbdClient, SecretKind, SecretNeed
from fournines.blueprint.files import NodeFile
from fournines.blueprint.hardware import Disk, Hardware
from fournines.blueprint.operation import Work
from fournines.blueprint.preconditions import precondition
from fournines.blueprint.predicate import Either, Predicate
from fournines.cluster.changes.keys import racks_of
from fournines.cluster.timers import Timers
from fournines.cluster.topology import STORAGE, Cluster
from fournines.errors import ClusterFileError
from fournines.layers.ceph import (
    artifacts,
    backup,
    checks,
    device_classes,
    existing_data,
    external,
    health,
    lost_osds,
    metrics,
    ports,
    procedures,
    standby,
    topology,
    trees,
    users,
)
from fournines.layers.ceph.spec import CephSpec
from fournines.layers.common.availability import ModelService, Way, replication
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import (
    Below,
    Drain,
    Forget,
    Lifecycle,
    Prepare,
    Restore,
    Resume,
    Stop,
    Upgrade,
)

_LAB_DISK_MIB = 10 << 10


def _spec(cluster: Cluster) -> CephSpec:
    return cluster.spec(CephSpec) or CephSpec()


def exchange(cluster: Cluster, timers: Timers) -> Exchange:
    """The users that the cluster file names. Raises ClusterFileError if the nodes do not suit the layer."""
    spec = _spec(cluster)
    if problems := list(topology.problems(cluster, spec)):
        raise ClusterFileError(problems)
    disks = {node.name: tuple(Disk(path, _LAB_DISK_MIB)
                              for path in (*spec.devices_of(node.name), *spec.db_devices_of(node.name)))
             for node in cluster.with_role(STORAGE)}
    return Exchange(rbd_clients=(*spec.clients, *standby.clients(cluster)),
                    metrics_endpoints=metrics.endpoints(cluster),
                    hardware=tuple(Hardware(node, ("sd_mod",), own) for node, own in disks.items() if own))


def secrets(cluster: Cluster, requests: Exchange) -> tuple[SecretNeed, ...]:
    """A key for every daemon and for every user that a layer requested."""
    clients = requests.rbd_clients
    if given := _spec(cluster).external:
        clients = external.named(_spec(cluster), clients)
        external.readers(clients)
        return (users.external_config(given), *(users.external_keyring(given, each) for each in clients))
    every = (users.ADMIN, *users.imported(clients))
    return (SecretNeed(topology.FSID_SECRET, SecretKind.PASSWORD), *(user.secret for user in every))


def contribute(site: Site) -> Contribution:
    """Monitors and managers on controllers, OSDs on storage nodes, client files where layers need them."""
    spec, clients = _spec(site.cluster), site.exchange.rbd_clients
    if spec.external:
        return external.contribute(site, spec.external)
    ceph = topology.topology(site.cluster, spec, site.secret(topology.FSID_SECRET))
    keyrings = _client_keyrings(site)
    nodes = [node for node in site.cluster.nodes if node.name in keyrings or node.name in ceph.servers]
    names = [node.name for node in nodes]
    pools = users.pools(clients)
    device_classes.check(spec, pools)
    earlier = () if site.cluster.is_standby else users.without_backup_user(clients, spec.clients)
    meanwhile = (*clients, *earlier)   # both users may write backups until cinder-backup has restarted
    usable = _usable(site, clients, meanwhile, earlier or clients)
    keyring, has_users = _users(site, meanwhile)
    final_keyring, has_final_users = _users(site, clients)
    revoke = []
    if keyring != final_keyring:
        has_users = Either((has_final_users, has_users))
        revoke.append(procedures.revoke_step(ceph, final_keyring, has_final_users))
    joining = tuple(name for name in ceph.storage if name in site.joining)
    return Contribution(
        packages={name: _packages(site, ceph, name) for name in names},
        directories={name: artifacts.directories(ceph, name) for name in names},
        files={node.name: (*artifacts.files(site, ceph, node), *dict.fromkeys(keyrings.get(node.name, ())))
               for node in nodes},
        checks=(precondition(existing_data.CHECK, names, existing_data.no_other_cluster(ceph.fsid),
                             why="its ceph.conf and keyrings would be replaced",
                             refusal="to use that cluster, write external: under ceph. Otherwise remove the "
                                     "node from that cluster and move those paths away"),
                *trees.steps(ceph, site.cluster.specs.host.mirror, existing_data.CHECK)),
        services=procedures.services(ceph, (lost_osds.RECOVERED,) if joining else ()),
        steps=(*procedures.monitor_steps(site.cluster, ceph),
               *procedures.daemon_steps(ceph, keyring, has_users), *procedures.pool_steps(ceph, pools),
               *lost_osds.steps(ceph, joining), *revoke),
        probes=(existing_data.probe(names), trees.probe(ceph.servers), *health.probes(ceph),
                *checks.probes(ceph), *lost_osds.probes(ceph, joining)),
        invariants=(*health.invariants(ceph, pools, usable), *checks.invariants(ceph),
                    *device_classes.invariants(ceph), trees.invariant(ceph)),
        members=health.members(ceph), storage=(partial(checks.report, ceph),)
    ).plus(metrics.contribution(site.cluster, ceph), standby.contribution(site, ceph))


def _users(site: Site, clients: Sequence[RbdClient]) -> tuple[str, Predicate]:
    """The keyring to import, and the condition that Ceph has it."""
    imported = users.imported(clients)
    return ("".join(user.keyring(site.secrets, with_caps=True) for user in imported),
            health.has_users(tuple(user.digest(site.secrets) for user in imported)))


def _usable(site: Site, *choices: Sequence[RbdClient]) -> Predicate:
    """Ceph has the users of one of these lists of clients."""
    by_digests = {}
    for clients in choices:
        current = tuple(user.digest(site.secrets) for user in users.imported(clients))
        former = tuple(user.digest(site.secrets) for user in users.former(clients))
        by_digests[current, former] = health.has_users(current, former)
    return Either(tuple(by_digests.values()))


def _after_change(site: Site, former: Sequence[Cluster]) -> Work:
    spec = _spec(site.cluster)
    if spec.external or all(bool(racks_of(each)) == bool(racks_of(site.cluster)) for each in former):
        return Work()
    return Work(procedures.rule_steps(topology.topology(site.cluster, spec, ""),
                                      users.pools(site.exchange.rbd_clients)))


def _packages(site: Site, ceph: topology.Topology, node: str) -> tuple[str, ...]:
    packages = site.distribution.packages
    return (*packages.ceph_client, *(packages.ceph_monitor if node in ceph.monitors else ()),
            *(packages.ceph_osd if node in ceph.osds else ()))


def _client_keyrings(site: Site) -> dict[str, list[NodeFile]]:
    by_name = users.rbd_users(site.exchange.rbd_clients)
    by_node: dict[str, list[NodeFile]] = {}
    for client in site.exchange.rbd_clients:
        content = by_name[client.user].keyring(site.secrets).encode()
        for node in client.nodes:
            by_node.setdefault(node, []).append(
                NodeFile(client.keyring, content, 0o640, group=client.group, secret=True))
    return by_node


def _availability(cluster: Cluster, below: Below) -> list[ModelService]:
    """An external Ceph is assumed not to fail."""
    if _spec(cluster).external:
        return []
    ceph = topology.topology(cluster, _spec(cluster), "")
    public = (ceph.spec.public_network,)
    monitors = ModelService("the Ceph monitors", Way.MAJORITY, ceph.monitors, ceph.monitors, public,
                            copies=ceph.monitors)
    return [monitors, ModelService("ceph", Way.REPLICAS, ceph.storage, (), public, (monitors.name,),
                                   access=(*public, *replication(cluster)),
                                   domains={name: ceph.racks.get(name, name) for name in ceph.storage})]


def _lifecycle() -> Lifecycle:
    from fournines.layers.ceph import departure, maintenance

    return Lifecycle(
        drain={Drain.DATA: maintenance.drain},
        resume={Resume.DISKS: maintenance.resume},
        depart={Prepare.DATA: departure.prepare, Forget.DISKS: departure.forget},
        stop=Stop(hold=maintenance.hold, release=maintenance.release),
        restore=Restore(after=backup.after_restore),
        upgrade=Upgrade(),
        availability=_availability)


LAYER = Layer("ceph", CephSpec, after=("host",), exchange=exchange, contribute=contribute, secrets=secrets,
              ports=ports.ports, datasets=backup.datasets, lifecycle=_lifecycle, after_change=_after_change,
              leftovers=standby.leftovers)
