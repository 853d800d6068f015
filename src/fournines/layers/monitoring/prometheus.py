"""Prometheus. Each controller's scrapes everything, and sends its alerts to every Alertmanager."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from fournines.blueprint.contribution import MetricsEndpoint
from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Node
from fournines.layers.common import backends
from fournines.layers.common.layer import Site
from fournines.layers.monitoring import alertmanager, alerts, exporters
from fournines.layers.monitoring.daemon import (
    Daemon,
    as_yaml,
    client_tls,
    credential,
    has_tls,
    scheme,
    server_tls,
)
from fournines.layers.monitoring.spec import MonitoringSpec

PROGRAM, PORT = "prometheus", 9090
_ASSETS = "/usr/lib/fournines/runbook"
_QUICK = {"scrape_interval": "30s"}   # for the alerts that must arrive within three minutes


def runbook() -> NodeFile:
    """The page that the alerts link to."""
    return NodeFile(f"{_ASSETS}/{alerts.RUNBOOK}", alerts.runbook())


def url(site: Site, node: Node) -> str:
    """Of one controller's server."""
    return f"{scheme(site)}://{node.management}:{PORT}"


def _connection(site: Site) -> dict[str, object]:
    return {"scheme": scheme(site), **({"tls_config": client_tls(PROGRAM)} if has_tls(site) else {})}


def _targets(site: Site, nodes: Iterable[str], port: int) -> list[dict[str, object]]:
    cluster = site.cluster
    return [{"targets": [f"{cluster.node(name).management}:{port}"],
             "labels": {"cluster": cluster.name, "node": name}} for name in nodes]


def _keeping(names: str) -> dict[str, object]:
    """The setting of a job that stores only the metrics whose names match."""
    return {"metric_relabel_configs": [{"source_labels": ["__name__"], "regex": names, "action": "keep"}]}


def _through_proxy(site: Site, endpoint: MetricsEndpoint) -> dict[str, object]:
    return {"job_name": endpoint.job, **(_QUICK if endpoint.is_urgent else {}), **_connection(site),
            "metrics_path": "/proxy", "params": {"module": [endpoint.job]},
            "static_configs": _targets(site, endpoint.addresses, exporters.PROXY_PORT),
            **(_keeping(endpoint.keep) if endpoint.keep else {})}


def _public_endpoints(site: Site, node: Node) -> Iterator[dict[str, object]]:
    """At the VIP's address under its name, so that the probes need no DNS."""
    cluster = site.cluster
    listeners = [each for each in site.exchange.listeners if each.public and each.mode == "http"]
    if not listeners:
        return
    vip, targets = cluster.tenant_vip, []
    website_port = backends.HTTPS_PORT if cluster.tls.scheme == "https" else backends.HTTP_PORT
    for each in listeners:
        target = f"{cluster.tls.scheme}://{vip.address}:{website_port if each.website else each.port}"
        targets.append({"targets": [f"{backends.LOOPBACK}:{exporters.BLACKBOX_PORT}"], "labels": {
            "cluster": cluster.name, "node": node.name, "service": each.name, "instance": target,
            "__param_target": target + (each.check_path or "/")}})
    yield {"job_name": "blackbox", **_QUICK, "metrics_path": "/probe",
           "params": {"module": ["http"], "hostname": [vip.host]}, "static_configs": targets}


def _settings(site: Site, node: Node) -> dict[str, object]:
    own = {"job_name": "prometheus", **_connection(site),
           "static_configs": _targets(site, site.controllers, PORT),
           **_keeping("prometheus_tsdb_(head_series|storage_blocks_bytes)")}
    notifiers = {**_connection(site), "static_configs": _targets(site, site.controllers, alertmanager.PORT)}
    notifying = {"job_name": "alertmanager", **notifiers,
                 **_keeping("alertmanager_(cluster_members|notifications_(failed_)?total)")}
    return {"global": {"scrape_interval": "60s", "scrape_timeout": "15s", "evaluation_interval": "15s"},
            "rule_files": [credential(PROGRAM, "rules.yml")],
            "alerting": {"alertmanagers": [notifiers]},
            "scrape_configs": [*(_through_proxy(site, each) for each in site.exchange.metrics_endpoints),
                               *_public_endpoints(site, node), own, notifying]}


def daemon(site: Site, spec: MonitoringSpec, node: Node) -> Daemon:
    """Its queries only read, so a client needs no certificate."""
    services = tuple(each.name for each in site.exchange.listeners if each.members == site.controllers)
    web = {"tls_server_config": server_tls(site, PROGRAM, only_controllers=False)} if has_tls(site) else {}
    arguments = (f"--config.file={credential(PROGRAM, 'prometheus.yml')}",
                 f"--web.config.file={credential(PROGRAM, 'prometheus-web.yml')}",
                 f"--web.listen-address={node.management}:{PORT}", f"--web.external-url={url(site, node)}",
                 f"--web.user-assets={_ASSETS}", "--storage.tsdb.path=/var/lib/fournines-prometheus",
                 f"--storage.tsdb.retention.time={spec.keep_days}d",
                 f"--storage.tsdb.retention.size={spec.keep_gib}GB")
    settings = {"prometheus.yml": as_yaml(_settings(site, node)), "prometheus-web.yml": as_yaml(web),
                "rules.yml": as_yaml(alerts.rules(len(site.controllers), services))}
    return Daemon(PROGRAM, arguments, settings, has_identity=True,
                  service={"StateDirectory": "fournines-prometheus", "LimitNOFILE": 65535})
