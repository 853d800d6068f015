"""Take monitors out of Ceph's quorum, and the OSDs of removed nodes out of the cluster."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Answers, Either, Fact, FirstKnown, Not, Predicate, Test
from fournines.blueprint.replies import Completed
from fournines.blueprint.requests import Request, Run
from fournines.blueprint.scripts import run_once
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import STORAGE
from fournines.layers.ceph import health, lost_osds, room, topology
from fournines.layers.ceph.existing_data import DATA
from fournines.layers.ceph.procedures import COMMAND_S, START_S
from fournines.layers.ceph.spec import CephSpec
from fournines.layers.common.departure import Departure, Split
from fournines.layers.common.layer import Site

MONITOR_NAMES = "ceph.monitor names"
_SAFE = 'osds=$(ceph osd ls-tree "$1") && exec ceph osd safe-to-destroy $osds'
_PURGE = ('set -e; osds=$(ceph osd ls-tree "$1"); for osd in $osds; do ceph osd down "$osd"; '
          'ceph osd purge "$osd" --force; done; ceph auth rm "mgr.$1"; ceph osd crush rm "$1"; '
          'ceph config-key rm "fournines/weights/$1"')
_RETIRE = ('set -e; systemctl disable --now "ceph-mon@$1" "ceph-mgr@$1"; '
           'mv --backup=numbered -T "/var/lib/ceph/mon/ceph-$1" /var/lib/ceph/former-monitor')


@replies.command
def parse_safe(done: Completed) -> health.Permission:
    """From ``ceph osd safe-to-destroy``."""
    return health.Permission(done.code == 0, " ".join(done.stderr.split()))


def _monitors(site: Site, departure: Departure) -> tuple[Split, tuple[str, ...]]:
    """The number of monitors is odd, so it also returns the staying controllers that lose theirs."""
    former = departure.split(map(departure.before.node, topology.monitors(departure.before)))
    surplus = tuple(name for name in former.staying if name not in topology.monitors(site.cluster))
    return replace(former, staying=tuple(name for name in former.staying if name not in surplus)), surplus


def _is_built_in(site: Site) -> bool:
    return not (site.cluster.spec(CephSpec) or CephSpec()).external


def _removed_storage(departure: Departure) -> tuple[str, ...]:
    return () if departure.returns else departure.split(departure.before.with_role(STORAGE)).names


def _is_emptied(node: str) -> Predicate:
    return Either((Fact(lost_osds.host_name(node), "osds", desired=()),
                   Fact(f"ceph.safe to destroy {node}", "ok", reason="reason")))


def prepare(site: Site, departure: Departure) -> Work:
    """Move the data off the OSDs of removed nodes. If those are down, it comes from the other replicas.

    If the data have nowhere to go before a new node has joined, a dead node's OSDs are only purged."""
    if not _is_built_in(site) or not departure.split(departure.before.with_role(STORAGE)).leaving:
        return Work()
    monitors, _ = _monitors(site, departure)
    work = Work(probes=(lost_osds.inactive_probe(monitors.staying),), requires=(Invariant(
        "every Ceph object is on an OSD that is up", lost_osds.all_active(monitors.staying),
        "bring more OSDs back first, and keep the disks of this node; see ceph health detail"),))
    removed, domains = _removed_storage(departure), _staying_domains(site, departure)
    work += Work(probes=tuple(lost_osds.host_probe(monitors.staying, node) for node in removed))
    if removed and _is_exchange(site, departure):
        dead = All(tuple(Fact(lost_osds.host_name(node), "all_down") for node in removed))
        return work + Work(requires=(Invariant(
            f"the OSDs of {name_list(removed)} are down, since no other node can take their data yet",
            FirstKnown(monitors.staying, dead),
            "if it has just died, wait a minute. Otherwise put it back into the cluster file, add the new "
            "node with fournines apply, and then remove it"),))
    for node in removed:
        work += _empty(monitors, node)
    if not removed:
        return work
    return work + Work(probes=(room.probe(monitors.staying),), requires=(Invariant(
        f"Ceph has room for its data without {name_list(removed)}",
        FirstKnown(monitors.staying, room.has_room(domains)),
        "delete data, or put the node back into the cluster file and add storage first; see ceph osd df"),))


