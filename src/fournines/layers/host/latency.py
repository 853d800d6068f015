"""The warning that controllers in different racks are too far apart."""

from __future__ import annotations

import re
from collections.abc import Mapping

from fournines.blueprint import replies
from fournines.blueprint.check import Check
from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.predicate import OnEvery
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.cluster.racks import LONGEST_ROUND_TRIP_MS
from fournines.cluster.topology import Cluster
from fournines.findings import Severity

PROBE = "host.round trips"
NAME = f"a round trip between two controllers takes at most {LONGEST_ROUND_TRIP_MS:g} ms"
_CONNECTION = re.compile(r"([0-9.]+)\]?:[0-9]+ .* minrtt:([0-9.]+)")


def parse(printed: str, names: Mapping[str, str]) -> dict[str, float]:
    """The shortest round trip to each peer, in milliseconds. ``names`` has the peers by address.

    The kernel has measured them on the engines' own connections. The minimum does not grow with the load."""
    shortest: dict[str, float] = {}
    for line in printed.splitlines():
        found = _CONNECTION.search(line.split(maxsplit=3)[-1])
        if found and (peer := names.get(found[1])):
            shortest[peer] = min(float(found[2]), shortest.get(peer, float("inf")))
    return shortest


def _too_long(by_peer: dict[str, float], _node: str) -> str:
    return ", ".join(f"{took_ms:.0f} ms to {peer}" for peer, took_ms in sorted(by_peer.items())
                     if took_ms > LONGEST_ROUND_TRIP_MS)


def contribution(cluster: Cluster) -> Contribution:
    """Nothing unless the file puts controllers into different racks."""
    controllers = cluster.controllers
    if len({node.domains.get("rack") for node in controllers}) < 2:
        return Contribution()
    names = {str(address): node.name for node in controllers
             for address in (node.management, node.replication)}
    requests = {}
    for node in controllers:
        peers = " or ".join(f"dst {address}" for address, name in names.items() if name != node.name)
        requests[node.name] = Run(("ss", "--tcp", "--info", "--numeric", "--oneline", "--no-header",
                                   "state", "established", peers), timeout_s=10.0)
    return Contribution(
        probes=(Probe(PROBE, requests, replies.text(lambda printed: parse(printed, names))),),
        invariants=(Invariant(NAME, OnEvery(tuple(requests), Check(PROBE, dict, NAME, _too_long)),
                              "move the controllers closer together, and make a distant room a second site",
                              Severity.WARNING),))
