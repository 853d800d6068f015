"""Reserve a compute's huge pages, and check that its kernel has what its ``hardware`` names."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.preconditions import precondition
from fournines.blueprint.predicate import OnEvery, Predicate
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.blueprint.steps import On, Step
from fournines.cluster.specs.compute_hardware import ComputeHardware, HugePages, by_compute, cpus_in
from fournines.cluster.topology import Cluster
from fournines.findings import Severity

PROBE = "compute.kernel"
_READ = ('grep -e ^Huge -e ^Mem /proc/meminfo; echo "CPUs: $(cat /sys/devices/system/cpu/online)"; '
         'echo "IOMMUs: $(ls /sys/class/iommu | wc -l)"; '
         'grep -hs ^PCI_ID= /sys/bus/pci/devices/*/uevent | sort -u')
_REMEDY = ("correct hardware in the cluster file, or add the arguments to GRUB_CMDLINE_LINUX in "
           "/etc/default/grub, run update-grub, and reboot the node")
_MARGIN_PERCENT, _MAX_MARGIN_KIB = 5, 2 << 20   # of the memory, which must stay available


@dataclass(frozen=True, slots=True)
class Kernel:
    """What a compute's kernel reports."""

    online_cpus: str
    page_kib: int
    """The default size of huge pages, which /dev/hugepages has."""
    pages: int
    has_iommu: bool
    pci_ids: tuple[str, ...]
    spare_kib: int = field(repr=False)
    """MemAvailable less a margin."""


@replies.text
def parse_kernel(printed: str) -> Kernel:
    """Parse the output of ``_READ``."""
    values = dict(re.findall(r"(?m)^(\w+): +([0-9,-]+)", printed))
    if "CPUs" not in values:
        raise Unreadable("no list of CPUs")
    margin_kib = min(int(values.get("MemTotal", 0)) * _MARGIN_PERCENT // 100, _MAX_MARGIN_KIB)
    return Kernel(values["CPUs"], int(values.get("Hugepagesize", 0)), int(values.get("HugePages_Total", 0)),
                  values.get("IOMMUs", "0") != "0", tuple(re.findall(r"pci_id=(\S+)", printed.lower())),
                  max(0, int(values.get("MemAvailable", 0)) - margin_kib))


def reserve_command(pages: HugePages) -> tuple[str, ...]:
    """Also nova-compute's unit runs it: after a boot, and so that Nova restarts and sees another number."""
    counter = f"/sys/kernel/mm/hugepages/hugepages-{pages.size_kib}kB/nr_hugepages"
    return ("/bin/sh", "-c", f"echo {pages.count} >{counter}")


def _unreserved(hardware: ComputeHardware, kernel: Kernel) -> Iterator[str]:
    pages = hardware.huge_pages
    if pages and kernel.page_kib == pages.size_kib and kernel.pages < pages.count:
        yield f"it has {kernel.pages} of {pages.count} huge pages"


def _short_of_memory(hardware: ComputeHardware, kernel: Kernel) -> Iterator[str]:
    pages = hardware.huge_pages
    needed_kib = (pages.count - kernel.pages) * pages.size_kib if pages else 0
    if needed_kib > kernel.spare_kib:
        yield f"the new huge pages need {needed_kib >> 10} MiB, and it can spare {kernel.spare_kib >> 10} MiB"


def _unprepared(hardware: ComputeHardware, kernel: Kernel) -> Iterator[str]:
    named = cpus_in(hardware.dedicated_cpus) | cpus_in(hardware.shared_cpus)
    if absent := named - cpus_in(kernel.online_cpus):
        yield f"it has no CPU {min(absent)}, only {kernel.online_cpus}"
    pages = hardware.huge_pages
    if pages and (kernel.page_kib != pages.size_kib or kernel.pages < pages.count):
        size = pages.size.removesuffix("iB")
        yield (f"it has {kernel.pages} huge pages of {kernel.page_kib} KiB, and needs the kernel arguments "
               f"default_hugepagesz={size} hugepagesz={size} hugepages={pages.count}")
    if hardware.pci_devices and not kernel.has_iommu:
        yield ("its IOMMU is off. It needs VT-d or AMD-Vi in the firmware, and on Intel the kernel argument "
               "intel_iommu=on")


def _lacking(hardware: ComputeHardware, kernel: Kernel) -> Iterator[str]:
    """A failed device is no reason to leave its compute out of an apply."""
    yield from _unprepared(hardware, kernel)
    for alias, device in hardware.pci_devices.items():
        if device.id not in kernel.pci_ids:
            yield f"it has no PCI device {device.id} for the alias {alias}"


def _has_hardware(computes: Mapping[str, ComputeHardware],
                  problems: Callable[[ComputeHardware, Kernel], Iterator[str]]) -> Predicate:
    text = "the kernel has the hardware of the cluster file"

    def judge(kernel: Kernel, node: str) -> Judgement:
        found = "; ".join(problems(computes[node], kernel))
        return Judgement(not found, found or text, seen=str(kernel))

    return Check(PROBE, Kernel, text, judge)


def _computes(cluster: Cluster) -> dict[str, ComputeHardware]:
    return {name: hardware for name, hardware in by_compute(cluster).items()
            if hardware.dedicated_cpus or hardware.shared_cpus or hardware.huge_pages or hardware.pci_devices}


def probes(cluster: Cluster) -> Iterator[Probe]:
    """Only on computes with such settings."""
    if computes := _computes(cluster):
        yield Probe(PROBE, dict.fromkeys(computes, Run(("sh", "-c", _READ))), parse_kernel)


def steps(cluster: Cluster) -> Iterator[Step]:
    """They precede the layer's files, because nova-compute's unit reserves the pages without a check."""
    computes = _computes(cluster)
    reserve = Step("compute: reserve huge pages", On.EACH,
                   {name: (Run(reserve_command(hardware.huge_pages), timeout_s=600.0),)
                    for name, hardware in computes.items() if hardware.huge_pages},
                   "Nova counts them when it starts", unless=_has_hardware(computes, _unreserved),
                   only_if=_has_hardware(computes, _short_of_memory),
                   refusal="lower the count of huge_pages, or drain the compute first")
    if reserve.do:
        yield reserve
    if computes:
        yield precondition("compute: check CPUs, huge pages and the IOMMU", computes,
                           _has_hardware(computes, _unprepared), why="instances that ask for them would fail",
                           refusal=_REMEDY, needs=(reserve.name,) if reserve.do else ())


def invariants(cluster: Cluster) -> Iterator[Invariant]:
    """A warning, because other instances still run."""
    if computes := _computes(cluster):
        yield Invariant("every compute has the hardware of the cluster file",
                        OnEvery(tuple(computes), _has_hardware(computes, _lacking)), _REMEDY,
                        Severity.WARNING)
