"""The settings of the compute layer in the cluster file."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Annotated, Literal

from fournines.cluster.changes.impact import NEEDED, SHRINKS, disruptive, impossible
from fournines.cluster.notation import Wrong
from fournines.distros import Distro

Hypervisor = Literal["kvm", "qemu"]
_HYPERVISOR = disruptive("running instances cannot be live-migrated until their next hard reboot")
_DISKS = impossible("existing instances would lose their disks")
_CONSOLES = disruptive("its proxy stops, and open consoles close", case=SHRINKS)


@dataclass(frozen=True, slots=True)
class ComputeSpec:
    """nova-compute with libvirt, on every node with the role compute.

    hypervisor: kvm, or qemu to emulate the CPU on nodes without /dev/kvm, such as a lab's containers.
    Emulation is many times slower.
    node_hypervisors: the hypervisor of computes that differ, by node name. Instances cannot migrate live
    between kvm and qemu.
    consoles: the graphical consoles of instances: novnc, spice or both. A running instance gets a change at
    its next hard reboot.
    disks: where instances that boot from an image keep their disks: in ceph, or local, as files in
    /var/lib/nova/instances on their compute.
    """

    CHANGES = NEEDED

    hypervisor: Annotated[Hypervisor, _HYPERVISOR] = "kvm"
    consoles: Annotated[tuple[Literal["novnc", "spice"], ...], _CONSOLES] = ("novnc",)
    node_hypervisors: Annotated[Mapping[str, Hypervisor], _HYPERVISOR] = field(default_factory=dict)
    disks: Annotated[Literal["ceph", "local"], _DISKS] = "ceph"

    def __post_init__(self) -> None:
        if not self.consoles or len(set(self.consoles)) != len(self.consoles):
            raise Wrong(f"has consoles [{', '.join(self.consoles)}]",
                        "write [novnc], [spice] or [novnc, spice]")

    def hypervisor_of(self, node: str) -> Hypervisor:
        """The hypervisor of a compute."""
        return self.node_hypervisors.get(node, self.hypervisor)

    def console_packages(self, distro: Distro) -> tuple[str, ...]:
        """What a compute needs for the consoles, beyond the layer's packages."""
        return distro.spice if "spice" in self.consoles else ()
