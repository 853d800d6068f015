"""Name resolution: what /etc/hosts makes of the names that cluster nodes use for each other."""

from __future__ import annotations

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.corosync import memberships
from fournines.audit.systems.services import are_addresses
from fournines.findings import Severity
from fournines.formats import hosts


@rule("COR051", Severity.ERROR, Effect.OUTAGE, "A node's name resolves to loopback, or may not resolve",
      consequence="Corosync binds to the loopback address, or cannot reach a peer, so no cluster forms.",
      fix="use IP addresses in ringN_addr, or map each name to its cluster address in /etc/hosts",
      source="corosync.conf(5), ringX_addr; github.com/corosync/corosync, issues 336 and 406")
def names_of_nodes(cloud: Cloud) -> Hits:
    tables = {file.node: (file, document) for file, document in cloud.documents(hosts.Document)}
    for membership in memberships(cloud):
        if membership.file.node not in tables or len(membership.nodes) < 2:
            continue
        file, document = tables[membership.file.node]
        resolved = {name: entry for entry in reversed(document.entries) for name in entry.names}
        named = [entry for node in membership.nodes for entry in node.entries
                 if entry.key.endswith("_addr") and not are_addresses((entry.value,))]
        some_listed = any(entry.value in resolved for entry in named)
        for entry in named:
            found = resolved.get(entry.value)
            if found is not None and found.address.is_loopback:
                yield Hit(file.at(found.line), f"{entry.value} resolves to {found.address}, and Corosync "
                                               f"uses that name as {entry.key}")
            elif found is None and some_listed:   # DNS may still know it
                yield Hit(membership.file.at(entry.line), f"{entry.value} is missing from /etc/hosts, which "
                                                          "lists other nodes", Severity.INFO)
