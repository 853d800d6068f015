"""The settings of the compute layer in the cluster file."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal


@dataclass(frozen=True, slots=True)
class ComputeSpec:
    """nova-compute with libvirt, on every node with the role compute.

    hypervisor: kvm, or qemu to emulate the CPU on nodes without /dev/kvm, such as a lab's containers.
    Emulation is many times slower.
    """

    hypervisor: Literal["kvm", "qemu"] = "kvm"
