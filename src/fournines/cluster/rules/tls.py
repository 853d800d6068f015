"""Rules about the ``tls`` section: what it can be combined with."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.document import Problem
from fournines.cluster.topology import PUBLIC, Cluster
from fournines.distros import PLATFORMS
from fournines.findings import Finding, Severity


def tls_errors(cluster: Cluster) -> Iterator[Problem]:
    """The combinations for which the file is refused."""
    tls = cluster.tls
    if not tls.apis:
        return
    for layer in ("host", "loadbalancer"):
        if layer not in cluster.layers:
            yield Problem(("tls",), f"tls needs the layer {layer}", f"add {layer}: under layers", at_key=True)
    if cluster.pattern("api") == "active-passive":
        yield Problem(("tls",), "tls needs active-active APIs, because HAProxy terminates it",
                      "remove tls, or remove pattern: active-passive from layer api", at_key=True)
    if tls.backends and not cluster.platform.release.backend_tls:
        yield Problem(("tls", "backends"), f"release {cluster.release} has TLS only for the API endpoints",
                      f"remove backends, or use release {PLATFORMS[0].release.name}")
    elif tls.backends:
        yield from (Problem(("tls",), f"the active-passive layer {layer} has no TLS",
                            "write backends: false under tls, which encrypts only the API endpoints, or make "
                            f"{layer} active-active", at_key=True)
                    for layer in ("database", "messaging") if cluster.pattern(layer) == "active-passive")
    if "api" not in cluster.layers:
        yield from _without_apis(cluster)
    elif PUBLIC in tls.own and cluster.public_vip is None:
        yield Problem(("tls", PUBLIC), "the public certificate is unused without a separate VIP named public",
                      "write it under internal, which serves all endpoints, or add that VIP", at_key=True)


def _without_apis(cluster: Cluster) -> Iterator[Problem]:
    for name in cluster.tls.own:
        yield Problem(("tls", name), f"the {name} certificate is unused without the layer api",
                      f"remove {name}, or add api: under layers", at_key=True)
    if not cluster.tls.backends:
        yield Problem(("tls",), "tls encrypts nothing without the layer api and without TLS for back ends",
                      "remove tls, or add api: under layers", at_key=True)


def tls_warnings(cluster: Cluster) -> Iterator[Finding]:
    """A cluster that could have TLS and has none."""
    if not cluster.tls.apis and "api" in cluster.layers:
        possible = "loadbalancer" in cluster.layers and cluster.pattern("api") != "active-passive"
        yield Finding(Severity.WARNING, "passwords and tokens cross the network in plain text",
                      "add tls: {}" if possible else
                      "keep the networks private, or use active-active APIs and add tls: {}", where="tls")
