"""Derive every timer from the recovery target, with errors and warnings."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import count
from math import ceil

from fournines.cluster import sizes
from fournines.cluster.fencing_speed import LAB_BMC_S, ORDINARY_BMC_S, power_action_s
from fournines.cluster.timers import (
    backends,
    ceph,
    clients,
    corosync,
    data_path,
    drbd,
    galera,
    haproxy,
    kernel,
    ovn,
    pacemaker,
    rabbitmq,
    sbd,
    synthetic_check,
    vrrp,
)
from fournines.cluster.timers.chain import Chain
from fournines.cluster.timers.chains import ACTIVE_ACTIVE, MANAGEMENT_CUT, REPLICATION_CUT, chains
from fournines.cluster.timers.definition import Definition, Given
from fournines.cluster.timers.overrides import read_overrides
from fournines.cluster.timers.relations import broken_relations
from fournines.cluster.timers.timer import Timer, Timers, shown
from fournines.cluster.topology import Cluster
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity

DEFINITIONS: tuple[Definition, ...] = (
    *backends.DEFINITIONS, *vrrp.DEFINITIONS, *haproxy.DEFINITIONS, *synthetic_check.DEFINITIONS,
    *galera.DEFINITIONS, *rabbitmq.DEFINITIONS, *kernel.DEFINITIONS, *clients.DEFINITIONS, *ceph.DEFINITIONS,
    *ovn.DEFINITIONS, *corosync.DEFINITIONS, *sbd.DEFINITIONS, *pacemaker.DEFINITIONS, *drbd.DEFINITIONS)
BY_NAME: Mapping[str, Definition] = {definition.name: definition for definition in DEFINITIONS}


def derive(cluster: Cluster) -> Timers:
    """Every timer of the cluster, and the recovery times that follow.

    Raises ClusterFileError for invalid overrides, conflicting values, and a target that the components cannot
    meet. A standby has the timers that it needs as the primary."""
    if cluster.sites is not None and cluster.is_standby:
        return derive(cluster.sites.clusters[cluster.sites.own])
    overrides, findings = read_overrides(cluster.overrides, BY_NAME)
    target_s, controllers = cluster.recovery.recover_within_s, len(cluster.controllers)
    device_s = power_action_s(cluster)
    timers = _timers(cluster, target_s, overrides, device_s)
    broken = broken_relations(timers, controllers)
    findings = (*findings, *(each for each in broken if each.severity is Severity.ERROR))
    after = _chains(cluster, timers)
    # A slow fencing device causes a warning, never an error, so the target is checked with a fast one.
    fast = timers if device_s == LAB_BMC_S else _timers(cluster, target_s, overrides)
    after_fast = after if fast is timers else _chains(cluster, fast)
    plain = _chains(cluster, _timers(cluster, target_s, {})) if overrides else after_fast
    impossible = [chain for chain in plain if chain.upper_s > target_s]
    if impossible and any(chain.upper_s > target_s for chain in after_fast):
        findings = (*findings, _out_of_reach(cluster, max(impossible, key=lambda chain: chain.upper_s)))
    if findings:
        raise ClusterFileError(findings)
    warnings = (*broken, *_missed_targets(cluster, fast, after_fast),
                *_slow_fencing(cluster, timers, after, after_fast))
    if "san" in cluster.layers:
        # A hung SAN disk is exempt from the recovery target, because a path failover looks the same at first.
        timers = _timers(cluster, target_s, overrides, device_s, shared_disks=True)
        after = _chains(cluster, timers)
        warnings += tuple(each for each in broken_relations(timers, controllers) if each not in broken)
        warnings += tuple(_slow_hung_disk(timers))
    return Timers(target_s, timers.values(), (*after, *data_path.chains(cluster, timers)),
                  (*warnings, *_slow_data_path(cluster, timers)))


def _timers(cluster: Cluster, target_s: float, overrides: Mapping[str, float],
            device_s: float = LAB_BMC_S, *, shared_disks: bool = False) -> Timers:
    values: dict[str, float] = {}
    timers = []
    is_large = sizes.is_large(cluster)
    for definition in DEFINITIONS:
        value, formula = definition.value(Given(target_s, len(cluster.controllers), values,
                                                cluster.arbitrated, cluster.knows_who_is_cut_off, device_s,
                                                shared_disks, overrides, bool(cluster.remote_nodes),
                                                is_large))
        overridden = definition.name in overrides
        if overridden:
            formula = f"set by the operator; would be {formula}"
            value = overrides[definition.name]
        values[definition.name] = value
        timers.append(Timer(definition.name, value, definition.unit, formula, definition.source,
                            definition.because, overridden))
    return Timers(target_s, timers)


def _chains(cluster: Cluster, timers: Timers) -> tuple[Chain, ...]:
    """The chains that apply. With a single network, a link cut is the same as a lost node."""
    cannot_be = () if "replication" in cluster.networks else (MANAGEMENT_CUT, REPLICATION_CUT)
    return tuple(chain for chain in chains(timers) if chain.layer in cluster.layers
                 and chain.fault not in cannot_be
                 and chain.pattern in ("", cluster.pattern(chain.layer) or ACTIVE_ACTIVE))


def _out_of_reach(cluster: Cluster, chain: Chain) -> Finding:
    target_s, limit = cluster.recovery.recover_within_s, chain.limit
    return Finding(
        Severity.ERROR,
        f"recover_within is {shown(target_s)}, but recovery after {chain.name} may take "
        f"{shown(chain.upper_s)}",
        f"write at least {smallest_target_s(cluster):g}s",
        detail=f"{limit.component} is the limit: {limit.what}, {shown(limit.upper_s)}"
               + (f" ({', '.join(limit.timers)})" if limit.timers else ""),
        where="recovery.recover_within")


def smallest_target_s(cluster: Cluster) -> float:
    """The smallest recover_within that the control plane can meet, rounded up to a tenth of a second."""
    tenths = int(cluster.recovery.recover_within_s * 10)
    while True:
        tenths += 1
        timers = _timers(cluster, tenths / 10, {})
        if all(chain.upper_s <= tenths / 10 for chain in _chains(cluster, timers)):
            return tenths / 10


def _slow_hung_disk(timers: Timers) -> Iterator[Finding]:
    within_s = timers.seconds("pacemaker.write_within")
    if within_s > timers.target_s:
        yield Finding(Severity.WARNING, "the recovery target does not cover a hung SAN disk, which looks "
                      f"like a path failover for {shown(within_s)}",
                      "lower pacemaker.write_within under overrides if the array fails over sooner, or raise "
                      "recover_within", where="recovery.recover_within")


def _slow_data_path(cluster: Cluster, timers: Timers) -> Iterator[Finding]:
    """Warn with the smallest target that tenants' data keep, or with the overrides that are to blame."""
    def late_at(target_s: float) -> list[Chain]:
        return data_path.late(data_path.chains(cluster, _timers(cluster, target_s, {})), target_s)

    target_s = timers.target_s
    late = data_path.late(data_path.chains(cluster, timers), target_s)
    if not late:
        return
    if not late_at(target_s):
        yield from _missed_targets(cluster, timers, late)
        return
    worst = max(late, key=lambda chain: chain.upper_s)
    smallest_s = next(seconds for seconds in count(ceil(target_s)) if not late_at(seconds))
    yield Finding(
        Severity.WARNING,
        f"recover_within is {shown(target_s)}, but a {worst.path} may wait {shown(worst.upper_s)} when a "
        "node is lost",
        f"write at least {smallest_s}s, unless the target is meant for the control plane only",
        detail=" + ".join(f"{term.what} {shown(term.upper_s)}" for term in worst.terms),
        where="recovery.recover_within")


