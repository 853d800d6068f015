"""The flavors that apply creates: the cluster file's own, and those of the standard scs-0103-v1."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.specs.compute_hardware import by_compute
from fournines.cluster.topology import Cluster
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.layers.common import backends
from fournines.layers.openstack import settings
from fournines.layers.openstack.service import ApiRecords
from fournines.layers.openstack.specs.offerings import Flavor, property_text

# CPUs, GiB of memory, and the disk of the recommended variant. The standard's two flavors with an SSD require
# a latency that the cluster file says nothing about, so they are left out.
_STANDARD = (("1L", 1, 5), ("1V", 2, 5), ("1V", 4, 10), ("1V", 8, 20), ("2V", 4, 10), ("2V", 8, 20),
             ("2V", 16, 50), ("4V", 8, 20), ("4V", 16, 50), ("4V", 32, 100), ("8V", 16, 50), ("8V", 32, 100),
             ("16V", 32, 100))
_CPU_TYPES = {"L": "crowded-core", "V": "shared-core"}


def _standard(cluster: Cluster) -> Iterator[tuple[str, Flavor]]:
    for cpus, ram_gib, recommended_gib in _STANDARD:
        for disk_gib in (0, recommended_gib):
            sizes = [str(size) for size in (cpus, ram_gib, disk_gib) if size]
            name = f"SCS-{'-'.join(sizes)}"
            properties = {"scs:name-v1": f"SCS-{':'.join(sizes)}", "scs:name-v2": name,
                          "scs:cpu-type": _CPU_TYPES[cpus[-1]]}
            if disk_gib:
                properties["scs:disk0-type"] = "hdd" if backends.has_local_disks(cluster) else "network"
            yield name, Flavor(int(cpus[:-1]), ram_gib << 10, disk_gib, properties)


def _problems(cluster: Cluster, name: str, flavor: Flavor) -> Iterator[tuple[str, str]]:
    if flavor.group and flavor.group not in cluster.aggregates:
        yield (f"flavor {name} has group {flavor.group}, which is no aggregate",
               "name a group that has aggregate: true")
    aliases = {alias for hardware in by_compute(cluster).values() for alias in hardware.pci_devices}
    for request in str(flavor.properties.get("pci_passthrough:alias", "")).split(","):
        alias = request.partition(":")[0].strip()
        if alias and aliases and alias not in aliases:   # without any, they are in config
            yield (f"flavor {name} asks for the PCI alias {alias}, which no compute has",
                   f"write one of {', '.join(sorted(aliases))}")


def records(cluster: Cluster) -> tuple[ApiRecords, ...]:
    """Raises ClusterFileError for a flavor that names what the cloud does not have."""
    spec = settings.spec_of(cluster)
    if errors := [Finding(Severity.ERROR, *problem, where=f"layers.api.flavors.{name}")
                  for name, flavor in spec.flavors.items() for problem in _problems(cluster, name, flavor)]:
        raise ClusterFileError(errors)
    desired = {}
    for name, flavor in (*(_standard(cluster) if spec.standard_flavors else ()), *spec.flavors.items()):
        properties = {key: property_text(value) for key, value in flavor.properties.items()}
        if flavor.group:
            properties[f"aggregate_instance_extra_specs:{flavor.group}"] = "true"
        desired[name.lower()] = {
            "flavor": {"name": name, "vcpus": flavor.vcpus, "ram": flavor.ram_mib, "disk": flavor.disk_gib},
            "extra_specs": properties}
    return (ApiRecords("flavors", list(desired.values()), "an instance needs one"),) if desired else ()
