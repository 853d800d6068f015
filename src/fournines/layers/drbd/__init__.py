"""DRBD volumes on two nodes, each with a file system that Pacemaker mounts on one."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Exchange
from fournines.blueprint.hardware import Disk, Hardware
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Forget, Lifecycle, Skip, Stop, Upgrade
from fournines.layers.drbd import ports
from fournines.layers.drbd.spec import StorageSpec

SIDES = 2
MODULES = ("drbd", "xfs")
LAB_DISK_MIB = 448   # a database, its log and mkfs.xfs's minimum of 300; all is synced once
# Restarting these units moves the volumes away from a node.
RESTARTED = ("corosync.service", "pacemaker.service")


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    """The Pacemaker resources. Raises ClusterFileError if DRBD cannot do what the file requests."""
    wrong = []
    if "membership" not in cluster.layers:
        wrong.append(Finding(
            Severity.ERROR, "the layer storage needs the layer membership",
            "add membership with fencing under layers: only fencing keeps two nodes from writing",
            where="layers.storage"))
    if len(cluster.controllers) != SIDES:
        wrong.append(Finding(
            Severity.ERROR,
            f"the layer storage needs exactly {SIDES} controllers, and there are {len(cluster.controllers)}",
            "use two controllers: DRBD 8.4, which Debian's kernel has, supports no more",
            where="layers.storage"))
    volumes, names = _spec(cluster).resources, [node.name for node in cluster.controllers]
    wrong += [Finding(Severity.ERROR, f"resource {each.name} has existing_data {each.existing_data}, which "
                      "is not a controller", f"write one of: {', '.join(names)}", where="layers.storage")
              for each in volumes if each.existing_data not in ("", *names)]
    if wrong:
        raise ClusterFileError(wrong)
    from fournines.layers.drbd import procedures
    from fournines.layers.drbd.resources import resources

    disks = tuple(Disk(each.disk, LAB_DISK_MIB) for each in volumes)
    # A service's layer binds its group to its volume. Any other volume's mount must follow the promotion too.
    named = {"database": cluster.specs.database.volume, "messaging": cluster.specs.messaging.volume}
    taken = {volume for layer, volume in named.items() if cluster.pattern(layer) == "active-passive"}
    bound = (each.carries(each.mounted_id) for each in volumes if each.name not in taken)
    return Exchange(resources=sum(bound, resources(volumes, timers)),
                    before_resources=procedures.before_resources(volumes),
                    before_pacemaker=procedures.before_pacemaker(volumes),
                    hardware=tuple(Hardware(node.name, MODULES, disks) for node in cluster.controllers))


def _contribute(site: Site) -> Contribution:
    from fournines.layers.drbd import artifacts, departure, health, procedures
    from fournines.layers.drbd.invariants import invariants

    spec, nodes = _spec(site.cluster), site.controllers
    joining = departure.joining_steps(site, spec.resources)
    return Contribution(
        packages=dict.fromkeys(nodes, site.distribution.packages.drbd),
        files=dict.fromkeys(nodes, artifacts.files(site, spec)),
        steps=(*procedures.steps(spec.resources, nodes, artifacts.options(site, spec)), *joining),
        probes=health.probes(nodes),
        invariants=invariants(spec.resources, nodes),
        # A joining replica is filled only after both units have started.
        gates={} if joining else dict.fromkeys(RESTARTED, health.back(spec.resources, nodes)),
        singletons=health.singletons(spec.resources, nodes),
        members=(health.members(spec.resources, nodes),))


def _spec(cluster: Cluster) -> StorageSpec:
    spec = cluster.spec(StorageSpec)
    if spec is None:
        raise ValueError("the cluster file has no layer storage")
    return spec


def _lifecycle() -> Lifecycle:
    from fournines.layers.drbd import departure

    return Lifecycle(
        drain=Skip("Pacemaker's standby moves the volumes"),
        resume=Skip("Pacemaker starts the replicas again"),
        depart={Forget.MEMBERS: departure.forget},
        stop=Stop(),
        restore=Skip("the layers that use the volumes have the datasets"),
        upgrade=Upgrade(),
        availability=Skip("its replicas are part of the services that use them"))


LAYER = Layer("storage", StorageSpec, after=("host",), exchange=_exchange, contribute=_contribute,
              ports=ports.ports, lifecycle=_lifecycle)
