"""Move client-facing resources away from a member that has lost its client link.

Heartbeats continue on the second link, so no node is fenced, and an address would stay unreachable. Resources
prefer a member that reaches another host. If none does, as when the switch fails, nothing moves. Two members
need a third party to tell whose link is lost: another member, an arbitrator or the gateway. Source: Pacemaker
Explained 2.1, Rules.
"""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Fact, OnEvery
from fournines.blueprint.requests import Run
from fournines.blueprint.resources import Clone, Preference, Primitive, Resources, Runs, operations
from fournines.blueprint.snapshot import Probe
from fournines.cluster.topology import Cluster
from fournines.findings import Severity
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker import arbitrator

AGENT = "reach"
CLONE, PRIMITIVE, REACHED = "cl_reach", "p_reach", "reached-members"
GATEWAY = "membership.gateway"
ENOUGH = 2              # itself and another
SCORE = "10000"         # above the total stickiness of colocated resources


def measured(site: Site) -> bool:
    """Whether reachability is monitored."""
    return bool(site.timers.seconds("pacemaker.reach_timeout"))


def hosts(cluster: Cluster) -> tuple[str, ...]:
    """The hosts that each member pings. The list includes itself, so it is the same on all."""
    named = arbitrator.name_of(cluster)
    theirs = (named,) if named and not cluster.arbitrators else ()
    return (*(str(node.management) for node in (*cluster.controllers, *cluster.arbitrators)), *theirs,
            *((str(cluster.gateway),) if cluster.gateway is not None else ()))


def resources(site: Site, asked: Resources) -> Resources:
    """The monitor clone, and a location preference for each requested resource."""
    if not measured(site):
        return Resources()
    timers = site.timers
    primitive = Primitive(PRIMITIVE, f"ocf:openstack:{AGENT}", {
        "host_list": " ".join(hosts(site.cluster)), "name": REACHED, "enough": str(ENOUGH),
        "timeout": f"{timers.seconds('pacemaker.reach_timeout'):g}",
        "dampen": f"{timers.seconds('pacemaker.reach_dampen'):g}",
    }, operations(timers, monitor_s=timers.seconds("pacemaker.monitor_interval")))
    return Resources((primitive,), clones=(Clone(CLONE, PRIMITIVE),), preferences=tuple(
        Preference(f"l_{name}_where_members_are_reached", name, REACHED, ENOUGH, SCORE)
        for name in _heads(asked)))


def probes(site: Site) -> tuple[Probe, ...]:
    """The gateway probe for every member."""
    gateway = site.cluster.gateway
    if gateway is None or not measured(site):
        return ()
    ask = Run(("fping", "--alive", "--retry=2", str(gateway)), check=False, timeout_s=15.0)
    return (Probe(GATEWAY, dict.fromkeys(site.controllers, ask), replies.succeeded),)


def invariants(site: Site, forget: str) -> tuple[Invariant, ...]:
    """What ``verify`` checks. ``forget`` is the remedy for a failed resource."""
    names, gateway = site.controllers, site.cluster.gateway
    if not measured(site):
        return ()
    looking = Invariant("every member monitors which peers it "
                        "reaches", OnEvery(names, Runs(PRIMITIVE, names)), forget, needs_all=True)
    if gateway is None:
        return (looking,)
    return (looking, Invariant(
        f"the gateway {gateway} answers every member", OnEvery(names, Fact(GATEWAY)),
        "two members need it to tell whose link is lost: check that it answers pings (fping) and is that "
        "network's router", Severity.WARNING))


def _heads(asked: Resources) -> list[str]:
    """The groups and single resources that are not colocated with another."""
    single = [*(each.id for each in asked.groups), *(each.id for each in asked.primitives)]
    inside = {*(each.of for each in asked.clones), *(name for each in asked.groups for name in each.members)}
    beside = {each.resource for each in asked.colocations if each.with_resource in single}
    return [name for name in single if name not in inside | beside]
