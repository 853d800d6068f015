"""Probes and invariants of the computes. The api layer's probes say what Nova and Neutron know of them."""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant, Members
from fournines.blueprint.drained import UnlessDrained
from fournines.blueprint.predicate import All, Answers, Fact, OnAnyIncluded, OnEvery, Predicate
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.unit_active import active
from fournines.findings import Severity
from fournines.layers.common import service_registry
from fournines.layers.common.layer import Site
from fournines.layers.nova_compute import migration

KVM, LIBVIRT, NOVA = "compute.kvm", "compute.libvirt", "compute.nova"
METADATA, SSH = "compute.metadata", "compute.ssh"
LIBVIRT_UNIT, NOVA_UNIT = "libvirtd.service", "nova-compute.service"
METADATA_UNIT = "neutron-ovn-metadata-agent.service"
LIBVIRT_ANSWERS = Answers(LIBVIRT)


def probes(nodes: tuple[str, ...]) -> tuple[Probe, ...]:
    """What each compute is asked."""
    return (
        Probe(KVM, dict.fromkeys(nodes, Run(("test", "-c", "/dev/kvm"), check=False)), replies.succeeded),
        Probe(LIBVIRT, dict.fromkeys(nodes, Run(("virsh", "--connect=qemu:///system", "hostname"))),
              replies.succeeded),
        active(NOVA, NOVA_UNIT, nodes),
        active(METADATA, METADATA_UNIT, nodes),
        active(SSH, migration.UNIT, nodes),
    )


def hypervisor_up(site: Site) -> Predicate:
    """Nova has mapped this node to a cell and receives its heartbeats."""
    return service_registry.Registered(site.controllers, service_registry.HYPERVISORS, "hypervisor")


def metadata_agent_alive(site: Site) -> Predicate:
    """Neutron sees this node's metadata agent."""
    return service_registry.Registered(site.controllers, service_registry.NETWORK_AGENTS,
                                       "neutron-ovn-metadata-agent")


def _enabled(site: Site) -> Predicate:
    return service_registry.Enabled(site.controllers, service_registry.HYPERVISORS, "hypervisor")


def members(site: Site, nodes: tuple[str, ...]) -> Members:
    """One compute is enough to start new instances. Nova schedules only to those that are enabled and whose
    heartbeats arrive."""
    return Members("computes", All((LIBVIRT_ANSWERS, Fact(NOVA))), nodes, needs=1,
                   works=All((hypervisor_up(site), _enabled(site))))


def invariants(site: Site, nodes: tuple[str, ...]) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    def on_computes(name: str, unit: str, *holds: Predicate) -> Invariant:
        return Invariant(name, OnEvery(nodes, All(holds)),
                         f"read journalctl -u {unit} on that node, then run fournines apply")

    serves_metadata = (Fact(METADATA), metadata_agent_alive(site))
    takes_instances = All((LIBVIRT_ANSWERS, Fact(NOVA), hypervisor_up(site), _enabled(site)))
    enable = "run openstack compute service set --enable NODE nova-compute"
    return (
        on_computes("libvirt answers on every compute", LIBVIRT_UNIT, LIBVIRT_ANSWERS),
        on_computes("every compute is up in Nova", NOVA_UNIT, Fact(NOVA), hypervisor_up(site)),
        on_computes("every compute serves metadata", METADATA_UNIT, *serves_metadata),
        on_computes("every compute accepts migrations", migration.UNIT, Fact(SSH)),
        Invariant("every compute is enabled in Nova", OnEvery(nodes, UnlessDrained(_enabled(site))),
                  f"openstack compute service list --long has the reason. To end it, {enable}",
                  Severity.WARNING),
        Invariant("at least one compute takes new instances", OnAnyIncluded(nodes, takes_instances),
                  f"read journalctl -u {NOVA_UNIT} on the computes. For a disabled one, {enable}",
                  needs_all=True, service="nova"),
        Invariant("at least one compute serves metadata", OnAnyIncluded(nodes, All(serves_metadata)),
                  f"read journalctl -u {METADATA_UNIT} on the computes, then run fournines apply",
                  service="nova-metadata"),
    )
