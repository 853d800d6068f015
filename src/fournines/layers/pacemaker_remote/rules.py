"""What instance recovery requires of the rest of the cluster file."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.fencing_speed import NO_POWER_SWITCH, WATCHDOG
from fournines.cluster.topology import COMPUTE, CONTROLLER, Cluster
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity

_WHAT = "instance recovery"


def check(cluster: Cluster) -> None:
    """Raise ClusterFileError with every problem."""
    if problems := [*_parts(cluster), *_computes(cluster), *_fencing(cluster)]:
        raise ClusterFileError([Finding(Severity.ERROR, problem, remedy, where="layers.instances")
                                for problem, remedy in problems])


def _parts(cluster: Cluster) -> Iterator[tuple[str, str]]:
    if "compute" not in cluster.layers:
        yield f"{_WHAT} needs the layer compute", "add compute: {} under layers"
    if "membership" not in cluster.layers:
        yield (f"{_WHAT} needs the layer membership, whose Pacemaker fences a failed compute",
               "add membership: {fencing: [...]} with a device for every controller and compute; in a lab, "
               "membership: {fencing: lab}")
    if "masakari" not in cluster.specs.api.services:
        yield f"{_WHAT} needs the service masakari", "add masakari to services of the layer api"


def _computes(cluster: Cluster) -> Iterator[tuple[str, str]]:
    computes = cluster.with_role(COMPUTE)
    if len(computes) == 1:
        yield f"{_WHAT} needs a second compute, on which the instances can restart", "add one"
    elif 0 < len(computes) <= (limit := cluster.specs.instances.fence_at_most):
        yield (f"fence_at_most is {limit}, which leaves none of the {len(computes)} computes to take the "
               "instances", f"write at most {len(computes) - 1}")
    for node in computes:
        if node.has(CONTROLLER):
            yield (f"{node.name} is a compute and a controller, but {_WHAT} works only for computes that are "
                   "not members of Pacemaker's cluster", "remove one of the two roles")
        if not node.name[0].isalpha():
            yield (f"the name of the compute {node.name} cannot be the ID of a Pacemaker resource",
                   "begin it with a letter")


def _fencing(cluster: Cluster) -> Iterator[tuple[str, str]]:
    """An instance's disks are in Ceph, so only a loss of power surely stops it from writing."""
    devices = cluster.specs.membership.fencing
    if isinstance(devices, str):   # the lab's BMC
        return
    if any(device.agent == WATCHDOG for device in devices):
        yield (f"{_WHAT} cannot be combined with {WATCHDOG}, because computes run no sbd",
               "remove that fencing level")
    for node in cluster.remote_nodes:
        own = [device for device in devices if not device.nodes or node.name in device.nodes]
        for level in sorted({device.level for device in own}):
            agents = [device.agent for device in own if device.level == level]
            if NO_POWER_SWITCH.issuperset(agents):
                yield (f"fencing level {level} of {node.name} switches no power ({', '.join(agents)}), so "
                       "its instances could still run",
                       "add a power switch to that level, or list only controllers under the device's nodes")
