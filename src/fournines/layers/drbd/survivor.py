"""Plan the promotion of a volume's only surviving replica. No I/O.

After both nodes lost power, a replica is at best Consistent until it has compared itself with its peer, and
Pacemaker does not promote it. If the peer's disk is gone, only the operator can accept that it had newer
data. The plan needs nothing of ours on the node, because ``apply`` cannot run while the peer is down.
"""

from __future__ import annotations

from dataclasses import dataclass

from fournines.blueprint.operation import Work
from fournines.blueprint.requests import Run
from fournines.blueprint.resources import RESOURCES, Placements, Runs
from fournines.blueprint.snapshot import Snapshot
from fournines.blueprint.steps import Gate, On, Step
from fournines.blueprint.volumes import MirroredVolume
from fournines.errors import Refused
from fournines.layers.drbd.health import DISKLESS, Device
from fournines.layers.drbd.split import side_of
from fournines.on_node.drbd.fence_peer import constraint, constraint_name

_RISKS = {
    "Consistent": "It has every write that was acknowledged while the replicas were connected. If {peer} ran "
                  "alone afterwards, those writes are lost.",
    "Outdated": "DRBD knows that {peer} may have continued alone. Everything written there since the "
                "replicas disconnected is lost.",
}
# Forcing marks the data UpToDate, and Pacemaker then promotes it. udev briefly holds a new Primary open.
FORCE = ('drbdadm primary --force "$1" || exit; for _ in 1 2 3 4 5 6 7 8 9; do '
         'drbdadm secondary "$1" && exit; sleep 1; done; exit 1')


@dataclass(frozen=True, slots=True)
class Promotion:
    """A plan that declares the replica on ``node`` up to date."""

    volume: str
    node: str
    side: Device
    peer: str
    peer_state: str
    """Why the other replica is of no use."""
    requests: tuple[Run, ...]

    @property
    def risk(self) -> str:
        """What may be lost."""
        return _RISKS[self.side.disk].format(peer=self.peer)

    @property
    def rests_on(self) -> tuple[object, ...]:
        """The facts that the operator's decision rests on."""
        return (self.side.disk, self.side.current, self.peer_state)


def promotion(volume: MirroredVolume, nodes: tuple[str, ...], snapshot: Snapshot, node: str) -> Promotion:
    """Raises Refused unless the node's replica is usable, and the other is known to be lost or off."""
    if node not in nodes:
        raise Refused(f"{node} has no replica of {volume.name}", hint=f"choose one of: {', '.join(nodes)}")
    peer = next(name for name in nodes if name != node)
    side = side_of(snapshot, node, volume.name)
    if not isinstance(side, Device):
        raise Refused(f"{node}: {side}", hint="the surviving replica must be readable")
    peer_state = _lost(volume, snapshot, peer, _cluster(snapshot, node, peer))
    _refuse_unless_usable(volume, node, side)
    name, clone = volume.name, volume.promoted_id
    # The constraint comes first. It replaces one that names the peer, and keeps a returning peer Secondary.
    only_here = constraint(constraint_name(name, clone), name, clone, node)
    return Promotion(name, node, side, peer, peer_state, (
        Run(("cibadmin", "--modify", "--allow-create", "--scope=constraints", f"--xml-text={only_here}")),
        Run(("sh", "-c", FORCE, "sh", name), timeout_s=120.0),
        Run(("crm_resource", "--refresh", f"--resource={clone}", f"--node={node}"), timeout_s=120.0)))


def work(volume: MirroredVolume, planned: Promotion, promote_within_s: float) -> Work:
    """The step of a promotion."""
    promoted = Runs(volume.primitive_id, (planned.node,), "Promoted")
    step = Step(f"storage: declare {volume.name} up to date", On.EACH, {planned.node: planned.requests},
                why="Pacemaker promotes only such a replica", unless=promoted,
                until=Gate(promoted, promote_within_s))
    return Work((step,), destroys=(f"any newer data of {volume.name} on {planned.peer}",))


def _cluster(snapshot: Snapshot, node: str, peer: str) -> Placements:
    """Pacemaker's view, in which the peer is either a member or known to be off."""
    seen = snapshot.value(node, RESOURCES)
    if not isinstance(seen, Placements):
        raise Refused(f"{node}: {seen}", hint="start Pacemaker there: systemctl start pacemaker")
    if not seen.quorate:
        raise Refused(f"{node} has no quorum, because it waits for {peer}",
                      hint=f"if {peer} will not return, run on {node}: corosync-cmapctl -s "
                           f"quorum.cancel_wait_for_all u8 1. Pacemaker then fences {peer}")
    if peer not in (*seen.online, *seen.offline):
        raise Refused(f"{peer} is not known to be off",
                      hint=f"wait until it is fenced. If its BMC is dead too, unplug it and run on {node}: "
                           f"stonith_admin --confirm {peer}")
    return seen


def _lost(volume: MirroredVolume, snapshot: Snapshot, peer: str, cluster: Placements) -> str:
    other = side_of(snapshot, peer, volume.name)
    if not isinstance(other, Device):
        if peer in cluster.online:
            raise Refused(f"{peer} is a member, but its replica is unknown: {other}",
                          hint="make it reachable, or power it off")
        return "is offline"
    has_data = other.used and other.disk not in (DISKLESS, "Inconsistent")
    if has_data or other.role == "Primary":
        raise Refused(f"the replica on {peer} ({other.disk or 'not up'}) has data too, which may be newer",
                      hint=f"let the two connect, and DRBD chooses. To give that one up, power {peer} off")
    return f"has no usable replica ({other.disk or other.holds})"


def _refuse_unless_usable(volume: MirroredVolume, node: str, side: Device) -> None:
    if not side.connection:
        raise Refused(f"{volume.name} is not up on {node}",
                      hint=f"see crm_mon -1, then: crm_resource --cleanup --resource {volume.promoted_id}")
    if side.disk == "UpToDate":
        raise Refused(f"{volume.name} is already UpToDate on {node}, so Pacemaker may promote it",
                      hint="if it does not, see crm_mon -1 --show-bans")
    if side.disk not in _RISKS:
        raise Refused(f"{volume.name} is {side.disk} on {node}, so it holds no usable file system",
                      hint="restore the volume from a backup")
