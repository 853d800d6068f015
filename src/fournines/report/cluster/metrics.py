"""A poll as Prometheus metrics. ``docs/reference/monitoring.md`` is generated from them."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime

from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from fournines.blueprint.capacity import Capacity, ZoneCapacity
from fournines.engine.status import State, Status
from fournines.engine.verify import Checked
from fournines.report.cluster.poll import Poll

Sample = tuple[Sequence[str], float]
"""The values of the labels, and the value."""


@dataclass(frozen=True, slots=True)
class _Recorded:
    last: Poll | None = None
    polls: int = 0
    failures: int = 0


class Metrics(Collector):
    """The metrics of the last poll. After a failed poll the cluster's metrics are absent, not old."""

    def __init__(self, cluster: str) -> None:
        self._cluster = cluster
        self._recorded = _Recorded()   # replaced as a whole, because scrapes read it in other threads
        self.registry = CollectorRegistry()
        self.registry.register(self)

    def record(self, poll: Poll) -> None:
        """Publish ``poll`` instead of the previous one."""
        before = self._recorded
        self._recorded = _Recorded(poll, before.polls + 1, before.failures + (poll.status is None))

    def as_text(self) -> str:
        """The text exposition format."""
        return generate_latest(self.registry).decode()

    def collect(self) -> Iterator[Metric]:
        """See ``Collector``."""
        recorded = self._recorded
        for name, text, value in (("polls", "Polls that have ended.", recorded.polls),
                                  ("poll_failures", "Polls that failed.", recorded.failures)):
            counter = CounterMetricFamily(f"fournines_{name}", text, labels=["cluster"])
            counter.add_metric([self._cluster], value)
            yield counter
        if (poll := recorded.last) is None:
            return
        yield self._gauge("poll_success", "1 if the last poll gave a result, even with unreachable nodes.",
                          (), [((), poll.status is not None)])
        yield self._gauge("poll_timestamp_seconds", "When the last poll ended.", (), [((), poll.ended_s)])
        yield self._gauge("poll_duration_seconds", "Duration of the last poll.", (), [((), poll.duration_s)])
        if poll.status is not None:
            yield from self._invariants(poll.checked)
            yield from self._availability(poll.status)
            yield from self._roles(poll.status)
            yield from self._redundancy(poll.status)
            yield from self._storage(poll.status)
            yield from self._standby(poll.status)
            yield from self._capacity(poll.status.capacity)
            yield self._gauge(
                "stuck_resource_seconds", "How long a tenant's stuck resource has been in its state. Only "
                "the oldest of each kind are listed.", ("kind", "id", "project", "host", "status"),
                (((resource.kind, resource.id, resource.project, resource.host, resource.status),
                  resource.for_s) for resource in poll.status.stuck))
            yield self._gauge(
                "server_down", "1 for each server that should run, and whose compute is dead or out for "
                "repair.", ("node", "id", "name", "project", "project_name"),
                (((server.node, server.id, server.name, server.project, server.project_name), 1)
                 for server in poll.status.down_servers or ()))

    def _invariants(self, checked: Sequence[Checked]) -> Iterator[Metric]:
        truths = [((item.invariant.name, item.invariant.severity.value), item.evaluation.truth)
                  for item in checked]
        yield self._gauge("invariant_holds", "1 if the invariant holds, 0 if it fails or is unknown.",
                          ("invariant", "severity"), ((labels, truth is True) for labels, truth in truths))
        yield self._gauge("invariant_unknown", "1 if the invariant could not be evaluated.",
                          ("invariant", "severity"), ((labels, truth is None) for labels, truth in truths))

    def _availability(self, status: Status) -> Iterator[Metric]:
        yield self._gauge("available", "1 if every service works, every layer has enough members and every "
                          "role has one holder.", (), [((), status.serves)])
        yield self._gauge("degraded", "1 if it serves, but a required invariant fails or is unknown.",
                          (), [((), status.state is State.DEGRADED)])
        yield self._gauge("service_available", "1 if clients can use the service, 0 if not or if unknown.",
                          ("service",), (((each.name,), each.holds is True) for each in status.services))
        yield self._gauge("service_unknown", "1 if the service could not be tested.", ("service",),
                          (((each.name,), each.holds is None) for each in status.services))

    def _roles(self, status: Status) -> Iterator[Metric]:
        yield self._gauge("role_holder", "1 for each node that holds the singleton role.", ("role", "node"),
                          (((role.name, node), 1) for role in status.singletons for node in role.holders))
        yield self._gauge("role_holders", "Nodes known to hold the singleton role. Normally 1.", ("role",),
                          (((role.name,), len(role.holders)) for role in status.singletons))
        yield self._gauge("role_unknown_candidates", "Nodes that may hold the role but did not answer.",
                          ("role",), (((role.name,), len(role.unknown)) for role in status.singletons))

    def _redundancy(self, status: Status) -> Iterator[Metric]:
        yield self._gauge("node_reachable", "1 if the node answered.", ("node",),
                          (((node,), node not in status.gone) for node in status.nodes))
        yield self._gauge("node_drained", "1 if the node is drained, even partly.", ("node",),
                          (((node,), node in status.drained) for node in status.nodes))
        yield self._gauge("node_out_for_repair", "1 if the compute was evacuated, and is not resumed yet.",
                          ("node",), (((node,), node in status.out_for_repair) for node in status.nodes))
        yield self._gauge("member_healthy", "1 if the layer's member is healthy, 0 if unhealthy or unknown.",
                          ("layer", "node"), (((item.layer, node), node not in item.unhealthy)
                                              for item in status.members
                                              for node in (*item.healthy, *item.unhealthy)))
        yield self._gauge("layer_failure_tolerance", "Members that may still fail. Negative if too few work.",
                          ("layer",), (((item.layer,), item.margin) for item in status.members))
        yield self._gauge("loss_stopped_layers", "Layers that losing this node or failure domain would stop.",
                          ("loss",), (((loss.what,), len(loss.stops)) for loss in status.losses))
        yield self._gauge("standby_test_timestamp_seconds",
                          "The last successful test of a standby mechanism, or 0 if there was none.",
                          ("mechanism",),
                          (((test.name,), datetime.fromisoformat(test.at).timestamp() if test.at else 0)
                           for test in status.self_tests))

    def _storage(self, status: Status) -> Iterator[Metric]:
        for name, text in (("used_bytes", "Space in use, with all replicas."),
                           ("size_bytes", "The size of all working disks."),
                           ("fullest_ratio", "How full the fullest disk is, from 0 to 1."),
                           ("absorbs_node_loss", "1 if the other nodes have room for any one's replicas. "
                                                 "Absent if no node's can be rebuilt.")):
            yield self._gauge(f"storage_{name}", text, ("storage",),
                              (((each.name,), value) for each in status.storage
                               if (value := getattr(each, name)) is not None))
        yield self._gauge("storage_health_check", "1 for each health check that is raised and not muted.",
                          ("storage", "check", "severity"),
                          (((each.name, check.code, check.severity.value), 1)
                           for each in status.storage for check in each.checks))

    def _standby(self, status: Status) -> Iterator[Metric]:
        yield self._gauge("standby_lag_seconds", "How far the standby site's copy of the `disks` or the "
                          "`control-plane` lags, at most. Infinite if none is known.", ("part",),
                          (((copy.part,), math.inf if copy.lag_s is None else copy.lag_s)
                           for copy in status.standby))
        yield self._gauge("standby_max_lag_seconds", "How far the cluster file lets it lag.", ("part",),
                          (((copy.part,), copy.max_lag_s) for copy in status.standby))
        yield self._gauge("standby_not_covered", "1 for each disk or kind of data that the standby site "
                          "lacks altogether.", ("name",),
                          (((name,), 1) for copy in status.standby for name in copy.not_covered))

    def _capacity(self, capacity: Capacity) -> Iterator[Metric]:
        parts = {"zones": capacity.zones, "pools": capacity.pools, "floating_ips": capacity.floating_ips}
        yield self._gauge("capacity_unknown", "1 if the capacity of `zones`, `pools` or `floating_ips` could "
                          "not be read. Their metrics are then absent.", ("part",),
                          (((name,), part is None) for name, part in parts.items()))
        yield from self._zones(capacity.zones or ())
        for name, text in (("used_bytes", "The data in a Ceph pool, without replicas."),
                           ("free_bytes", "How much more it can store. Pools on the same OSDs share this.")):
            yield self._gauge(f"pool_{name}", text, ("pool",),
                              (((pool.name,), getattr(pool, name)) for pool in capacity.pools or ()))
        for name, text in (("used", "Allocated addresses in an external network's pools, also of routers."),
                           ("free", "Addresses that are left for floating IPs.")):
            yield self._gauge(f"floating_ips_{name}", text, ("network", "id"),
                              (((each.network, each.id), getattr(each, name))
                               for each in capacity.floating_ips or ()))

    def _zones(self, zones: Sequence[ZoneCapacity]) -> Iterator[Metric]:
        yield self._gauge("zone_computes", "The computes of an availability zone, without simulated ones.",
                          ("zone",), (((zone.name,), zone.computes) for zone in zones))
        yield self._gauge("zone_computes_in_service", "The computes that are enabled and up.", ("zone",),
                          (((zone.name,), zone.in_service) for zone in zones))
        for name, text in (
                ("physical", "What the computes have of a Placement resource class, less what is reserved."),
                ("capacity", "The physical amount times the allocation ratios."),
                ("used", "The amount that is allocated to instances."),
                ("free", "The amount that is left on computes that are enabled and up."),
                ("free_after_loss", "What would be free after evacuating the largest compute. Negative if "
                                    "its instances do not fit.")):
            yield self._gauge(f"zone_{name}", text, ("zone", "resource"),
                              (((zone.name, resource.name), getattr(resource, name))
                               for zone in zones for resource in zone.resources))

    def _gauge(self, name: str, text: str, labels: Sequence[str], samples: Iterable[Sample]) -> Metric:
        gauge = GaugeMetricFamily(f"fournines_{name}", text, labels=["cluster", *labels])
        for values, value in samples:
            gauge.add_metric([self._cluster, *values], float(value))
        return gauge
