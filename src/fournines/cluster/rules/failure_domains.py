"""Warnings about a rack, power feed or switch whose failure would take the cluster down."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from itertools import combinations

from fournines.cluster import racks
from fournines.cluster.document import Path, Problem
from fournines.cluster.schema import USUAL_DOMAINS
from fournines.cluster.topology import Cluster
from fournines.findings import Finding, Severity


def single_points_of_failure(cluster: Cluster) -> tuple[Finding, ...]:
    """A warning for each failure domain that holds a majority, two votes at once, or two networks, and for
    each other rack that the recovery target does not cover."""
    return (*_shared_domains(cluster), *_needed_racks(cluster), *_beside_a_voter(cluster),
            *_shared_switch(cluster))


def similar_domains(cluster: Cluster) -> Iterator[Problem]:
    """Names that differ only in case, punctuation or leading zeros count as separate failure domains."""
    written: list[tuple[Path, str, str]] = []
    for index, node in enumerate(cluster.nodes):
        for kind, value in node.domains.items():
            key = (kind,) if kind in USUAL_DOMAINS else ("domains", kind)
            written.append((("nodes", index, *key), kind, value))
    written += [(("networks", name, "switch"), "switch", each.switch)
                for name, each in cluster.networks.items()]
    spellings: dict[tuple[str, ...], list[str]] = {}
    for path, kind, value in written:
        for name in filter(None, value.split("+")):
            parts = (part.lstrip("0") for part in re.findall(r"[a-z]+|[0-9]+", name.lower()))
            seen = spellings.setdefault((kind, *parts), [name])
            if name not in seen:
                seen.append(name)
                yield Problem(path,
                              f"{seen[0]} and {name} may be one {kind}, but count as two failure domains",
                              f"write {seen[0]} for both, or names that differ clearly")


def _shared_domains(cluster: Cluster) -> Iterator[Finding]:
    count, enough = len(cluster.voters), racks.votes_needed(cluster)
    members = Counter((kind, value) for node in cluster.voters for kind, value in node.domains.items())
    for (kind, value), shared in members.items():
        if "+" in value:
            continue   # either of two suffices
        if count > 1 and count - shared < enough:
            who = "every node is" if shared == count else f"{shared} of {count} nodes are"
            yield Finding(Severity.WARNING, f"{who} on {kind} {value}: when it fails, no majority is left",
                          f"spread the nodes over at least three values of {kind}", where=cluster.name)


def _needed_racks(cluster: Cluster) -> Iterator[Finding]:
    """The loss of a rack with one node is that of the node."""
    for rack, nodes in racks.racks(cluster).items():
        if len(nodes) > 1 and not racks.has_majority(cluster, rack):
            for what, remedy in racks.losses(cluster, rack):
                yield Finding(Severity.WARNING, f"the recovery target does not cover rack {rack}: {what}",
                              remedy, where=cluster.name)


def _beside_a_voter(cluster: Cluster) -> Iterator[Finding]:
    """An arbitrator must not share a failure domain with a member. If that would lose the majority, it has
    already been reported."""
    for node in cluster.arbitrators if cluster.arbitrated else ():
        for kind, value in node.domains.items():
            beside = [each.name for each in cluster.controllers if each.domains.get(kind) == value]
            enough = len(cluster.controllers) - len(beside) > len(cluster.voters) // 2
            if "+" not in value and beside and enough:
                yield Finding(Severity.WARNING, f"arbitrator {node.name} is on {kind} {value} with "
                              f"{', '.join(beside)}: when it fails, both votes are lost at once",
                              f"move it to another {kind}", where=cluster.name)


def _shared_switch(cluster: Cluster) -> Iterator[Finding]:
    networks = [network for network in cluster.networks.values() if network.switch]
    for one, other in combinations(networks, 2):
        if one.switch == other.switch and "+" not in one.switch:
            yield Finding(Severity.WARNING, f"networks {one.name} and {other.name} are both on switch "
                          f"{one.switch}: when it fails, the nodes lose both at once",
                          "put them on two switches", where=cluster.name)
