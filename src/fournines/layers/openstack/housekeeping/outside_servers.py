"""A warning for each server outside the cluster that the services use, and that does not reply."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.predicate import Evaluation, OnEvery
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.scripts import source
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.cluster.topology import Cluster
from fournines.findings import Severity
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings

PROBE = "api.outside servers"
_REPLY_S = 3


@dataclass(frozen=True, slots=True)
class Replies:
    """The server replies to this node."""

    title: str
    url: str
    """As ``node/outside_servers.py`` takes it."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        problems = snapshot.value(node, PROBE)
        if isinstance(problems, dict):
            truth, because = not problems[self.url], problems[self.url] or str(self)
        else:
            truth, because = None, str(problems)
        return Evaluation(truth, f"{node}: {because}", ((node, f"{PROBE}.{self.url}", because),))

    def __str__(self) -> str:
        return f"{self.title} replies"


@replies.json_text("not the output of outside_servers.py")
def parse_problems(problems: Any) -> dict[str, str]:
    """By URL."""
    return dict(problems)


def _servers(cluster: Cluster) -> Iterator[Replies]:
    spec = settings.spec_of(cluster)
    for domain in spec.ldap_domains.values():
        yield from (Replies(f"the LDAP server {url}", url) for url in domain.urls)
    if provider := spec.openid_connect:
        yield Replies(f"the OpenID provider {provider.issuer}", provider.metadata_url)
    for store in (*spec.volume_backends.values(), spec.volume_backups):
        if store and store.nfs:
            host = store.nfs.partition(":")[0]
            yield Replies(f"the NFS server {host}", f"nfs://{host}")


def _resolvers(cluster: Cluster) -> Iterator[Replies]:
    """The cluster's own names are in /etc/hosts, so only those of outside servers need DNS."""
    hosts = [urlsplit(server.url).hostname for server in _servers(cluster)]
    for host in (*hosts, *settings.spec_of(cluster).web_download_hosts):
        if host and not host.replace(".", "").isdigit():
            yield Replies(f"every DNS resolver for {host}", f"dns://{host}")


def contribute(site: Site) -> Contribution:
    """Warnings, so that the cluster can be operated while such a server is away."""
    servers = dict.fromkeys((*_servers(site.cluster), *_resolvers(site.cluster)))
    if not servers:
        return Contribution()
    request = Run((*NODE_PYTHON, "-", str(_REPLY_S), *(server.url for server in servers)),
                  stdin=source("openstack", "outside_servers.py"), timeout_s=20.0)
    return Contribution(
        probes=(Probe(PROBE, dict.fromkeys(site.controllers, request), parse_problems, costly=True),),
        invariants=tuple(Invariant(str(server), OnEvery(site.controllers, server),
                                   "check that server, and the route and firewalls between it and that node",
                                   Severity.WARNING) for server in servers))
