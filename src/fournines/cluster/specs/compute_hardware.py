"""What a compute gives to instances. Groups and the compute layer have these settings, and Nova's API and
scheduler need to know them too."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from fournines.cluster.notation import LABEL_PATTERN, Wrong, shown
from fournines.cluster.topology import COMPUTE, Cluster

NUMA_FILTER, PCI_FILTER = "NUMATopologyFilter", "PciPassthroughFilter"
AGGREGATE_FILTER = "AggregateInstanceExtraSpecsFilter"
_MOST_CPUS = 8192
_CPU_RANGE = r"[0-9]{1,4}(-[0-9]{1,4})?"


def cpus_in(text: str) -> set[int]:
    """The CPUs of a set such as ``4-12,^8,15``. Parts that cannot be read are left out."""
    included: set[int] = set()
    excluded: set[int] = set()
    for part in text.replace(" ", "").split(","):
        first, _, last = part.removeprefix("^").partition("-")
        if all(number.isdecimal() and len(number) < 6 for number in (first, last or first)):
            cpus = range(int(first), min(int(last or first), _MOST_CPUS) + 1)
            (excluded if part.startswith("^") else included).update(cpus)
    return included - excluded


@dataclass(frozen=True, slots=True)
class HugePages:
    """Memory that only instances with the property hw:mem_page_size can use.

    count: the number of pages. size: the size of each. Pages of 1GiB need kernel arguments.
    """

    count: int
    size: Literal["2MiB", "1GiB"] = "2MiB"

    def __post_init__(self) -> None:
        if self.count < 1:
            raise Wrong(f"has count {self.count}", "write 1 or more, or remove huge_pages")

    @property
    def size_kib(self) -> int:
        """As /proc/meminfo shows it."""
        return 2048 if self.size == "2MiB" else 1 << 20


@dataclass(frozen=True, slots=True)
class PciDevice:
    """A model of PCI device. Instances may get every such device of the compute.

    id: the vendor and the product, as lspci -nn shows them, such as 10de:20b5. type: PF if the device is
    capable of SR-IOV, VF if it is a virtual function, and otherwise PCI.
    """

    id: str
    type: Literal["PCI", "PF", "VF"] = "PCI"

    def __post_init__(self) -> None:
        if not re.fullmatch(r"[0-9a-f]{4}:[0-9a-f]{4}", self.id):
            raise Wrong(f"has id {shown(self.id)}", "write it as lspci -nn shows it, such as 10de:20b5")

    def for_nova(self, **further: str) -> str:
        """A value of ``device_spec``, or with further keys of ``alias``."""
        vendor, product = self.id.split(":")
        return json.dumps({"vendor_id": vendor, "product_id": product, **further})


@dataclass(frozen=True, slots=True)
class ComputeHardware:
    """The CPUs, memory and devices that computes give to instances.

    cpu_model: the libvirt CPU model of instances. That of the oldest computes lets them migrate between all.
    dedicated_cpus: the host CPUs for instances with hw:cpu_policy dedicated, such as 4-31,36-63.
    shared_cpus: the host CPUs for other instances. With only dedicated_cpus, a compute takes no others.
    huge_pages: the huge pages to reserve. pci_devices: devices to pass through, by their alias in flavors.
    """

    cpu_model: str = ""
    dedicated_cpus: str = ""
    shared_cpus: str = ""
    huge_pages: HugePages | None = None
    pci_devices: Mapping[str, PciDevice] = field(default_factory=dict)

    def __post_init__(self) -> None:
        if not re.fullmatch(r"[A-Za-z0-9_.-]*", self.cpu_model) or self.cpu_model.startswith("host-"):
            raise Wrong(f"has cpu_model {shown(self.cpu_model)}",
                        "write one name that virsh cpu-models x86_64 lists, such as Skylake-Server-IBRS")
        for key, cpus in (("dedicated_cpus", self.dedicated_cpus), ("shared_cpus", self.shared_cpus)):
            if cpus and not all(re.fullmatch(_CPU_RANGE, part) and cpus_in(part) for part in cpus.split(",")):
                raise Wrong(f"has {key} {shown(cpus)}", 'write ascending ranges, such as "4-31,36-63"')
        for alias in self.pci_devices:
            if not re.fullmatch(LABEL_PATTERN, alias):
                raise Wrong(f"has the alias {shown(alias)} under pci_devices",
                            "write lower-case letters, digits and hyphens, starting with a letter")


def by_compute(cluster: Cluster) -> dict[str, ComputeHardware]:
    """The settings of each compute."""
    spec: Any = cluster.layers.get("compute")   # a layer's spec, which this package cannot import
    if spec is None:
        return {}
    return {node.name: spec.hardware_of(node.name) for node in cluster.with_role(COMPUTE)}


def pci_aliases(cluster: Cluster) -> tuple[str, ...]:
    """The values of ``[pci] alias``, which the APIs and all computes need alike."""
    return tuple(sorted({device.for_nova(name=alias, device_type=f"type-{device.type}")
                         for hardware in by_compute(cluster).values()
                         for alias, device in hardware.pci_devices.items()}))


def scheduler_filters(cluster: Cluster) -> tuple[str, ...]:
    """The filters that the computes and flavors need besides Nova's defaults."""
    computes = by_compute(cluster).values()
    flavors = cluster.specs.api.flavors.values()
    needed = {AGGREGATE_FILTER: any(flavor.group for flavor in flavors),
              PCI_FILTER: any(hardware.pci_devices for hardware in computes),
              NUMA_FILTER: any(hardware.dedicated_cpus or hardware.huge_pages for hardware in computes)}
    return tuple(name for name, is_needed in needed.items() if is_needed)
