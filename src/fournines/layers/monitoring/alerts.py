"""The alerts, each with its page of the runbook.

One cause gives one alert. A lost node takes members from every engine, so the alerts about those wait longer
than ``NodeDown``, which then inhibits them. No alert has a label that differs between the Prometheus servers,
so Alertmanager sends it once.
"""

from __future__ import annotations

from dataclasses import dataclass
from html import escape
from string import Template

CRITICAL, WARNING = "critical", "warning"
NODE_DOWN, VIP_DOWN, SERVICE_DOWN = "NodeDown", "PublicVipUnreachable", "ServiceDown"
RUNBOOK = "runbook.html"
NOT_SCRAPED = 'up{job!="ceph"} == 0 or max by (cluster, job) (up{job="ceph"}) == 0'
"""Only Ceph's active manager has metrics."""


@dataclass(frozen=True, slots=True)
class Alert:
    """An alerting rule."""

    name: str
    severity: str
    lasting: str
    expression: str
    """``$controllers`` is their number, and ``$services`` matches the listeners that all of them serve."""
    summary: str
    advice: str
    inhibited_by: tuple[str, ...] = ()


_SERVERS = ('max by (cluster, proxy) (haproxy_backend_active_servers{proxy=~"$services"}'
            ' + haproxy_backend_backup_servers)')
_BY_MOUNT = "max by (cluster, node, mountpoint)"
_USED = "(node_filesystem_size_bytes - node_filesystem_free_bytes)"

