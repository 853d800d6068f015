"""Rules between the values of a cluster file. Each is a function from a draft to its problems.

Rules skip unreadable values, so one mistake is reported once. ``advice`` warns about valid files, for example
if the failure of one rack or switch would take the cluster down.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import fields, is_dataclass, replace

from fournines.cluster import second_site
from fournines.cluster.document import Problem
from fournines.cluster.draft import Draft, called
from fournines.cluster.rules import addresses, membership, platform, roles
from fournines.cluster.rules.failure_domains import single_points_of_failure
from fournines.cluster.rules.usage import usage_warnings
from fournines.cluster.topology import SITES, Cluster
from fournines.cluster.wording import proposal
from fournines.findings import Finding, Severity

QUORUM_LAYERS = ("database", "messaging")
MOST_CONTROLLERS = 9   # HAProxy's partition check lists every possible majority
GALERA_NAME = 32   # characters


def _quorum(draft: Draft) -> Iterator[Problem]:
    """Arbitrators do not count: neither garbd nor a broker without data is deployed."""
    layers = " and ".join(name for name in QUORUM_LAYERS if _is_active_active(draft, name))
    arbitrators = sum(node.arbitrator for node in draft.nodes)
    count = draft.controller_count
    if not layers or not draft.nodes_written:
        return
    advice = f"; an arbitrator has no vote in {layers}" if arbitrators else ""
    if count < 3:
        who = "1 controller" if count == 1 else f"{count} controllers"
        yield Problem(("nodes",), f"with {who}, no majority is left for {layers} when one fails",
                      f"use three controllers{advice}")
    elif count % 2 == 0:
        yield Problem(("nodes",), f"{count} controllers can split into equal halves, which leaves no "
                                  "majority for "
                                  f"{layers}", f"use {count - 1} or {count + 1} "
                                                         f"controllers{advice}")


def _too_many(draft: Draft) -> Iterator[Problem]:
    """Every controller monitors all others and every write waits for all, so more add no safety."""
    count = draft.controller_count
    if count > MOST_CONTROLLERS:
        yield Problem(("nodes",), f"there are {count} controllers, and the limit is {MOST_CONTROLLERS}, "
                                  "because every write waits for all of them",
                      "keep 3, 5 or 7 controllers, and write roles: [compute] on the hypervisors")


def _group_name(draft: Draft) -> Iterator[Problem]:
    """Galera's members cannot communicate in a group with a longer name (gcomm: String<32>)."""
    if _is_active_active(draft, "database") and len(draft.cluster) > GALERA_NAME:
        yield Problem(("cluster",), f"cluster is {len(draft.cluster)} characters long, and Galera allows at "
                                    f"most {GALERA_NAME}", "write a shorter name")


def _is_active_active(draft: Draft, layer: str) -> bool:
    """True also if the settings are invalid or have no pattern."""
    if layer not in draft.layers:
        return False
    return draft.specs.pattern(layer) != "active-passive"


def _domains(draft: Draft) -> Iterator[Problem]:
    for node in draft.nodes:
        for key in node.repeated_domains:
            yield Problem((*node.path, "domains", key), f"{key} of {called(node)} is written twice",
                          f"write it once, as {key}: beside name:", at_key=True)


def _references(draft: Draft) -> Iterator[Problem]:
    """A layer's field named ``vip``, ``network`` or ``node`` must refer to an existing one. That includes
    plurals and names with such a suffix."""
    known = {"vip": list(draft.vips), "network": list(draft.networks),
             "node": [node.name for node in draft.nodes]}
    for layer, settings in draft.layers.items():
        if not is_dataclass(settings):
            continue
        for item in fields(settings):
            kind = item.name.rpartition("_")[2].removesuffix("s")
            value = getattr(settings, item.name)
            if isinstance(value, Mapping):   # it defines names, and refers to none
                continue
            for name in (value if isinstance(value, tuple) else (value,)) if kind in known else ():
                if name and name not in known[kind]:
                    yield Problem(("layers", layer, item.name),
                                  f"{item.name} of layer {layer} is {name}, and there is no such {kind}",
                                  proposal(str(name), known[kind]))


RULES: tuple[Callable[[Draft], Iterator[Problem]], ...] = (
    *addresses.RULES, _quorum, _too_many, _group_name, _domains, _references, membership.membership,
    platform.platform, roles.roles,
)


def broken_rules(draft: Draft) -> Iterator[Problem]:
    """The problems that all rules find."""
    for rule in RULES:
        yield from rule(draft)


def advice(cluster: Cluster) -> tuple[Finding, ...]:
    """Warnings about a valid cluster: single points of failure, and settings without effect."""
    if cluster.sites is None:
        return (*single_points_of_failure(cluster), *usage_warnings(cluster))
    first, second = (advice(cluster.sites.clusters[name]) for name in SITES)
    return (*first, *(replace(each, summary=f"at the second site, {each.summary}", where=second_site.KEY)
                      for each in second if each not in first),
            *(Finding(Severity.WARNING, f"the standby gets no copy of {what}",
                      "keep those data in Ceph's RBD, or copy them yourself", where=second_site.KEY)
              for what in second_site.never_copied(cluster.sites.clusters[cluster.sites.primary])))
