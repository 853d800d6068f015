"""Probes and invariants of the computes. The api layer's probes say what Nova and Neutron know of them."""

from __future__ import annotations

from fournines.blueprint.contribution import Invariant, Members
from fournines.blueprint.predicate import All, Answers, Fact, OnEvery, Predicate
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.unit_active import active
from fournines.layers import service_registry
from fournines.layers.compute import migration
from fournines.layers.layer import Site

KVM, LIBVIRT, NOVA = "compute.kvm", "compute.libvirt", "compute.nova"
METADATA, SSH = "compute.metadata", "compute.ssh"
LIBVIRT_UNIT, NOVA_UNIT = "libvirtd.service", "nova-compute.service"
METADATA_UNIT = "neutron-ovn-metadata-agent.service"
LIBVIRT_ANSWERS = Answers(LIBVIRT)


def succeeded(reply: JsonValue) -> bool:
    """Whether a command exited with 0."""
    return isinstance(reply, dict) and reply.get("rc") == 0


def probes(nodes: tuple[str, ...]) -> tuple[Probe, ...]:
    """What each compute is asked."""
    return (
        Probe(KVM, dict.fromkeys(nodes, Run(("test", "-c", "/dev/kvm"), check=False)), succeeded),
        Probe(LIBVIRT, dict.fromkeys(nodes, Run(("virsh", "--connect=qemu:///system", "hostname"))),
              succeeded),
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


def members(site: Site, nodes: tuple[str, ...]) -> Members:
    """One compute is enough to start new instances. Nova schedules only to those whose heartbeats arrive."""
    return Members("computes", All((LIBVIRT_ANSWERS, Fact(NOVA))), nodes, needs=1, works=hypervisor_up(site))


def invariants(site: Site, nodes: tuple[str, ...]) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    def on_computes(name: str, unit: str, *holds: Predicate) -> Invariant:
        return Invariant(name, OnEvery(nodes, All(holds)),
                         f"read journalctl -u {unit} on that node, then run fournines apply")

    return (
        on_computes("libvirt answers on every compute", LIBVIRT_UNIT, LIBVIRT_ANSWERS),
        on_computes("every compute is up in Nova", NOVA_UNIT, Fact(NOVA), hypervisor_up(site)),
        on_computes("every compute serves metadata", METADATA_UNIT, Fact(METADATA),
                    metadata_agent_alive(site)),
        on_computes("every compute accepts migrations", migration.UNIT, Fact(SSH)),
    )
