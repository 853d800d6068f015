"""Installs a lab machine: blank disks, its own files and a new SSH host key."""

from __future__ import annotations

import shutil
from pathlib import Path

from fournines.cluster.topology import Cluster, Node
from fournines.lab import keys
from fournines.lab.drivers import qemu, qemu_disks, shared_disk, uml_disk
from fournines.lab.image import builder, rootfs
from fournines.lab.layout import Driver, Layout
from fournines.lab.paths import LabPaths, NodePaths
from fournines.layers.openstack import scratch


def install(cluster: Cluster, node: Node, layout: Layout, images: Path, lab: LabPaths) -> None:
    """Replace whatever the powered-off machine had. Shared disks keep their data, as a storage array does."""
    paths, made = lab.node(node.name), layout.machines[node.name]
    paths.directory.mkdir(parents=True, exist_ok=True)
    _wipe(paths, [paths.data(number) for number, disk in enumerate(made.disks) if disk.shared])
    private, public = keys.make_pair(f"root@{node.name}")
    image = builder.root_of(images / layout.image)
    files = (*rootfs.trust(image, lab.bmc.authority.read_bytes()),
             *rootfs.own_files(cluster, node, login_key=lab.public_key.read_bytes(), host_private=private,
                               host_public=public))
    if made.driver is Driver.UML:
        uml_disk.prepare(paths, files, made.disks)
    elif made.driver is Driver.QEMU:
        qemu_disks.prepare(paths, image, (*files, *qemu.own_files(layout.lab, node.name, made.interfaces)),
                           made.disks)
    elif _mounts_scratch_files(cluster, node):
        rootfs.write(paths, (*files, rootfs.loop_devices()))
    else:
        rootfs.write(paths, files)
    installed = {name: lab.node(name) for name in layout.machines if lab.node(name).directory.exists()}
    shared_disk.prepare(installed, {name: each.disks for name, each in layout.machines.items()})
    keys.remember_host(lab.known_hosts, node, public)


def _mounts_scratch_files(cluster: Cluster, node: Node) -> bool:
    return "api" in cluster.layers and node in cluster.controllers and scratch.is_on_disk(cluster)


def _wipe(paths: NodePaths, shared: list[Path]) -> None:
    """The console log and the state of the links stay, because they are not on the machine's disks."""
    for entry in paths.directory.iterdir():
        if entry.is_dir():
            shutil.rmtree(entry)
        elif entry not in (paths.console, paths.state, *shared):
            entry.unlink()
