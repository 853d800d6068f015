"""Compute: libvirt, nova-compute and OVN's metadata agent on every node with the role compute."""

from __future__ import annotations

from fournines.blueprint import out_for_repair
from fournines.blueprint.contribution import Contribution, Exchange, RbdClient, SecretKind, SecretNeed
from fournines.blueprint.hardware import Hardware
from fournines.blueprint.preconditions import precondition
from fournines.blueprint.predicate import All, Fact
from fournines.blueprint.steps import Gate, Service, Step, start_of
from fournines.cluster.timers import Timers
from fournines.cluster.topology import COMPUTE, CONTROLLER, Cluster
from fournines.cluster.wording import proposal
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.layers.common import backends, remote_nodes, service_logs
from fournines.layers.common.availability import HYPERVISORS, ModelService, Tier, Way
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import (
    Below,
    Daemon,
    Lifecycle,
    Reset,
    Restore,
    Shutdown,
    Skip,
    Start,
    Stop,
    Upgrade,
    emptying,
)
from fournines.layers.nova_compute import (
    artifacts,
    broker,
    ceph_keys,
    encryption,
    guests,
    hardware,
    health,
    host_preparation,
    identity,
    migration,
    plain_consoles,
    ports,
    simulated,
    spare_capacity,
    telemetry,
)
from fournines.layers.nova_compute.spec import ComputeSpec

_READY_S, _REGISTERED_S = 120.0, 1200.0   # under emulation, the agents start for almost ten minutes
_CHECK_KVM = "compute: check that KVM is available"


def _nodes(cluster: Cluster) -> tuple[str, ...]:
    return tuple(node.name for node in cluster.with_role(COMPUTE))


def _spec(cluster: Cluster) -> ComputeSpec:
    return cluster.spec(ComputeSpec) or ComputeSpec()


def _with_kvm(cluster: Cluster) -> tuple[str, ...]:
    return tuple(name for name in _nodes(cluster) if _spec(cluster).hypervisor_of(name) == "kvm")


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    if _spec(cluster).disks == "ceph" and "ceph" not in cluster.layers:
        raise ClusterFileError([Finding(Severity.ERROR, "the layer compute needs the layer ceph",
                                        "add ceph: under layers, or write disks: local",
                                        where="layers.compute")])
    backends.require_layers(cluster, "the layer compute", "layers.compute", ("ovn",))
    backends.require_nodes(cluster, "compute", COMPUTE, 1)
    services = cluster.specs.api.services
    if "nova" not in services:
        raise ClusterFileError([Finding(Severity.ERROR, "the layer compute needs the service nova",
                                        "add nova to services of the layer api", where="layers.compute")])
    nodes = _nodes(cluster)
    if unknown := [name for name in _spec(cluster).node_hypervisors if name not in nodes]:
        raise ClusterFileError([Finding(Severity.ERROR, f"node_hypervisors names {name}, which is no compute",
                                        proposal(name, list(nodes)), where="layers.compute")
                                for name in unknown])
    if problems := [*dict.fromkeys(hardware.problems(cluster, _spec(cluster))), *simulated.problems(cluster)]:
        raise ClusterFileError(problems)
    # A compute that also runs Cinder has its key already. libvirt_secret reads it as root.
    others = tuple(node.name for node in cluster.with_role(COMPUTE)
                   if not (node.has(CONTROLLER) and "cinder" in services))
    # Nova writes snapshots of instances straight into the pool of images.
    clients = (RbdClient("nova", (backends.DISKS_POOL, backends.IMAGES_POOL), nodes, "nova"),
               RbdClient("cinder", (backends.VOLUMES_POOL,), others, "root", (backends.IMAGES_POOL,)))
    accounts = broker.accounts(cluster)
    return Exchange(
        broker_accounts=accounts,
        secrets=tuple(SecretNeed(name, SecretKind.PASSWORD)
                      for name in (migration.SECRET, *(each.secret for each in accounts))),
        hardware=tuple(Hardware(name, ("kvm",)) for name in _with_kvm(cluster)),
        rbd_clients=tuple(each for each in clients if each.user in ceph_keys.usual_users(cluster)))


def _services(site: Site, steps: tuple[Step, ...]) -> tuple[Service, ...]:
    """Restarting any of these leaves running instances alone."""
    nodes = _nodes(site.cluster)
    before_nova = (start_of("compute", artifacts.LIBVIRT_UNIT), start_of("compute", migration.UNIT),
                   *(step.name for step in steps))
    up = remote_nodes.or_held_down(site.cluster, health.hypervisor_up(site))
    return (
        Service(artifacts.LIBVIRT_UNIT, nodes, artifacts.libvirt_files(site),
                Gate(health.LIBVIRT_ANSWERS, _READY_S)),
        Service(migration.UNIT, nodes, migration.SERVER_FILES, Gate(Fact(health.SSH), _READY_S)),
        Service(artifacts.METADATA_UNIT, nodes,
                (*artifacts.METADATA_FILES, *service_logs.paths(site.cluster, "neutron")),
                Gate(All((Fact(health.METADATA), health.metadata_agent_alive(site))), _REGISTERED_S),
                notice="instances get no metadata while their compute's agent restarts"),
        Service(artifacts.NOVA_UNIT, nodes,
                (*artifacts.NOVA_FILES, *(file.path for file in artifacts.nova_patches(site)),
                 *service_logs.paths(site.cluster, "nova")),
                Gate(All((Fact(health.NOVA), up)), _REGISTERED_S), needs=before_nova,
                notice="instances keep running, but actions on them wait while their nova-compute restarts"),
        *telemetry.services(site.cluster, nodes),
    )


