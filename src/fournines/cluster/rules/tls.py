"""Rules about the ``tls`` section: what it can be combined with."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.document import Problem
from fournines.cluster.tls.default import TLS
from fournines.cluster.topology import PUBLIC, Cluster
from fournines.distros import PLATFORMS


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
                      "write tls: false, or remove pattern: active-passive from layer api", at_key=True)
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


def tls_refusals(cluster: Cluster) -> Iterator[Problem]:
    """APIs that cannot have TLS, in a file that does not say so."""
    choices = cluster.choices
    is_covered = TLS.keys in choices.off or any(each.keys == TLS.keys for each in choices.undecided)
    if "api" in cluster.layers and not cluster.tls.apis and not is_covered:
        yield Problem(TLS.keys, "passwords and tokens would cross the network in plain text, because TLS "
                      "needs active-active APIs and the layers host and loadbalancer",
                      "use those, or keep the networks private and write tls: false")