def _staying_domains(site: Site, departure: Departure) -> dict[str, str]:
    ceph = topology.topology(site.cluster, site.cluster.spec(CephSpec) or CephSpec(), "")
    had_osds = {node.name for node in departure.before.with_role(STORAGE)}
    return {name: ceph.racks.get(name, name) for name in ceph.storage
            if name in departure.staying and name in had_osds}


def _is_exchange(site: Site, departure: Departure) -> bool:
    """Too few hosts or racks stay for all replicas, so only the file's new nodes can take the third."""
    return len(set(_staying_domains(site, departure).values())) < topology.REPLICAS


def _empty(monitors: Split, node: str) -> Work:
    def weights(verb: str) -> tuple[Request, ...]:
        return run_once("ceph", "host_weight.py", verb, node, timeout_s=START_S)

    safe = Run(("sh", "-c", _SAFE, "sh", node), check=False)
    restore = Step(f"ceph: give {node} its CRUSH weights back", On.FIRST,
                   dict.fromkeys(monitors.staying, weights("restore")), "its removal was interrupted",
                   unless=Fact(lost_osds.host_name(node), "osds", desired=()), only_if=health.IN_QUORUM,
                   refusal=f"ceph config-key get fournines/weights/{node} has them")
    return Work((monitors.step(f"ceph: move the data off {node}", "every object keeps all its replicas",
                               lambda _: weights("empty"), done=_is_emptied(node), healthy=health.IN_QUORUM,
                               within_s=lost_osds.RECOVERY_S, meter=health.recovery(monitors.staying)),),
                (Probe(f"ceph.safe to destroy {node}", dict.fromkeys(monitors.staying, safe), parse_safe),),
                undo=(restore,))


def forget(site: Site, departure: Departure) -> Work:
    """The OSDs of a reinstalled node stay, see ``lost_osds``."""
    if not _is_built_in(site):
        return Work()
    kept, surplus = _monitors(site, departure)
    names = Probe(MONITOR_NAMES, {name: health.monitor_status(name) for name in kept.staying},
                  lambda reply: tuple(health.parse_monitor(reply).members.split(", ")))
    work = Work(probes=(names,), requires=(kept.majority("Ceph", health.IN_QUORUM),) if kept.leaving else ())
    if surplus:
        work += Work((Step("ceph: stop surplus monitors", On.EACH,
                           {name: (Run(("sh", "-c", _RETIRE, "sh", name), timeout_s=START_S),)
                            for name in surplus}, "an even number tolerates no more failures than one fewer",
                           unless=Not(Fact(DATA, "has_monitor_store"))),))
    for name in (*kept.names, *surplus):
        work = work.then(Work((_remove_monitor(kept, name),)))
    when = ("at once. Objects have two replicas until the new node is filled" if _is_exchange(site, departure)
            else "once their data has been copied to other nodes")
    for name in _removed_storage(departure):
        work = work.then(Work((_purge(kept, name),), destroys=(f"the OSDs of {name}, {when}",)))
    return work


def _remove_monitor(monitors: Split, node: str) -> Step:
    """A monitor that has just stopped causes an election, which the command waits for."""
    return monitors.step(
        f"ceph: remove the monitor of {node}", "the others count it towards their majority",
        lambda _: (Run(("ceph", "mon", "remove", node), timeout_s=COMMAND_S),),
        done=Not(Fact(MONITOR_NAMES, test=Test.HAS, desired=node)), healthy=Answers(health.MONITOR))


def _purge(monitors: Split, node: str) -> Step:
    return monitors.step(
        f"ceph: purge the OSDs of {node}", "the other OSDs have all their data",
        lambda _: (Run(("sh", "-c", _PURGE, "sh", node), timeout_s=START_S),),
        done=Fact(lost_osds.host_name(node), "exists", desired=False), healthy=Answers(health.MONITOR))
