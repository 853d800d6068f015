"""Take monitors out of Ceph's quorum, and the OSDs of removed nodes out of the cluster."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Answers, Either, Fact, Not, Predicate, Test
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import STORAGE
from fournines.layers.ceph import health, lost_osds, topology
from fournines.layers.ceph.existing_data import DATA
from fournines.layers.ceph.procedures import COMMAND_S, START_S
from fournines.layers.ceph.spec import CephSpec
from fournines.layers.departure import Departure, Split
from fournines.layers.layer import Site

MONITOR_NAMES = "ceph.monitor names"
_SAFE = 'osds=$(ceph osd ls-tree "$1") && exec ceph osd safe-to-destroy $osds'
_PURGE = ('set -e; osds=$(ceph osd ls-tree "$1"); for osd in $osds; do ceph osd down "$osd"; '
          'ceph osd purge "$osd" --force; done; ceph auth rm "mgr.$1"; ceph osd crush rm "$1"')
_RETIRE = ('set -e; systemctl disable --now "ceph-mon@$1" "ceph-mgr@$1"; '
           'mv --backup=numbered -T "/var/lib/ceph/mon/ceph-$1" /var/lib/ceph/former-monitor')


def parse_safe(reply: JsonValue) -> health.Permission:
    """From ``ceph osd safe-to-destroy``."""
    if not isinstance(reply, dict):
        raise Unreadable("not the output of a command")
    return health.Permission(reply.get("rc") == 0, " ".join(str(reply.get("stderr", "")).split()))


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
    return Either((Fact(lost_osds.host_name(node), "osds", wanted=()),
                   Fact(f"ceph.safe to destroy {node}", "ok", reason="reason")))


def prepare(site: Site, departure: Departure) -> Work:
    """Move the data off the OSDs of removed nodes. If those are down, it comes from the other replicas."""
    if not _is_built_in(site) or not departure.split(departure.before.with_role(STORAGE)).leaving:
        return Work()
    monitors, _ = _monitors(site, departure)
    work = Work(probes=(lost_osds.inactive_probe(monitors.staying),), requires=(Invariant(
        "every Ceph object is on an OSD that is up", lost_osds.all_active(monitors.staying),
        "bring more OSDs back first, and keep the disks of this node; see ceph health detail"),))
    for node in _removed_storage(departure):
        work += _empty(monitors, node)
    return work


def _empty(monitors: Split, node: str) -> Work:
    safe = Run(("sh", "-c", _SAFE, "sh", node), check=False)
    reweight = Run(("ceph", "osd", "crush", "reweight-subtree", node, "0"), timeout_s=COMMAND_S)
    return Work((monitors.step(f"ceph: move the data off {node}", "every object keeps all its replicas",
                               lambda _: (reweight,), done=_is_emptied(node), well=health.IN_QUORUM,
                               within_s=lost_osds.RECOVERY_S, meter=health.recovery(monitors.staying)),),
                (lost_osds.host_probe(monitors.staying, node),
                 Probe(f"ceph.safe to destroy {node}", dict.fromkeys(monitors.staying, safe), parse_safe)))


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
    for name in _removed_storage(departure):
        work = work.then(Work((_purge(kept, name),), destroys=(f"the OSDs of {name}, once their data has "
                                                               "been copied to other nodes",)))
    return work


def _remove_monitor(monitors: Split, node: str) -> Step:
    """A monitor that has just stopped causes an election, which the command waits for."""
    return monitors.step(
        f"ceph: remove the monitor of {node}", "the others count it towards their majority",
        lambda _: (Run(("ceph", "mon", "remove", node), timeout_s=COMMAND_S),),
        done=Not(Fact(MONITOR_NAMES, test=Test.HAS, wanted=node)), well=Answers(health.MONITOR))


def _purge(monitors: Split, node: str) -> Step:
    return monitors.step(
        f"ceph: purge the OSDs of {node}", "they hold no data any more",
        lambda _: (Run(("sh", "-c", _PURGE, "sh", node), timeout_s=START_S),),
        done=Fact(lost_osds.host_name(node), "exists", wanted=False), well=Answers(health.MONITOR))
