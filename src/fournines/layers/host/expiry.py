"""How long the installed certificates remain valid."""

from __future__ import annotations

import re
import ssl
import time
from collections.abc import Iterator

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Fact, OnEvery, Test
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.cluster.tls.settings import WARNING_DAYS
from fournines.cluster.topology import Cluster, Node
from fournines.findings import Severity
from fournines.layers import tls

_DAY_S = 86400
_PRINT_CHAIN = 'openssl crl2pkcs7 -nocrl -certfile "$1" | openssl pkcs7 -print_certs -noout -text'


def _certificates(cluster: Cluster) -> Iterator[tuple[str, str, tuple[Node, ...]]]:
    """The name, path and nodes of each."""
    yield "node", tls.NODE.certificate, cluster.nodes
    for name in tls.endpoints(cluster):
        yield name, tls.endpoint_path(name), cluster.controllers


def _probe(name: str) -> str:
    return f"tls.{name}_certificate_days"


def parse_days(reply: JsonValue) -> int:
    """The whole days until the first certificate of a chain expires. Negative once it has."""
    ends = re.findall(r"^ +Not After : (.+)$", str(reply.get("stdout")) if isinstance(reply, dict) else "",
                      re.MULTILINE)
    if not ends:
        raise Unreadable("the file has no certificate")
    return int((min(map(ssl.cert_time_to_seconds, ends)) - time.time()) // _DAY_S)


def probes(cluster: Cluster) -> Iterator[Probe]:
    """openssl prints only the certificates of a file, so its key stays on the node."""
    for name, path, nodes in _certificates(cluster):
        request = Run(("sh", "-c", _PRINT_CHAIN, "sh", path), timeout_s=10.0)
        yield Probe(_probe(name), {node.name: request for node in nodes}, parse_days)


def invariants(cluster: Cluster) -> Iterator[Invariant]:
    """A warning well before a certificate expires, and an error after."""
    for name, _, nodes in _certificates(cluster):
        own, names = cluster.tls.own.get(name), tuple(node.name for node in nodes)
        remedy = (f"renew {own.certificate}" if own else "run fournines rotate certificates") + (
            ", then run fournines apply")
        yield Invariant(f"the {name} certificate has not expired",
                        OnEvery(names, Fact(_probe(name), test=Test.GE, wanted=0)), remedy)
        yield Invariant(f"the {name} certificate is valid for {WARNING_DAYS} more days",
                        OnEvery(names, Fact(_probe(name), test=Test.GE, wanted=WARNING_DAYS)), remedy,
                        Severity.WARNING)