def _slow_fencing(cluster: Cluster, timers: Timers, after: Sequence[Chain],
                  after_fast: Sequence[Chain]) -> Iterator[Finding]:
    """Warn where the fencing device alone misses the recovery target, or outlasts an overridden delay."""
    target_s, device_s = cluster.recovery.recover_within_s, power_action_s(cluster)
    late = [chain for chain, fast in zip(after, after_fast, strict=True)
            if chain.upper_s > target_s >= fast.upper_s]
    if late:
        worst = max(late, key=lambda chain: chain.upper_s)
        yield Finding(
            Severity.WARNING,
            f"with a fencing device that needs {shown(device_s)}, recovery after {worst.name} may take "
            f"{shown(worst.upper_s)}, but recover_within is {shown(target_s)}",
            f"raise recover_within, or set acts_within on each device to its measured time "
            f"({shown(ORDINARY_BMC_S)} is assumed without it)", where="layers.membership.fencing")
    delay = timers["pacemaker.fence_delay"]
    races = len(cluster.controllers) == 2 and not cluster.arbitrated and "membership" in cluster.layers
    if races and delay.overridden and delay.value <= device_s:
        yield Finding(
            Severity.WARNING,
            f"pacemaker.fence_delay is {delay.shown}, but a fencing device needs {shown(device_s)}: the two "
            "nodes can power each other off", "remove the override",
            where="overrides.pacemaker.fence_delay")


def _missed_targets(cluster: Cluster, timers: Timers, after: Iterable[Chain]) -> Iterator[Finding]:
    """One finding per set of overrides, however many chains they make too long."""
    late: dict[tuple[str, ...], list[Chain]] = {}
    for chain in after:
        if chain.upper_s > cluster.recovery.recover_within_s:
            late.setdefault(_blamed(cluster, timers, chain), []).append(chain)
    for names, found in late.items():
        yield _missed_target(cluster, names, sorted(found, key=lambda chain: -chain.upper_s))


def _blamed(cluster: Cluster, timers: Timers, chain: Chain) -> tuple[str, ...]:
    """The overrides in the chain's slow branches. If there are none, the file's first override."""
    slow = [branch for branch in chain.branches if branch.upper_s > cluster.recovery.recover_within_s]
    waited = dict.fromkeys(name for branch in slow for term in branch.terms for name in term.timers)
    return tuple(name for name in waited if timers[name].overridden) or (next(iter(cluster.overrides)),)


def _missed_target(cluster: Cluster, names: Sequence[str], late: Sequence[Chain]) -> Finding:
    target_s, worst, others = cluster.recovery.recover_within_s, late[0], late[1:]
    also = f"; also too long after {', '.join(f'{chain.name} ({shown(chain.upper_s)})' for chain in others)}"
    return Finding(
        Severity.WARNING,
        f"{' and '.join(names)} misses the recovery target: recovery after {worst.name} may take "
        f"{shown(worst.upper_s)}, {shown(round(worst.upper_s - target_s, 6))} more than recover_within "
        f"{shown(target_s)}",
        "raise recover_within, or remove the override",
        detail=" + ".join(f"{term.what} {shown(round(term.upper_s, 6))}" for term in worst.terms)
               + (also if others else ""),
        where=f"overrides.{names[0]}")
