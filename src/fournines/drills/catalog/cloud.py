"""Faults of the layers that a cloud adds: OVN, Ceph, Swift, etcd and the compute nodes.

The drills of Nova's, Neutron's and Cinder's own units are in ``processes.py``.
"""

from __future__ import annotations

from dataclasses import replace

from fournines.cluster.topology import COMPUTE, CONTROLLER, GATEWAY, STORAGE
from fournines.drills.catalog.processes import Process
from fournines.drills.faults.kinds import cut, power_off
from fournines.drills.model.drill import Drill, Target

BUILT_IN_CEPH, VOLUME_BACKUPS = "built-in Ceph", "volume backups"

# A * in a unit's name stands for the instance that runs on the target.
_PROCESSES = (
    Process("ovn-northbound-leader", "the leader of OVN's northbound database", Target.NORTHBOUND_LEADER,
            "ovn-ovsdb-server-nb.service", "ovn"),
    Process("ovn-southbound-leader", "the leader of OVN's southbound database", Target.SOUTHBOUND_LEADER,
            "ovn-ovsdb-server-sb.service", "ovn"),
    Process("ovn-northd", "ovn-northd on the southbound leader", Target.SOUTHBOUND_LEADER,
            "ovn-northd.service", "ovn"),
    Process("ovn-controller-on-gateway", "ovn-controller on the active gateway", Target.GATEWAY,
            "ovn-controller.service", "ovn", role=GATEWAY),
    Process("ovn-controller-on-compute", "ovn-controller on one compute node", Target.ONE,
            "ovn-controller.service", "compute", role=COMPUTE),
    Process("etcd-leader", "the etcd leader", Target.ETCD_LEADER, "etcd.service", "etcd"),
    Process("ceph-monitor", "one Ceph monitor", Target.ONE, "ceph-mon@*.service", "ceph",
            service=BUILT_IN_CEPH),
    Process("ceph-manager", "one Ceph manager", Target.ONE, "ceph-mgr@*.service", "ceph",
            service=BUILT_IN_CEPH),
    Process("ceph-osd", "one Ceph OSD", Target.ONE, "ceph-osd@*.service", "ceph", service=BUILT_IN_CEPH,
            role=STORAGE),
    *(Process(f"swift-{kind}-server", f"one Swift {kind} server", Target.ONE, f"swift-{kind}.service",
              "swift", role=STORAGE) for kind in ("account", "container", "object")),
    Process("cinder-backup", "cinder-backup on one controller", Target.ONE, "cinder-backup.service", "api",
            service=VOLUME_BACKUPS),
    Process("nova-compute", "nova-compute on one compute node", Target.ONE, "nova-compute.service", "compute",
            role=COMPUTE),
    Process("libvirt", "libvirtd on one compute node", Target.ONE, "libvirtd.service", "compute",
            role=COMPUTE),
    Process("ovn-metadata-agent", "OVN's metadata agent on one compute node", Target.ONE,
            "neutron-ovn-metadata-agent.service", "compute", role=COMPUTE),
)


def _power_off(name: str, what: str, target: Target, layer: str, role: str = CONTROLLER,
               service: str = "") -> Drill:
    return Drill(f"power-off-{name}", f"{what} loses power", replace(power_off(target), role=role),
                 layer=layer, service=service)


DRILLS = (
    *(drill for process in _PROCESSES for drill in process.drills()),
    _power_off("active-gateway", "the gateway node with the most routers", Target.GATEWAY, "ovn", GATEWAY),
    _power_off("ovn-northbound-leader", "the node that leads OVN's northbound database",
               Target.NORTHBOUND_LEADER, "ovn"),
    _power_off("ovn-southbound-leader", "the node that leads OVN's southbound database",
               Target.SOUTHBOUND_LEADER, "ovn"),
    _power_off("etcd-leader", "the node that leads etcd", Target.ETCD_LEADER, "etcd"),
    _power_off("storage-node", "a node with Ceph OSDs", Target.ONE, "ceph", STORAGE, BUILT_IN_CEPH),
    _power_off("swift-node", "a Swift storage node", Target.ONE, "swift", STORAGE),
    Drill("cut-all-links-of-active-gateway", "the gateway node with the most routers loses all links",
          replace(cut(Target.GATEWAY), role=GATEWAY), layer="ovn"),
)
