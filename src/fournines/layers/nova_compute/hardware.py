"""Nova's options for a compute's hardware, and what those settings require of the cluster file."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from fournines.cluster.config.values import section_of
from fournines.cluster.specs.compute_hardware import ComputeHardware, by_compute, cpus_in, pci_aliases
from fournines.cluster.topology import Cluster
from fournines.cluster.wording import proposal
from fournines.findings import Finding, Severity
from fournines.formats import ini
from fournines.layers.nova_compute.spec import ComputeSpec

# Nova refuses the first two beside a CPU set, and CPU sets that overlap.
_CPU_OPTIONS = ("vcpu_pin_set", "reserved_host_cpus", "cpu_dedicated_set", "cpu_shared_set")


def _options(hardware: ComputeHardware, aliases: tuple[str, ...]) -> dict[str, dict[str, ini.Value]]:
    """By section. ``aliases`` are those of the whole cloud."""
    devices = tuple(dict.fromkeys(device.for_nova() for device in hardware.pci_devices.values()))
    sections: dict[str, dict[str, ini.Value]] = {}
    for section, name, value in (
            ("libvirt", "cpu_mode", "custom" if hardware.cpu_model else ""),
            ("libvirt", "cpu_models", hardware.cpu_model),
            ("compute", "cpu_dedicated_set", hardware.dedicated_cpus),
            ("compute", "cpu_shared_set", hardware.shared_cpus),
            ("pci", "device_spec", devices), ("pci", "alias", aliases)):
        if value:
            sections.setdefault(section, {})[name] = value
    return sections


def with_options(hardware: ComputeHardware, aliases: tuple[str, ...],
                 sections: dict[str, Mapping[str, ini.Value]]) -> dict[str, Mapping[str, ini.Value]]:
    """The sections of nova-compute.conf with the options for this hardware."""
    return sections | {name: {**sections.get(name, {}), **options}
                       for name, options in _options(hardware, aliases).items()}


def problems(cluster: Cluster, spec: ComputeSpec) -> Iterator[Finding]:
    """The errors. Computes with the same settings repeat them."""
    def error(summary: str, remedy: str, where: str = "layers.compute") -> Finding:
        return Finding(Severity.ERROR, summary, remedy, where=where)

    computes, aliases = by_compute(cluster), pci_aliases(cluster)
    for name in spec.node_hardware:
        if name not in computes:
            yield error(f"node_hardware or a group gives hardware to {name}, which is no compute",
                        proposal(name, list(computes)))
    for group in cluster.aggregates:
        if not cluster.computes_in(group):
            yield error(f"group {group} is an aggregate, and has no compute", "remove aggregate",
                        f"groups.{group}")
    types: dict[str, str] = {}
    for name, hardware in computes.items():
        if both := cpus_in(hardware.dedicated_cpus) & cpus_in(hardware.shared_cpus):
            yield error(f"CPU {min(both)} is in both dedicated_cpus {hardware.dedicated_cpus} and "
                        f"shared_cpus {hardware.shared_cpus}", "put each CPU in only one of them")
        for alias, device in hardware.pci_devices.items():
            if types.setdefault(alias, device.type) != device.type:
                yield error(f"the alias {alias} has two types in pci_devices", "give each its own alias")
        sections = _options(hardware, aliases)
        for option in (*cluster.config, *cluster.node(name).config):
            if option.service == "nova" and (option.name in sections.get(section_of(option.section), ())
                                             or (option.name in _CPU_OPTIONS and "compute" in sections)):
                yield error(f"{option} conflicts with the computes' hardware",
                            "remove it from config, and use only hardware for this")
