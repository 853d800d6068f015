"""Keep Ceph from rebalancing while a storage node is down for maintenance, or the cluster is shut down."""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.operation import Work, wait_for
from fournines.blueprint.predicate import Fact, FirstKnown, Not, OnAny, Predicate, Surely, Test
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.cluster.topology import STORAGE
from fournines.layers.ceph import health, topology
from fournines.layers.ceph.spec import CephSpec
from fournines.layers.common.layer import Site

NOOUT = "ceph.noout"
_CEPH = ("ceph", "--connect-timeout", "10")
# The whole map of a large cluster is longer than a reply may be.
_FILTER = ("import json, sys; "
           "print(*(name for name, flags in json.load(sys.stdin)['crush_node_flags'].items() "
           "if 'noout' in flags))")
_DUMP = Run(("sh", "-c", f'{" ".join(_CEPH)} osd dump --format json | {" ".join(NODE_PYTHON)} -c "$0"',
             _FILTER))
_RECOVERED_S = 3600.0
# A flag on the root of the CRUSH tree leaves alone those of drained nodes, and the operator's global one.
_ROOT = "default"


def _has_osds(site: Site, node: str) -> bool:
    return site.cluster.node(node).has(STORAGE) and not (site.cluster.spec(CephSpec) or CephSpec()).external


def _flag(site: Site, bucket: str, name: str, verb: str, why: str, done: Predicate) -> Work:
    monitors = topology.monitors(site.cluster)
    step = Step(name, On.FIRST, dict.fromkeys(monitors, (Run((*_CEPH, "osd", verb, "noout", bucket)),)), why,
                unless=FirstKnown(monitors, done), only_if=health.IN_QUORUM,
                refusal="the monitors have no quorum; see fournines verify")
    return Work((step,), (Probe(NOOUT, dict.fromkeys(monitors, _DUMP), replies.words),))


def drain(site: Site, node: str) -> Work:
    """The OSDs keep running."""
    if not _has_osds(site, node):
        return Work()
    may_stop = Invariant(f"Ceph serves all data without the OSDs of {node}",
                         OnAny((node,), health.MAY_STOP_OSDS), "wait until it has recovered: ceph status")
    return Work(requires=(may_stop,)) + _flag(
        site, node, "ceph: set noout for the node", "set-group",
        "its data is not copied elsewhere while it is down", Fact(NOOUT, test=Test.HAS, desired=node))


def resume(site: Site, node: str) -> Work:
    """It ends when Ceph's statistics are current, so that the next node's drain can rely on them."""
    if not _has_osds(site, node):
        return Work()
    recovered = wait_for("ceph: wait for the recovery", node, health.MAY_STOP_OSDS, _RECOVERED_S,
                         why="the OSDs catch up on what they missed",
                         meter=health.recovery(topology.monitors(site.cluster)))
    return _flag(site, node, "ceph: unset noout for the node", "unset-group",
                 "Ceph replaces its OSDs again if they fail",
                 Not(Fact(NOOUT, test=Test.HAS, desired=node))).then(Work((recovered,)))


def hold(site: Site, nodes: tuple[str, ...]) -> Work:
    """The other flags that some guides set would only delay the start."""
    if not any(_has_osds(site, node) for node in nodes):
        return Work()
    return _flag(site, _ROOT, "ceph: set noout for all nodes", "set-group",
                 "no data is copied while some boot later than others",
                 Fact(NOOUT, test=Test.HAS, desired=_ROOT))


def release(site: Site, nodes: tuple[str, ...], within_s: float) -> Work:
    """Once the OSDs of these nodes are active. Ceph then replaces those of any other."""
    storage = [node for node in nodes if _has_osds(site, node)]
    if not storage:
        return Work()
    ready = Surely(health.OSDS_READY)
    wait = Step("ceph: wait for the OSDs", On.EACH, dict.fromkeys(storage, ()), "they start with the node",
                unless=ready, until=Gate(ready, within_s))
    return Work((wait,)).then(_flag(site, _ROOT, "ceph: unset noout for all nodes", "unset-group",
                                    "Ceph replaces OSDs again if they fail",
                                    Not(Fact(NOOUT, test=Test.HAS, desired=_ROOT))))
