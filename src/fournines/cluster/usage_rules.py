"""Rules about VIPs and networks that a valid cluster would not use, or would use unsafely.

Earlier versions of Fournines accepted such files, and those files must stay valid. They all have
``release: zed``, so a mistake is a warning there and an error on later releases.
"""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.document import Problem
from fournines.cluster.topology import INTERNAL, PUBLIC, Cluster
from fournines.findings import Finding, Severity

_LENIENT_RELEASE = "zed"
_ON_SERVICE_VIP = ("database", "messaging", "cache")


def usage_errors(cluster: Cluster) -> list[Problem]:
    """The problems for which the file is refused."""
    return [*_unused_fqdns(cluster), *(_mistakes(cluster) if cluster.release != _LENIENT_RELEASE else ())]


def usage_warnings(cluster: Cluster) -> Iterator[Finding]:
    """The problems that are only reported."""
    for problem in (*_mistakes(cluster), *_unused_networks(cluster)):
        yield Finding(Severity.WARNING, problem.what, problem.instead, where=cluster.name)


def _mistakes(cluster: Cluster) -> Iterator[Problem]:
    if cluster.vips:
        yield from _exposed_backends(cluster)
        yield from _unused_public_vip(cluster)
        yield from _ignored_vip_settings(cluster)


def _exposed_backends(cluster: Cluster) -> Iterator[Problem]:
    """Without a VIP named internal, services use the first one, which may be meant for the outside."""
    first = cluster.service_vip
    others = [vip for vip in cluster.vips.values() if vip is not first]
    inside = [vip for vip in others if vip.network == "management"]
    exposed = (first.name == PUBLIC and others) or (first.network != "management" and inside)
    if first.name != INTERNAL and exposed:
        layers = [layer for layer in _ON_SERVICE_VIP if layer in cluster.layers]
        yield Problem(("vips", first.name),
                      f"no VIP is named internal, so {', '.join(layers) or 'the services'} would be served "
                      f"on the first, {first.name} ({first.address})",
                      f"rename VIP {(inside or others)[0].name} to internal", at_key=True)


def _unused_public_vip(cluster: Cluster) -> Iterator[Problem]:
    named = any(getattr(settings, "vip", "") == PUBLIC for settings in cluster.layers.values())
    if PUBLIC in cluster.vips and not (cluster.public_vip or named or cluster.service_vip.name == PUBLIC):
        yield Problem(("vips", PUBLIC), "VIP public serves nothing, because the APIs are not behind a load "
                      "balancer", "remove it, or use layer loadbalancer with active-active APIs", at_key=True)


def _ignored_vip_settings(cluster: Cluster) -> Iterator[Problem]:
    service = cluster.service_vip.name
    for layer, settings in cluster.layers.items():
        vip = getattr(settings, "vip", "")
        if vip not in ("", service) and cluster.pattern(layer) == "active-active":
            yield Problem(("layers", layer, "vip"), f"vip of layer {layer} has no effect with pattern "
                          f"active-active, which uses VIP {service}", f"remove vip: {vip}", at_key=True)


def _unused_fqdns(cluster: Cluster) -> Iterator[Problem]:
    for vip in cluster.vips.values():
        if vip.fqdn and vip is not cluster.public_vip:
            yield Problem(("vips", vip.name, "fqdn"),
                          f"VIP {vip.name} has an fqdn, which only a separate public VIP uses",
                          "remove fqdn, or write two VIPs, internal and public, with layer loadbalancer",
                          at_key=True)


def _unused_networks(cluster: Cluster) -> Iterator[Problem]:
    """A misnamed replication network would silently leave that traffic on management."""
    used = {"management", *(vip.network for vip in cluster.vips.values())}
    used |= {getattr(settings, name) for settings in cluster.layers.values()
             for name in dir(settings) if name.endswith("network")}
    for name in cluster.networks if "replication" not in cluster.networks else ():
        if name not in used:
            yield Problem(("networks", name), f"no layer or VIP uses network {name}, and replication runs "
                          "over management", "name it replication if it is meant for that")
