"""Move a lab's routers to the VIP's holder, so that its loss also interrupts the floating IP."""

from __future__ import annotations

import subprocess

from fournines.cluster.topology import Cluster
from fournines.lab.lab import Lab

_NBCTL = ("ovn-nbctl", "--no-leader-only", "--timeout=60")
_PREFERRED, _BACKUP = 100, 50   # Neutron's own priorities are lower


def move_routers_to_vip_holder(cluster: Cluster) -> bool:
    """False if OVN has no router yet."""
    lab, vip = Lab(cluster), f" {cluster.service_vip.address}/"

    def run(node: str, *argv: str) -> str:
        command = lab.machine(node).enter_argv(argv)
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout

    (holder,) = (node.name for node in cluster.controllers if vip in run(node.name, "ip", "-4", "address"))
    rows = run(holder, *_NBCTL, "--format=csv", "--no-headings", "--columns=_uuid,chassis_name,priority",
               "list", "HA_Chassis").split()
    changes = []
    for row in rows:
        uuid, chassis, priority = row.split(",")
        desired = _PREFERRED if chassis == holder else min(int(priority), _BACKUP)
        changes += ["--", "set", "HA_Chassis", uuid, f"priority={desired}"]
    if changes:
        run(holder, *_NBCTL, "--wait=hv", *changes)
    return bool(changes)
