"""Chooses the rack that a drill fails."""

from __future__ import annotations

from collections.abc import Collection

from fournines.cluster.racks import racks, why_not_spare
from fournines.cluster.topology import Cluster
from fournines.drills.observe.roles import draw
from fournines.errors import Refused


def spare_racks(cluster: Cluster) -> dict[str, tuple[str, ...]]:
    """The nodes of each rack that has several, and whose loss the recovery target covers."""
    return {rack: tuple(node.name for node in nodes) for rack, nodes in racks(cluster).items()
            if len(nodes) > 1 and not why_not_spare(cluster, rack)}


def refuse_unless_spare(cluster: Cluster, rack: str) -> None:
    """For a rack that ``--on`` names. Raises ``Refused``."""
    spare = spare_racks(cluster)
    if rack in spare:
        return
    if rack not in racks(cluster):
        problem = f"{rack} is not a rack of {cluster.name}"
    else:
        problem = f"rack {rack} is no target: {why_not_spare(cluster, rack) or 'it has only one node'}"
    raise Refused(problem, hint=f"write one of: {', '.join(spare)}")


def choose(cluster: Cluster, named: str, seed: int, instance_hosts: Collection[str]) -> tuple[str, ...]:
    """The nodes of the ``named`` rack, or else of one of those that have the most roles.

    The instances of a lost rack are down, so the drill's own must be in another. Raises ``Refused``."""
    possible = {rack: nodes for rack, nodes in spare_racks(cluster).items()
                if named in ("", rack) and set(nodes).isdisjoint(instance_hosts)}
    if not possible:
        raise Refused(f"the drill's instance runs on {', '.join(instance_hosts)}, in the rack to fail",
                      hint="migrate it to another rack, or name another rack with --on")
    roles = {rack: len({role for name in nodes for role in cluster.node(name).roles})
             for rack, nodes in possible.items()}
    (rack,) = draw([rack for rack in roles if roles[rack] == max(roles.values())], seed)
    return possible[rack]
