"""The warning that instances would get a loopback address as their name server.

Without ``[ovn] dns_servers``, Neutron gives a subnet without name servers those of its own resolv.conf.
"""

from __future__ import annotations

import re

from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.predicate import Fact, OnEvery
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.findings import Severity
from fournines.layers.layer import Site

PROBE = "api.loopback_name_servers"


def parse_loopback(reply: JsonValue) -> tuple[str, ...]:
    """The loopback addresses in resolv.conf, such as systemd-resolved's."""
    if not isinstance(reply, dict):
        raise Unreadable("not the output of a command")
    return tuple(re.findall(r"(?m)^nameserver\s+(127\.\S+|::1)\s*$", str(reply.get("stdout", ""))))


def contribute(site: Site) -> Contribution:
    """Only for the controllers on which the option is not set."""
    cluster = site.cluster
    nodes = tuple(node.name for node in cluster.controllers if not any(
        (each.service, each.section, each.name) == ("neutron", "ovn", "dns_servers")
        for each in (*cluster.config, *node.config)))
    if "ovn" not in cluster.layers or not nodes:
        return Contribution()
    request = Run(("cat", "/etc/resolv.conf"), check=False)
    return Contribution(
        probes=(Probe(PROBE, dict.fromkeys(nodes, request), parse_loopback),),
        invariants=(Invariant("instances get no loopback address as their name server",
                              OnEvery(nodes, Fact(PROBE, wanted=())),
                              "write neutron: {ovn: {dns_servers: [ADDRESS]}} under config",
                              Severity.WARNING),))