ALERTS = (
    Alert(NODE_DOWN, CRITICAL, "1m", 'min by (cluster, node) (up{job="node"}) == 0',
          "{{ $labels.node }} does not answer",
          "Run fournines status, which shows what else may fail, and names the servers of a dead compute. "
          "Recover those with fournines node evacuate. Check the node's power and its management network."),
    Alert(VIP_DOWN, CRITICAL, "1m", "max by (cluster) (probe_success) == 0",
          "a controller reaches no public endpoint",
          "Run fournines status. Check the public network, the firewalls and the certificate at the VIP's "
          "holder. If tenants are served, check the public link of each other controller."),
    Alert(SERVICE_DOWN, CRITICAL, "90s", f"{_SERVERS} == 0", "no server of {{ $labels.proxy }} works",
          "Run fournines status for the failing request, and fournines logs --level error --since 15m for "
          "its cause. If several services fail, begin with the database and the brokers."),
    Alert("PublicEndpointDown", CRITICAL, "3m", "min by (cluster, service) (probe_success) == 0",
          "the public endpoint of {{ $labels.service }} fails",
          "Run fournines status. Check that no firewall closes this service's port at the public VIP.",
          (VIP_DOWN, SERVICE_DOWN)),
    Alert("ServiceDegraded", WARNING, "15m", f"{_SERVERS} < $controllers",
          "{{ $labels.proxy }} has only {{ $value }} working servers",
          "Run fournines status. A drained controller counts as missing until fournines node resume.",
          (NODE_DOWN, SERVICE_DOWN)),
    Alert("ApiErrors", WARNING, "5m",
          'sum by (cluster, proxy) (rate(haproxy_backend_http_responses_total{proxy=~"$services",code="5xx"}'
          "[5m])) > 0.05 * sum by (cluster, proxy) (rate(haproxy_backend_http_responses_total[5m])) + 0.01",
          "more than 5% of the requests to {{ $labels.proxy }} fail",
          "Run fournines logs --level error --since 15m.", (SERVICE_DOWN,)),
    Alert("DiskNearlyFull", WARNING, "1m",
          f"{_BY_MOUNT} ({_USED} / ({_USED} + node_filesystem_avail_bytes)) >= 0.85"
          f" or {_BY_MOUNT} (1 - node_filesystem_files_free / node_filesystem_files) >= 0.85",
          "{{ $labels.mountpoint }} on {{ $labels.node }} is {{ $value | humanizePercentage }} full",
          "Run df -h and df -i on that node. Delete files or enlarge the file system. A broker stops when "
          "its disk is full, and so do a database server and a monitor of Ceph."),
    Alert("MemoryNearlyFull", WARNING, "10m",
          "min by (cluster, node) (node_memory_MemAvailable_bytes / (node_memory_MemTotal_bytes"
          " - node_memory_HugePages_Total * node_memory_Hugepagesize_bytes)) < 0.03",
          "{{ $labels.node }} has {{ $value | humanizePercentage }} of its memory left",
          "Find the largest units with systemd-cgtop -m on that node. On a compute, migrate instances away."),
    Alert("RaidDegraded", WARNING, "5m", 'max by (cluster, node, device) (node_md_disks{state="failed"}) > 0',
          "{{ $labels.device }} on {{ $labels.node }} has a failed disk",
          "Read /proc/mdstat on that node, and replace the disk."),
    Alert("GaleraMemberNotSynced", WARNING, "15m",
          "min by (cluster, node) (mysql_up == 0 or mysql_global_status_wsrep_local_state != 4)",
          "the database on {{ $labels.node }} is not synced",
          "Run fournines status. A state transfer ends by itself. If not, read journalctl -u mariadb there."),
    Alert("DatabaseConnectionsNearlyFull", WARNING, "5m",
          "max by (cluster, node) (mysql_global_status_threads_connected"
          " / mysql_global_variables_max_connections) > 0.9",
          "the database on {{ $labels.node }} uses {{ $value | humanizePercentage }} of its connections",
          "Look for a client that leaks them with SHOW PROCESSLIST, or raise database.max_connections."),
    Alert("BrokerAlarm", CRITICAL, "2m",
          "max by (cluster, node) (rabbitmq_alarms_memory_used_watermark == 1"
          " or rabbitmq_alarms_free_disk_space_watermark == 1)",
          "the broker on {{ $labels.node }} lacks memory or disk space, and blocks publishers",
          "Free disk space there, or find the longest queues with rabbitmqctl list_queues."),
    Alert("CephError", CRITICAL, "2m",
          'max by (cluster, name) (ceph_health_detail{severity="HEALTH_ERR"}) == 1',
          "Ceph reports the error {{ $labels.name }}", "Run ceph health detail on a controller."),
    Alert("CephWarning", WARNING, "15m", "max by (cluster) (ceph_health_status) == 1", "Ceph has a warning",
          "Run ceph health detail on a controller.", (NODE_DOWN,)),
    Alert("StandbyLags", WARNING, "5m",
          "time() - max by (cluster, part) (standby_copy_copied_timestamp_seconds)"
          " > max by (cluster, part) (standby_copy_max_lag_seconds)",
          "the standby site's copy of the {{ $labels.part }} is older than max_lag",
          "Run fournines status, and fournines verify FILE:standby. Check the link between the sites."),
    Alert("StandbyLacksDisks", WARNING, "15m", "max by (cluster) (standby_copy_missing_disks) > 0",
          "the standby site has no copy of {{ $value }} disks", "Run fournines status for the reasons."),
    Alert("CertificateExpires", WARNING, "15m",
          "(min by (cluster) (probe_ssl_earliest_cert_expiry) - time()) / 86400 < 21",
          'the public certificate expires in {{ $value | printf "%.0f" }} days',
          "Run fournines verify, which names the certificate and how to renew it."),
    Alert("ExporterDown", WARNING, "15m", f"min by (cluster, node, job) ({NOT_SCRAPED})",
          "the metrics of {{ $labels.job }} cannot be read",
          "Its alerts are blind meanwhile. Run fournines verify, and fournines logs --service prometheus.",
          (NODE_DOWN,)),
)


def rules(controllers: int, services: tuple[str, ...]) -> dict[str, object]:
    """Prometheus's rule file."""
    found = []
    for alert in ALERTS:
        expression = Template(alert.expression).substitute(controllers=controllers,
                                                           services="|".join(services))
        found.append({"alert": alert.name, "expr": expression, "for": alert.lasting,
                      "labels": {"severity": alert.severity},
                      "annotations": {"summary": "{{ $labels.cluster }}: " + alert.summary,
                                      "description": alert.advice,
                                      "runbook_url": f"{{{{ $externalURL }}}}/user/{RUNBOOK}#{alert.name}"}})
    return {"groups": [{"name": "fournines", "rules": found}]}


def inhibit_rules() -> list[dict[str, object]]:
    """For Alertmanager."""
    return [{"source_matchers": [f'alertname="{cause}"'], "target_matchers": [f'alertname="{alert.name}"']}
            for alert in ALERTS for cause in alert.inhibited_by]


def runbook() -> bytes:
    """The page that each Prometheus serves."""
    sections = "".join(f'<h2 id="{alert.name}">{alert.name}</h2>\n<p>{escape(alert.advice)}</p>\n'
                       f"<p>It is sent after {alert.lasting} of <code>{escape(alert.expression)}</code></p>\n"
                       for alert in ALERTS)
    return f'<!DOCTYPE html>\n<meta charset="utf-8">\n<title>Runbook</title>\n{sections}'.encode()