def _contribute(site: Site) -> Contribution:
    spec, nodes, with_kvm = _spec(site.cluster), _nodes(site.cluster), _with_kvm(site.cluster)
    checks = (precondition(_CHECK_KVM, with_kvm, Fact(health.KVM),
                           why="Nova would schedule instances to a host that cannot start them",
                           refusal="enable virtualization in the node's firmware, or write hypervisor: qemu"),
              ) if with_kvm else ()
    joining = tuple(name for name in nodes if name in site.joining)
    steps = (*checks, *encryption.steps(site, nodes, artifacts.LIBVIRT_UNIT),
             *identity.steps(joining, site.release.command(*identity.PYTHON)),
             *remote_nodes.before_nova(site.cluster, joining))
    packages = sorted((*site.distribution.packages.hypervisor, *site.release.packages["compute"]))
    consoles, keys = plain_consoles.contribution(site, nodes), ceph_keys.contribution(site, nodes)
    own = Contribution(
        packages=dict.fromkeys(nodes, (*packages, *spec.console_packages(site.distro),
                                       *telemetry.packages(site.cluster),
                                       *backends.volume_packages(site.cluster))),
        files={node.name: (*artifacts.files(site, spec, node), *telemetry.files(site, node))
               for node in site.cluster.with_role(COMPUTE)},
        services=_services(site, steps),
        checks=(*host_preparation.steps(site.cluster), *consoles.checks),
        steps=(*steps, *consoles.steps, *keys.steps),
        probes=(*health.probes(nodes), *encryption.probes(site, nodes), *identity.probes(joining),
                *telemetry.probes(site.cluster, nodes), *host_preparation.probes(site.cluster),
                *consoles.probes, *keys.probes),
        invariants=(*health.invariants(site, nodes), *telemetry.invariants(site.cluster, nodes),
                    *host_preparation.invariants(site.cluster), spare_capacity.invariant(site.cluster),
                    *consoles.invariants),
        members=(health.members(site, nodes),))
    return own.plus(guests.contribution(site, nodes), simulated.contribution(site),
                    out_for_repair.contribution(site.controllers))


def _availability(cluster: Cluster, below: Below) -> list[ModelService]:
    """Running instances need their disks, but no API and no OVN database."""
    disks = tuple(each.name for each in below.get("ceph", ())[-1:])
    tunnel = cluster.specs.ovn.tunnel_network
    return [ModelService(HYPERVISORS, Way.ANY, _nodes(cluster), (), (), disks, access=("management", tunnel),
                         tier=Tier.TENANT)]


def _daemons(cluster: Cluster) -> list[Daemon]:
    nodes = _nodes(cluster)
    units = (artifacts.METADATA_UNIT, artifacts.NOVA_UNIT,
             *(each.unit for each in telemetry.services(cluster, nodes)))
    daemons = [Daemon(unit, nodes, "compute", pins_rpc=unit == artifacts.NOVA_UNIT) for unit in units]
    if hosts := tuple(simulated.by_node(cluster)):
        daemons.append(Daemon(simulated.UNIT, hosts, "compute", pins_rpc=True))
    return daemons


def _lifecycle() -> Lifecycle:
    from fournines.layers.nova_compute import restore

    return Lifecycle(
        drain=Skip("the layer api migrates the instances"),
        resume=Skip("the layer api enables the compute service"),
        depart=Skip("the layer api checks for instances, and deletes the records"),
        stop=Stop(shutdown={Shutdown.GUESTS: guests.shut_down}, start={Start.GUESTS: guests.start},
                  erase=f"rm -f /etc/libvirt/qemu/instance-*.xml {guests.RECORD} && "
                        + emptying("/var/lib/nova/instances", "/var/lib/libvirt/qemu/save")),
        restore=Restore(before={Reset.AGENTS: restore.before_restore}),
        upgrade=Upgrade(uses_schemas=True, daemons=_daemons),
        availability=_availability)


LAYER = Layer("compute", ComputeSpec, after=("membership", "ceph", "ovn", "api"), exchange=_exchange,
              contribute=_contribute, ports=ports.ports, lifecycle=_lifecycle,
              after_change=telemetry.after_change)
