"""The cloud watches itself: Prometheus and Alertmanager on each controller, and exporters on all nodes."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from fournines.blueprint.contribution import Contribution, Exchange, SecretKind, SecretNeed
from fournines.blueprint.predicate import Fact, Predicate
from fournines.blueprint.steps import Gate, Service, restart_of, start_of
from fournines.blueprint.unit_active import active
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster, Node
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Lifecycle, Skip, Stop, Upgrade
from fournines.layers.monitoring import alertmanager, exporters, health, ports, prometheus
from fournines.layers.monitoring.daemon import Daemon
from fournines.layers.monitoring.spec import MAIL_SECRET, MonitoringSpec

_READY_S = 300.0   # Prometheus first replays its write-ahead log


def _spec(cluster: Cluster) -> MonitoringSpec:
    return cluster.spec(MonitoringSpec) or MonitoringSpec()


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    distribution, mail = cluster.platform.distribution, _spec(cluster).mail
    if not distribution.packages.monitoring:
        raise ClusterFileError([Finding(Severity.ERROR, f"the layer monitoring does not run on "
                                        f"{distribution.title}", "remove it", where="layers.monitoring")])
    return Exchange(metrics_endpoints=tuple(exporters.endpoints(cluster)),
                    secrets=(SecretNeed(MAIL_SECRET, SecretKind.GIVEN),) if mail and mail.user else ())


def _running(site: Site, nodes: Sequence[Node], daemon_of: Callable[[Node], Daemon],
             ready: Predicate | None = None, after: Sequence[Service] = ()) -> Contribution:
    """A daemon on these nodes. Without ``ready``, it is ready when its unit is active."""
    if not nodes:
        return Contribution()
    daemons = [daemon_of(node) for node in nodes]
    files = {node.name: each.files(site, node) for node, each in zip(nodes, daemons, strict=True)}
    daemon, names = daemons[0], tuple(files)
    probe = active(f"monitoring.{daemon.program}", daemon.unit, names)
    service = Service(daemon.unit, names, tuple(file.path for file in files[names[0]]),
                      Gate(ready or Fact(probe.name), _READY_S),
                      needs=tuple(start_of("monitoring", each.unit) for each in after),
                      before_change=tuple(restart_of("monitoring", each.unit) for each in after))
    return Contribution(files=files, services=(service,), probes=() if ready else (probe,))


def _packages(site: Site) -> Contribution:
    known = site.distribution.packages
    by_job = {"node": known.node_exporter, "mysqld": known.mysqld_exporter, "libvirt": known.libvirt_exporter}
    return Contribution(packages=dict.fromkeys(site.controllers, known.monitoring)).plus(
        *(Contribution(packages={node.name: by_job[job] for node in nodes})
          for job, nodes in exporters.nodes_of(site.cluster).items()))


def _always(daemon: Daemon, _node: Node) -> Daemon:
    return daemon


def _contribute(site: Site) -> Contribution:
    """Prometheus comes last, so that it finds the targets of a new node."""
    cluster, spec = site.cluster, _spec(site.cluster)
    controllers = cluster.controllers
    targets = _packages(site).plus(
        *(_running(site, nodes, partial(_always, exporters.DAEMONS[job]))
          for job, nodes in exporters.nodes_of(cluster).items()),
        _running(site, controllers, partial(_always, exporters.BLACKBOX)),
        _running(site, cluster.nodes, partial(exporters.proxy, site)),
        _running(site, controllers, partial(alertmanager.daemon, site, spec), health.ALERTMANAGER_ANSWERS))
    whole = targets.plus(
        _running(site, controllers, partial(prometheus.daemon, site, spec), health.PROMETHEUS_ANSWERS,
                 targets.services),
        Contribution(files={node.name: (prometheus.runbook(), *alertmanager.tool_files(site, node))
                            for node in controllers},
                     probes=tuple(health.probes(site)), invariants=tuple(health.invariants(site))))
    # Three daemons share a controller's certificate.
    return replace(whole, files={name: tuple(dict.fromkeys(files)) for name, files in whole.files.items()})


def _lifecycle() -> Lifecycle:
    return Lifecycle(
        drain=Skip("every controller does the same work"),
        resume=Skip("every controller does the same work"),
        depart=Skip("the apply that follows takes the node out of the targets"),
        stop=Stop(),
        restore=Skip("a backup has no metrics"),
        upgrade=Upgrade(),
        availability=Skip("clients are served without it"))


LAYER = Layer("monitoring", MonitoringSpec,
              after=("host", "database", "messaging", "ceph", "loadbalancer", "api", "compute"),
              exchange=_exchange, contribute=_contribute, ports=ports.ports, lifecycle=_lifecycle)
