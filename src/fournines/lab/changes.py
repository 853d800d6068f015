"""How the cluster file differs from a lab's machines, and whether the running lab can follow it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from fournines.cluster.topology import Cluster, Node
from fournines.errors import LabError
from fournines.lab.drivers.driver import Machine, Power
from fournines.lab.drivers.qemu_program import program_in
from fournines.lab.image import rootfs
from fournines.lab.layout import Driver, Layout, Made
from fournines.lab.network.bridges import Fabric, segments

_REBUILD = "fournines lab down, then up again"


def added(cluster: Cluster, layout: Layout) -> list[Node]:
    """The nodes that have no machine."""
    return [node for node in cluster.nodes if node.name not in layout.machines]


def readdressed(cluster: Cluster, layout: Layout) -> list[Node]:
    """The nodes whose machine has other addresses."""
    return [node for node in cluster.nodes
            if node.name in layout.machines and layout.machines[node.name].addresses != _addresses(node)]


def with_addresses_of(cluster: Cluster, layout: Layout, node: Node) -> Layout:
    """The layout in which the node's machine has the file's addresses."""
    made = replace(layout.machines[node.name], addresses=_addresses(node),
                   interfaces=rootfs.networks_of(cluster, node))
    return replace(layout, machines={**layout.machines, node.name: made})


def check_followed(cluster: Cluster, layout: Layout) -> None:
    """Raises ``LabError`` unless every node has a machine with its addresses."""
    if new := added(cluster, layout):
        raise LabError(f"lab {cluster.site_name} has no machine for {_names(new)} yet",
                       hint="fournines apply creates it, and so does fournines lab up --machines-only")
    if moved := readdressed(cluster, layout):
        raise LabError(f"the lab machine of {_names(moved)} has other addresses than the file",
                       hint="fournines lab up --machines-only reboots it with the new ones, and "
                            f"fournines lab reinstall {moved[0].name} also wipes it")


def check_followable(cluster: Cluster, layout: Layout, nodes: Sequence[Node],
                     machine: Callable[[str], Machine]) -> None:
    """Raises ``LabError`` if the networks have changed, or if another running machine has an address that one
    of these nodes is to get."""
    if layout.networks != segments(cluster) or Fabric(cluster, layout.cabled).changed_networks():
        raise LabError(f"lab {cluster.site_name} was created for other networks than the file has now, or "
                       "with another highest free address, which its clients use",
                       hint=_REBUILD)
    desired = {address: node.name for node in nodes for address in _addresses(node).values()}
    for name, made in layout.machines.items():
        taken = [address for address in made.addresses.values() if address in desired]
        if taken and name not in desired.values() and machine(name).power is not Power.OFF:
            raise LabError(f"{desired[taken[0]]} cannot get {taken[0]}, because {name} is running with it",
                           hint=f"fournines lab power {name} off")


def check_sufficient(cluster: Cluster, layout: Layout, desired: Mapping[str, Made], *, bare: bool) -> None:
    """An existing lab may have more than is needed, but not less."""
    if bare and not layout.bare:
        raise LabError(f"lab {cluster.site_name} was created without --bare, so its packages are installed",
                       hint=_REBUILD)
    there = layout.machines
    lacking = [name for name, made in desired.items() if name in there
               and ((made.driver is not Driver.NSPAWN and there[name].driver is Driver.NSPAWN)
                    or set(made.disks) - set(there[name].disks))]
    if lacking:
        raise LabError(f"lab {cluster.site_name} lacks the kernels or disks that are now needed on "
                       f"{', '.join(lacking)}", hint=_REBUILD)
    if rewired := [name for name, made in desired.items() if name in there
                   and there[name].driver is Driver.QEMU and there[name].interfaces != made.interfaces]:
        raise LabError(f"the virtual machine of {', '.join(rewired)} has other interfaces than the file",
                       hint=_REBUILD)


def check_bootable(cluster: Cluster, desired: Mapping[str, Made], image: Path) -> None:
    """Only a lab that began with a virtual machine has an image with a kernel."""
    if any(made.driver is Driver.QEMU for made in desired.values()) and not program_in(image).root.exists():
        raise LabError(f"lab {cluster.site_name} was created without virtual machines, and now needs one",
                       hint=_REBUILD)


def _addresses(node: Node) -> dict[str, str]:
    return {name: str(address) for name, address in node.addresses.items()}


def _names(nodes: Sequence[Node]) -> str:
    return ", ".join(node.name for node in nodes)
