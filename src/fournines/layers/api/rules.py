"""What the API layer requires of the rest of the cluster file."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.topology import Cluster
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.layers import oslo
from fournines.layers.api import settings
from fournines.layers.api.services import chosen, descriptions
from fournines.layers.api.services.service import ApiService


def check(cluster: Cluster) -> None:
    """Raise ClusterFileError with every problem."""
    problems = [*_missing_layers(cluster), *_services(cluster)]
    vip = settings.spec_of(cluster).vip
    if settings.is_active_passive(cluster) and vip not in ("", *cluster.vips):
        problems.append((f'layer api has vip "{vip}", and there is no such VIP',
                         f"write one of: {', '.join(cluster.vips)}"))
    if problems:
        raise ClusterFileError([Finding(Severity.ERROR, problem, remedy, where="layers.api")
                                for problem, remedy in problems])


def _missing_layers(cluster: Cluster) -> Iterator[tuple[str, str]]:
    """A load balancer is needed wherever the APIs, the database or the cache have several members."""
    is_active_passive = settings.is_active_passive(cluster)
    balanced = not is_active_passive or any(layer in cluster.layers and not oslo.one_address(cluster, layer)
                                            for layer in ("database", "cache"))
    for name, is_needed in (("database", True), ("membership", is_active_passive),
                            ("loadbalancer", balanced)):
        if is_needed and name not in cluster.layers:
            yield f"the layer api needs the layer {name}", f"add {name}: {{}} under layers"


def _services(cluster: Cluster) -> Iterator[tuple[str, str]]:
    named = settings.spec_of(cluster).services
    for service in chosen(cluster):
        if settings.is_active_passive(cluster) and not service.agent:
            yield _without_agent(service)
            continue
        yield from ((f"the service {service.name} needs the layer {name}", f"add {name}: under layers")
                    for name in service.needs_layers if name not in cluster.layers)
        yield from ((f"the service {service.name} needs the service {name}", f"add {name} to services")
                    for name in service.needs_services if name not in named)
    if "glance" in named and {"ceph", "images"} <= cluster.layers.keys():
        yield ("the layers ceph and images would both store Glance's images",
               "remove one. Existing images are not moved to Ceph: download them first and upload them again")


def _without_agent(service: ApiService) -> tuple[str, str]:
    """Only the HA Guide's services have resource agents, and not in the variants of a cloud."""
    is_variant = any(each.agent for each in descriptions(service.name))
    layer = f" with the layer {service.needs_layers[0]}" if is_variant else ""
    return (f"the service {service.name}{layer} has no resource agent, so it cannot be active-passive",
            f"remove pattern: active-passive from layer api, or {service.name} from its services")
