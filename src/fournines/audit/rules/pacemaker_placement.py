"""Pacemaker: constraints that are missing, or name the wrong resource."""

from __future__ import annotations

import re

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.pacemaker import clusters
from fournines.audit.systems.resources import Cluster
from fournines.findings import Severity

MANUAL = "Pacemaker Explained"
_CLONES = ("clone", "ms", "master")


def _texts(cloud: Cloud, cluster: Cluster) -> str:
    """The cluster's configuration as written: its model holds neither rule expressions nor patterns."""
    shown = {cluster.at.file, *(each.at.file for each in cluster.primitives),
             *(each.at.file for each in cluster.locations)}
    return "\n".join(file.text or "" for file in cloud.files if file.shown in shown)


@rule("PCM103", Severity.WARNING, Effect.OUTAGE, "A constraint names the resource inside a clone",
      consequence="The constraint does not apply to the clone as a whole: the dependent resource does not "
                  "follow the instances that still run.",
      fix="name the clone in the constraint", source=f"{MANUAL}, clone constraints")
def clone_child(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        named = [(each.id, each.at, (each.resource, each.with_resource)) for each in cluster.colocations]
        named += [(each.id, each.at, (each.first, each.then)) for each in cluster.orders]
        for id, at, names in named:
            for name in names:
                around = cluster.around(name)
                if around and around[0].kind in _CLONES:
                    yield Hit(at, f"{id} names {name}, which is cloned as {around[0].id}",
                              fix=f"name {around[0].id} instead of {name}")


@rule("PCM104", Severity.ERROR, Effect.OUTAGE, "A resource that no node may run",
      consequence="With symmetric-cluster=false a resource runs only where a location constraint allows it: "
                  "this one is never started.",
      fix="add a location constraint with a score of 0 or more for each node that may run it",
      source=f"{MANUAL}, asymmetrical opt-in clusters")
def nowhere_allowed(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        symmetric = cluster.setting("symmetric-cluster")
        if symmetric is None or not symmetric.off:
            continue
        known = {*cluster.resources, *(each.id for each in cluster.containers)}
        if (any(each.resource not in known for each in cluster.locations)
                or re.search(r"<rule\b|rsc-pattern|<resource_set\b", _texts(cloud, cluster))):
            continue   # patterns, sets, tags and rules may allow any resource
        allowed = {each.resource for each in cluster.locations
                   if each.ruled or not each.score.startswith("-")}
        for each in cluster.primitives:
            around = cluster.around(each.id)
            outermost = around[-1] if around else each
            if not each.fences and not allowed & cluster.inside(outermost.id):
                yield Hit(outermost.at, f"no location constraint allows {outermost.id} on any node")


@rule("PCM107", Severity.WARNING, Effect.OUTAGE, "Connectivity is measured and not used",
      consequence="ocf:pacemaker:ping only sets a node attribute: resources stay on a node that has lost its "
                  "network.",
      fix="add location NAME RESOURCE rule -inf: not_defined pingd or pingd lt 1",
      source=f"{MANUAL}, moving resources due to connectivity changes")
def unused_ping(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        pings = list(cluster.of_type("ping", "pingd"))
        if not pings or re.search(r"(?i)\brule\b", _texts(cloud, cluster)):
            continue
        for each in pings:
            name = each.parameter("name")
            if name is None or not name.text.startswith("#health"):   # node-health-strategy uses those
                yield Hit(each.at, f"no location rule uses the attribute of {each.id}")
