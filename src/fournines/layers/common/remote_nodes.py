"""Computes as Pacemaker Remote nodes: what the layers membership, compute and instances share.

Pacemaker fences a remote node only if a resource may be active there. So each compute runs a clone that
stands for its instances. Its state file also permits nova-compute to start: a compute that was fenced gets no
connection until it is resumed, and so cannot restart the instances that are being evacuated.

Pacemaker wants to fence as soon as one member's connection fails. A condition in front of the power
switches refuses unless the compute is lost to all members. Pacemaker then connects from the next member.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from typing import Any

from fournines.blueprint import drained
from fournines.blueprint.predicate import Either, Evaluation, Fact, Not, Predicate, Surely, Test, first_known
from fournines.blueprint.resources import Clone, Operation, Primitive, Resources, Restriction, operations
from fournines.blueprint.snapshot import Snapshot
from fournines.blueprint.steps import Gate, On, Step
from fournines.cluster.racks import racks as racks_of
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster

STATES, RECORDED, PERMITTED = "instances.remote_nodes", "instances.records", "instances.permitted"
"""Probes of the layer instances: Pacemaker's view of each compute, Masakari's and Nova's, and whether
``MAY_START_NOVA`` succeeds."""

_PRIMITIVE, _CLONE, _STATE_FILE = "p_instances", "cl_instances", "/run/fournines-instances.state"
# A drained compute has no connection either, but it has no running instances and is not fenced.
MAY_START_NOVA = ("/bin/sh", "-c",
                  f"test -e {_STATE_FILE} || grep -qsx {drained.FULLY} {drained.MARK} || "
                  "{ echo 'Pacemaker does not watch this node yet; see fournines status'; exit 1; }")
MONITOR_S = 3.0
_CONNECT_S = 15.0   # an attempt to reach a compute that is off delays other recovery by this much
_RECONNECT_S = 30.0
CONDITION_AGENT, REACH_AGENT, REACH = "fence_compute_guard", "compute-reach", "p_compute_reach"
_ANSWER_S, _CONDITION_S = 2.0, 30.0
CONNECTED_S = 300.0
"""How long Pacemaker may take to connect to a compute that runs."""


@dataclass(frozen=True, slots=True)
class OfCompute:
    """A fact about a compute, from the first controller whose probe has a table of the computes."""

    controllers: tuple[str, ...]
    probe: str
    field: str
    desired: object = True
    test: Test = Test.EQ

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        fact = Fact(self.probe, f"{node}.{self.field}", self.test, self.desired)
        return first_known(fact, snapshot, self.controllers)

    def __str__(self) -> str:
        return str(Fact(self.probe, self.field, self.test, self.desired))


def condition_id(level: int) -> str:
    """The first device of a compute's fencing level. A member runs a device only once for each fencing, so
    levels cannot share one."""
    return f"guard_of_computes_{level}"


def _large_racks(cluster: Cluster, at_most: int) -> str:
    """The computes of each rack that has more than ``at_most``, but no more than the other racks together."""
    computes, found = cluster.remote_nodes, []
    for nodes in racks_of(cluster).values():
        names = [node.name for node in nodes if node in computes]
        if at_most < len(names) <= len(computes) // 2:
            found.append(",".join(names))
    return " ".join(found)


def resources(cluster: Cluster, timers: Timers, levels: Iterable[int] = ()) -> Resources:
    """The connection to each compute, the clone, and a condition for each of the fencing ``levels``. Nothing
    else runs on a compute."""
    if not cluster.remote_nodes:
        return Resources()
    spec: Any = cluster.layers["instances"]   # another layer's
    default_s = timers.seconds("pacemaker.operation_timeout")
    # By default, Pacemaker would not connect again after a failed monitor until it has fenced the node.
    connections = tuple(Primitive(
        node.name, "ocf:pacemaker:remote",
        {"server": str(node.management), "reconnect_interval": f"{_RECONNECT_S:g}s"},
        (Operation("start", 0, _CONNECT_S), Operation("stop", 0, default_s),
         Operation("monitor", MONITOR_S, spec.fence_after_s, on_fail="restart")),
        # One failure moves the connection to the next member. It expires after reconnect_interval.
        meta={"migration-threshold": "1"}) for node in cluster.remote_nodes)
    racks = "" if spec.fence_at_most else _large_racks(cluster, spec.most_lost(len(connections)))
    conditions = tuple(Primitive(condition_id(level), f"stonith:{CONDITION_AGENT}", {
        "at_most": str(spec.most_lost(len(connections))), "pcmk_host_check": "static-list",
        **({"racks": racks} if racks else {}),
        "pcmk_host_list": " ".join(each.id for each in connections), "pcmk_action_limit": "-1",
        "pcmk_off_timeout": f"{_CONDITION_S:g}s", "pcmk_off_retries": "1"},
        operations(timers, monitor_s=timers.seconds("pacemaker.fencing_interval")))
        for level in sorted(set(levels)))
    # The node is fenced all the same. By default the failed connection could not even stop before that.
    # No monitor: one would fail with the connection, and Pacemaker would then not reconnect before a fencing.
    instances = Primitive(_PRIMITIVE, "ocf:pacemaker:Dummy", {"state": _STATE_FILE},
                          (Operation("start", 0, default_s), Operation("stop", 0, default_s)),
                          meta={"requires": "quorum"})
    reach = Primitive(REACH, f"ocf:openstack:{REACH_AGENT}", {}, operations(timers, monitor_s=_ANSWER_S))
    return Resources((*connections, *conditions, instances, reach),
                     clones=(Clone(_CLONE, _PRIMITIVE), Clone("cl_compute_reach", REACH)),
                     restrictions=(Restriction("l_on_computes", f"^{_CLONE}$", "remote"),
                                   Restriction("l_on_members", f"!^{_CLONE}$", "cluster")))


def connection_of(node: str) -> str:
    """The name of the step that lets Pacemaker connect to a joining compute."""
    return f"instances: let Pacemaker connect to the new {node}"


def before_nova(cluster: Cluster, joining: Collection[str] = ()) -> tuple[Step, ...]:
    """The step that waits until nova-compute may start, in clusters with remote nodes."""
    fenced = OfCompute(tuple(node.name for node in cluster.controllers), STATES, "ban", "fenced")
    connections = tuple(connection_of(node.name) for node in cluster.remote_nodes if node.name in joining)
    step = Step("compute: wait until Pacemaker watches the node", On.EACH,
                {node.name: () for node in cluster.remote_nodes},
                "nova-compute starts only on a node that Pacemaker would fence", unless=Fact(PERMITTED),
                only_if=Not(Surely(fenced)), refusal="it was fenced; run fournines node resume for it",
                until=Gate(Fact(PERMITTED), CONNECTED_S), needs=connections)
    return (step,) if cluster.remote_nodes else ()


def or_held_down(cluster: Cluster, up: Predicate) -> Predicate:
    """A fenced compute that was replaced is forced down in Nova until its nova-compute has started."""
    held = OfCompute(tuple(node.name for node in cluster.controllers), RECORDED, "held_down")
    return Either((up, held)) if cluster.remote_nodes else up
