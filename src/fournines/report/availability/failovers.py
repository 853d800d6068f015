"""The single failures that a service survives with a gap, and the measurements that apply to each."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from fournines.audit.spof.model import VIP, Component, DependencyModel, ModelService, Way
from fournines.cluster.topology import Cluster
from fournines.layers.openstack.services import SERVICES
from fournines.report.availability.measurements import (
    DATABASE,
    FLOATING_IPS,
    KEYSTONE,
    MESSAGING,
    SERVICE_OF_LAYER,
    Failure,
    Measurement,
    roles_of,
)
from fournines.report.availability.rates import PROCESS, Rates

_APIS = frozenset(service.name for service in SERVICES)


@dataclass(frozen=True, slots=True)
class Failover:
    """A class of failures with the same gap."""

    failure: Failure
    subject: str = ""
    """The network of a link, or the service of a process."""
    roles: frozenset[str] = field(default_factory=frozenset)
    """The roles of the node that fails or loses its link."""

    def is_measured_by(self, measurement: Measurement) -> bool:
        """The drill's target must have had all these roles. A cut of all links stands for a cut of each."""
        return (measurement.failure is self.failure and self.roles <= measurement.roles
                and (not measurement.subjects or self.subject in measurement.subjects))

    def __str__(self) -> str:
        node = "+".join(sorted(self.roles)) + " node"
        return {Failure.NODE: f"{node} loss",
                Failure.LINK: f"{self.subject} link loss ({node})",
                Failure.PARTITION: "network partition",
                Failure.PROCESS: f"process failure in {label(self.subject)}"}[self.failure]


def label(service: str) -> str:
    """A service's name on the screen."""
    return "the VIP" if service == VIP else service


def failovers_a_year(cluster: Cluster, model: DependencyModel, service: ModelService,
                     fatal: Sequence[Component],
                     rates: Rates) -> dict[Failover, float]:
    """How often each class of failure hits the service. ``fatal`` are its single points of failure."""
    involved = _involved(model, service)
    found: dict[Failover, float] = {}
    for component in model.components:
        if component not in fatal:
            for failover in dict.fromkeys(_caused_by(component, cluster, model, involved)):
                found[failover] = found.get(failover, 0.0) + rates.of(component.kind).failures_a_year
    for each in involved:
        if each.name in {*SERVICE_OF_LAYER.values(), *_APIS, FLOATING_IPS}:
            instances = 1 if each.way is Way.ONE else len(each.hosts)
            found[Failover(Failure.PROCESS, each.name)] = instances * rates.of(PROCESS).failures_a_year
    return found


def _involved(model: DependencyModel, service: ModelService) -> list[ModelService]:
    """The service and all that its clients depend on, which includes the load balancer and Keystone."""
    names = {service.name}
    if service.name in _APIS:
        names.add(KEYSTONE)
    if service.name in (DATABASE, MESSAGING) and service.way is not Way.ONE:
        names.add(VIP)
    for each in reversed(model.services):   # dependencies come first
        if each.name in names:
            names.update(each.needs)
    return [each for each in model.services if each.name in names]


def _caused_by(component: Component, cluster: Cluster, model: DependencyModel,
               involved: Sequence[ModelService]) -> Iterator[Failover]:
    """Nothing for a component with an alternative, such as one of two power feeds."""
    alone = frozenset((component,))
    if component.kind == "connection":
        yield Failover(Failure.PARTITION)
    for service in involved:
        for name in service.hosts:
            roles = roles_of(cluster.node(name))
            if alone in model.stands_on[name]:
                yield Failover(Failure.NODE, roles=roles)
                continue
            for network in (*service.access, *service.networks):
                if alone in model.reaches.get((name, network), ()):
                    yield Failover(Failure.LINK, network, roles)
