"""What a lab puts in place of the settings that are meant for real servers. No I/O.

Names, networks and addresses stay, so the machines are the same with and without these.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from ipaddress import IPv4Network

from fournines.cluster.topology import Cluster
from fournines.layers.backup.spec import BackupSpec
from fournines.layers.ceph.spec import CephSpec
from fournines.layers.nftables.spec import FirewallSpec
from fournines.layers.nova_compute.spec import ComputeSpec
from fournines.layers.openstack.settings import ApiSettings
from fournines.layers.ovn.spec import OvnSpec
from fournines.layers.pacemaker.spec import LAB, WATCHDOG, MembershipSpec
from fournines.layers.swift.spec import SwiftSpec

_OSD_FILE, _SCRATCH_GIB = "10GiB", 1
_PART_POWER = 6


def is_written_for_a_lab(cluster: Cluster) -> bool:
    """Whether the file has a setting that only labs use. Its author has then chosen the others too."""
    ceph, swift, api = cluster.spec(CephSpec), cluster.spec(SwiftSpec), cluster.spec(ApiSettings)
    compute, ovn = cluster.spec(ComputeSpec), cluster.spec(OvnSpec)
    return any((ceph and (ceph.file_size or ceph.node_file_size), swift and swift.plain_directory,
                api and api.scratch and api.scratch.in_memory,
                compute and "qemu" in (compute.hypervisor, *compute.node_hypervisors.values()),
                ovn and "userspace" in (ovn.datapath, *ovn.node_datapaths.values())))


def substituted(cluster: Cluster, *, has_uml: bool = False) -> tuple[Cluster, tuple[str, ...]]:
    """The cluster as a lab runs it, and each difference in words. Doing it twice changes nothing more."""
    layers, said = dict(cluster.layers), []
    for layer, settings, words in _hardware(cluster):
        layers[layer] = settings
        said.append(words)
    backup = cluster.spec(BackupSpec)
    if backup and not backup.copy and cluster.nodes == cluster.controllers:
        del layers["backup"]
        said.append("no scheduled backups, for lack of a network file system or another node")
    firewall = cluster.spec(FirewallSpec)
    is_implied = any(each.keys == ("layers", "firewall") for each in cluster.choices.implied)
    if firewall and has_uml:
        del layers["firewall"]
        said.append("no firewall, which User-Mode Linux cannot run")
    elif firewall and (said or is_implied) and (client := _excluded_client(cluster, firewall)):
        layers["firewall"] = replace(firewall, backend_clients=(*firewall.backend_clients, client))
        said.append(f"a firewall that admits the drills' clients at {client}")
    sites = cluster.sites and replace(cluster.sites, clusters={
        name: substituted(each, has_uml=has_uml)[0] for name, each in cluster.sites.clusters.items()})
    return replace(cluster, layers=layers, sites=sites), tuple(said)


def _hardware(cluster: Cluster) -> Iterator[tuple[str, object, str]]:
    if (ceph := cluster.spec(CephSpec)) and (ceph.devices or ceph.node_devices):
        in_files = CephSpec(file_size=_OSD_FILE, clients=ceph.clients, public_network=ceph.public_network)
        yield "ceph", in_files, f"a file of {_OSD_FILE} for each node's Ceph disks"
    if (swift := cluster.spec(SwiftSpec)) and not swift.plain_directory:
        yield ("swift", replace(swift, devices=(), node_devices={}, plain_directory=True,
                                part_power=min(swift.part_power, _PART_POWER)),
               "a directory for Swift's disks")
    if (compute := cluster.spec(ComputeSpec)) and compute != (
            emulated := ComputeSpec("qemu", compute.consoles, disks=compute.disks,
                                    simulated=compute.simulated)):
        yield "compute", emulated, "emulation for KVM and the computes' hardware"
    if (ovn := cluster.spec(OvnSpec)) and ovn.datapath != "userspace" and _has_own_tunnel_network(cluster):
        yield "ovn", replace(ovn, datapath="userspace", node_datapaths={}), "the userspace datapath"
    if (membership := cluster.spec(MembershipSpec)) and _needs_other_bmcs(cluster, membership):
        yield ("membership", replace(membership, fencing=LAB, fencing_ca=""),
               "its own BMC for the fence devices, and that BMC's shorter timers")
    if api := cluster.spec(ApiSettings):
        if api.scratch and api.scratch.size_gib > _SCRATCH_GIB:
            api = replace(api, scratch=replace(api.scratch, size_gib=_SCRATCH_GIB))
            yield "api", api, f"{_SCRATCH_GIB} GiB of scratch space"
        if compute and api.workers != 1:
            yield "api", replace(api, workers=1), "one worker for each service"


def _needs_other_bmcs(cluster: Cluster, membership: MembershipSpec) -> bool:
    """Whether there are fence devices, and none of them has the address of the lab's BMC."""
    if isinstance(membership.fencing, str):
        return False
    own = str(cluster.client_address(cluster.networks["management"]))
    addresses = {device.parameters_of(node.name).get("ip") for device in membership.fencing
                 for node in cluster.fenced_nodes if device.agent != WATCHDOG}
    return bool(addresses) and own not in addresses


def _has_own_tunnel_network(cluster: Cluster) -> bool:
    """The userspace datapath takes over its interface. Otherwise the chassis need a kernel, and get QEMU."""
    shared = {"management", "replication", *(vip.network for vip in cluster.vips.values())}
    return cluster.specs.ovn.tunnel_network not in shared


def _excluded_client(cluster: Cluster, firewall: FirewallSpec) -> str:
    if not cluster.vips or not cluster.layers.keys() & {"database", "messaging", "cache"}:
        return ""
    address = cluster.client_address(cluster.networks[cluster.service_vip.network])
    if address is None or any(address in IPv4Network(entry) for entry in firewall.backend_clients):
        return ""
    return str(address)
