"""Rules about settings that a valid cluster would ignore, or could not use safely.

Earlier versions of Fournines accepted such files, and those files must stay valid. They all have
``release: zed``, so a mistake is a warning there and an error on later releases.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from pathlib import PurePosixPath

from fournines.cluster import sizes
from fournines.cluster.config.combinations import missing_filters
from fournines.cluster.config.names import name_warnings
from fournines.cluster.config.recovery import config_warnings
from fournines.cluster.config.rules import options_of_pins
from fournines.cluster.config.types import value_warnings
from fournines.cluster.document import Problem, setting_name
from fournines.cluster.rules.capacity import capacity_risks
from fournines.cluster.rules.failure_domains import similar_domains
from fournines.cluster.rules.firewall import firewall_errors
from fournines.cluster.rules.groups import empty_groups
from fournines.cluster.rules.hardware import hardware_risks
from fournines.cluster.rules.interfaces import bridged_logins
from fournines.cluster.rules.membership import BMC_AGENT
from fournines.cluster.rules.services import IMAGES_MOUNT, incomplete_services
from fournines.cluster.rules.system import system_risks
from fournines.cluster.topology import INTERNAL, PUBLIC, Cluster
from fournines.cluster.wheels import wheel_warnings
from fournines.findings import Finding, Severity

_LENIENT_RELEASE = "zed"
_BMC_ADDRESS = {"ip", "ipaddr", "plug", "port"}
_ON_SERVICE_VIP = ("database", "messaging", "cache")
_ONLY_WITH_PATTERN = {
    ("database", "volume"): "active-passive", ("messaging", "volume"): "active-passive",
    ("database", "gcache_mib"): "active-active", ("database", "applier_threads"): "active-active",
    ("database", "serve_as_donor"): "active-active",
}
_REPLACED_BY = {("host", "time_pool"): "time_servers", ("messaging", "memory_share"): "memory_limit_mb"}


def usage_errors(cluster: Cluster) -> list[Problem]:
    """The problems for which the file is refused."""
    mistakes = () if cluster.release == _LENIENT_RELEASE else (*unsafe_mistakes(cluster), *_mistakes(cluster))
    return [*_unused_fqdns(cluster), *firewall_errors(cluster), *mistakes]


def usage_warnings(cluster: Cluster) -> Iterator[Finding]:
    """The problems that are only reported."""
    problems = (*_mistakes(cluster), *_unused_networks(cluster), *incomplete_services(cluster),
                *similar_domains(cluster), *system_risks(cluster),
                *hardware_risks(cluster), *config_warnings(cluster), *value_warnings(cluster),
                *capacity_risks(cluster), *bridged_logins(cluster), *wheel_warnings(cluster),
                *options_of_pins(cluster), *name_warnings(cluster), *missing_filters(cluster),
                *empty_groups(cluster), *_unsent_alerts(cluster))
    return map(as_warning, dict.fromkeys(problems))   # the members of a group have the same ones


def as_warning(problem: Problem) -> Finding:
    """The problem as a warning that names its setting."""
    return Finding(Severity.WARNING, problem.what, problem.instead, where=setting_name(problem.path))


def unsafe_mistakes(cluster: Cluster) -> Iterator[Problem]:
    """Those that lose images or expose the back ends. On zed the file opens, but cannot be applied."""
    yield from _hidden_brick(cluster)
    if cluster.vips:
        yield from _exposed_backends(cluster)


def _mistakes(cluster: Cluster) -> Iterator[Problem]:
    yield from _bmcs_without_address(cluster)
    yield from _ignored_settings(cluster)
    if cluster.vips:
        yield from _unused_public_vip(cluster)
        yield from _ignored_vip_settings(cluster)


def _unsent_alerts(cluster: Cluster) -> Iterator[Problem]:
    monitoring = cluster.specs.monitoring
    if "monitoring" in cluster.layers and not (monitoring.mail or monitoring.webhooks):
        yield Problem(("layers", "monitoring"), "alerts reach no one", "write mail or webhooks")


def _hidden_brick(cluster: Cluster) -> Iterator[Problem]:
    brick = cluster.specs.images.brick
    if PurePosixPath(brick).is_relative_to(IMAGES_MOUNT):
        yield Problem(("layers", "images", "brick"), f"brick {brick} is inside {IMAGES_MOUNT}, where its "
                      "volume is mounted", "write a directory elsewhere, such as /srv/fournines/images")


def _bmcs_without_address(cluster: Cluster) -> Iterator[Problem]:
    devices = cluster.specs.membership.fencing
    for index, device in enumerate(() if isinstance(devices, str) else devices):
        missing = [name for name in device.nodes or (node.name for node in cluster.controllers)
                   if not _BMC_ADDRESS & {*device.parameters, *device.nodes.get(name, {})}]
        if missing and BMC_AGENT.fullmatch(device.agent):
            yield Problem(("layers", "membership", "fencing", index),
                          f"{device.agent} has no BMC address for {', '.join(missing)}",
                          f"write nodes: {{{missing[0]}: {{ip: ADDRESS}}}} with an entry for each node")


def _ignored_settings(cluster: Cluster) -> Iterator[Problem]:
    """Settings that differ from their default, although the pattern or another setting leaves them unused."""
    derived = {size.name: size.derived(cluster) for size in sizes.ALL}
    for layer, settings in cluster.layers.items():
        for item in fields(settings) if is_dataclass(settings) else ():
            pattern, other = _ONLY_WITH_PATTERN.get((layer, item.name)), _REPLACED_BY.get((layer, item.name))
            if pattern and pattern != cluster.pattern(layer):
                cause = f"pattern {cluster.pattern(layer)}"
            elif other and getattr(settings, other):
                cause = other
            else:
                continue
            if getattr(settings, item.name) not in (item.default, derived.get(f"{layer}.{item.name}")):
                yield Problem(("layers", layer, item.name), f"{item.name} of layer {layer} has no effect "
                              f"with {cause}", f"remove {item.name}", at_key=True)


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
    named = any(cluster.specs.vip(layer) == PUBLIC for layer in cluster.layers)
    if PUBLIC in cluster.vips and not (cluster.public_vip or named or cluster.service_vip.name == PUBLIC):
        yield Problem(("vips", PUBLIC), "VIP public serves nothing, because the APIs are not behind a load "
                      "balancer", "remove it, or use layer loadbalancer with active-active APIs", at_key=True)


def _ignored_vip_settings(cluster: Cluster) -> Iterator[Problem]:
    service = cluster.service_vip.name
    for layer in cluster.layers:
        vip = cluster.specs.vip(layer)
        if vip not in ("", service) and cluster.pattern(layer) == "active-active":
            yield Problem(("layers", layer, "vip"), f"vip of layer {layer} has no effect with pattern "
                          f"active-active, which uses VIP {service}", f"remove vip: {vip}", at_key=True)


def _unused_fqdns(cluster: Cluster) -> Iterator[Problem]:
    owners = {node.fqdn: f"node {node.name}" for node in cluster.nodes}
    for vip in (each for each in cluster.vips.values() if each.fqdn):
        path, internal = ("vips", vip.name, "fqdn"), vip is cluster.service_vip
        if vip is not cluster.public_vip and not (internal and cluster.pattern("api") == "active-active"):
            yield Problem(path, f"VIP {vip.name} has an fqdn, but no API endpoint behind a load balancer",
                          "remove fqdn; the VIPs internal and public may have one", at_key=True)
        elif internal and "host" not in cluster.layers:
            yield Problem(path, f"the fqdn of VIP {vip.name} needs layer host, which writes it to /etc/hosts",
                          "write host: under layers", at_key=True)
        elif vip.fqdn in owners:
            yield Problem(path, f"{vip.fqdn} is also the name of {owners[vip.fqdn]}",
                          "give each address its own name")
        owners[vip.fqdn] = f"VIP {vip.name}"


def _unused_networks(cluster: Cluster) -> Iterator[Problem]:
    """A misnamed replication network would silently leave that traffic on management."""
    used = {"management", "replication", *(vip.network for vip in cluster.vips.values())}
    used |= {getattr(settings, name) for settings in cluster.layers.values()
             for name in dir(settings) if name.endswith("network")}
    for name in (name for name in cluster.networks if name not in used):
        if "replication" in cluster.networks:
            yield Problem(("networks", name), f"no layer or VIP uses network {name}, so it carries nothing",
                          "remove it, or name it as public_network of layer ceph")
        else:
            yield Problem(("networks", name), f"no layer or VIP uses network {name}, and replication runs "
                          "over management", "name it replication if it is meant for that")
