"""The layer monitoring: its settings, and what Prometheus makes of its rules."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import pytest

from fournines.errors import ClusterFileError
from fournines.layers.monitoring import alerts, daemon
from fournines.operations.context import open_cluster

EXAMPLES = Path(__file__).parents[2] / "examples"
MAIL = "to: [a@example.org], sender: b@example.org"


def opened(folder: Path, settings: str, example: str = "three-controllers"):
    text = (EXAMPLES / f"{example}.yaml").read_text()
    layers = f"\nlayers:\n  monitoring: {settings}\n"
    (folder / "cluster.yaml").write_text(text.replace("\nlayers:\n", layers))
    return open_cluster(folder / "cluster.yaml")


@pytest.mark.parametrize(("settings", "said"), [
    ("{webhooks: [alerts.example.org]}", "not a plain URL"),
    ("{webhooks: ['https://me:s3cret@alerts.example.org/']}", "not a plain URL"),
    ("{webhooks: ['http://alerts.example.org:99999/']}", "not a plain URL"),
    ("{keep_days: 0}", "has keep_days 0"),
    (f"{{mail: {{{MAIL}, server: mail.example.org}}}}", "has server"),
    (f"{{mail: {{{MAIL}, server: 'mail:25', user: me, tls: false}}}}", "without TLS"),
    ("{mail: {to: ['{{.Status}}@x.org'], sender: b@x.org, server: 'mail:25'}}", "has the address"),
])
def test_wrong_settings_are_refused(tmp_path: Path, settings: str, said: str) -> None:
    with pytest.raises(ClusterFileError) as refused:
        opened(tmp_path, settings)
    [finding] = refused.value.findings
    assert said in finding.summary
    assert "s3cret" not in finding.summary


def test_debian_12_is_refused(tmp_path: Path) -> None:
    with pytest.raises(ClusterFileError) as refused:
        opened(tmp_path, "{}", "three-controllers-zed").blueprint_with_placeholders()
    assert "does not run on Debian 12" in refused.value.findings[0].summary


def test_the_mail_password_is_only_in_a_private_file(tmp_path: Path) -> None:
    cluster = opened(tmp_path, f"{{mail: {{{MAIL}, server: 'mail:587', user: me}}}}")
    password = 'it\'s "ü" {{ $x }} #\\'
    files = cluster.blueprint_with_placeholders({"monitoring.mail": password}).files["ctl1"]
    [settings] = (file for file in files if b"auth_password" in file.content)
    assert (Path(settings.path).name, settings.mode, settings.secret) == ("alertmanager.yml", 0o600, True)
    [mail] = json.loads(settings.content.partition(b"\n")[2])["receivers"][0]["email_configs"]
    assert (mail["auth_password"], mail["require_tls"]) == (password, True)


NODE = 'cluster="c",node="ctl1"'
DISK = f'{{{NODE},mountpoint="/"}}'
NOVA = f'{{{NODE},proxy="nova"}}'
# For each alert: its series, each with a value at which it is silent and one at which it fires.
CAUSES = {
    "NodeDown": {f'up{{{NODE},job="node"}}': ("1", "0")},
    "PublicVipUnreachable": {f'probe_success{{{NODE},service="nova"}}': ("0", "0"),
                             f'probe_success{{{NODE},service="glance"}}': ("1", "0")},
    "PublicEndpointDown": {f'probe_success{{{NODE},service="nova"}}': ("1", "0")},
    "ServiceDown": {f"haproxy_backend_active_servers{NOVA}": ("0", "0"),
                    f"haproxy_backend_backup_servers{NOVA}": ("1", "0")},
    "ServiceDegraded": {f"haproxy_backend_active_servers{NOVA}": ("1", "1"),
                        f"haproxy_backend_backup_servers{NOVA}": ("2", "1")},
    "ApiErrors": {f'haproxy_backend_http_responses_total{NOVA[:-1]},code="2xx"}}': ("0+100", "0+100"),
                  f'haproxy_backend_http_responses_total{NOVA[:-1]},code="5xx"}}': ("0+4", "0+10")},
    "DiskNearlyFull": {f"node_filesystem_size_bytes{DISK}": ("105", "105"),
                       f"node_filesystem_free_bytes{DISK}": ("21", "20"),
                       f"node_filesystem_avail_bytes{DISK}": ("16", "15")},
    "MemoryNearlyFull": {f"node_memory_MemAvailable_bytes{{{NODE}}}": ("4", "2"),
                         f"node_memory_MemTotal_bytes{{{NODE}}}": ("1000", "1000"),
                         f"node_memory_HugePages_Total{{{NODE}}}": ("9", "9"),
                         f"node_memory_Hugepagesize_bytes{{{NODE}}}": ("100", "100")},
    "RaidDegraded": {f'node_md_disks{{{NODE},device="md0",state="failed"}}': ("0", "1")},
    "GaleraMemberNotSynced": {f"mysql_up{{{NODE}}}": ("1", "1"),
                              f"mysql_global_status_wsrep_local_state{{{NODE}}}": ("4", "0")},
    "DatabaseConnectionsNearlyFull": {f"mysql_global_status_threads_connected{{{NODE}}}": ("90", "91"),
                                      f"mysql_global_variables_max_connections{{{NODE}}}": ("100", "100")},
    "BrokerAlarm": {f"rabbitmq_alarms_memory_used_watermark{{{NODE}}}": ("0", "0"),
                    f"rabbitmq_alarms_free_disk_space_watermark{{{NODE}}}": ("0", "1")},
    "CephError": {f'ceph_health_detail{{{NODE},name="OSD_FULL",severity="HEALTH_ERR"}}': ("0", "1")},
    "CephWarning": {f"ceph_health_status{{{NODE}}}": ("0", "1")},
    "StandbyLags": {f'standby_copy_copied_timestamp_seconds{{{NODE},part="disks"}}': ("0+60", "0"),
                    f'standby_copy_max_lag_seconds{{{NODE},part="disks"}}': ("300", "300")},
    "StandbyLacksDisks": {f'standby_copy_missing_disks{{{NODE},part="disks"}}': ("0", "2")},
    "CertificateExpires": {f"probe_ssl_earliest_cert_expiry{{{NODE}}}": ("2000000", "1700000")},
    "ExporterDown": {f'up{{{NODE},job="ceph"}}': ("1", "0")},
}


@pytest.mark.tool("promtool", "prometheus")
def test_each_alert_fires_for_its_cause_and_not_before(tool: str, tmp_path: Path) -> None:
    assert CAUSES.keys() == {alert.name for alert in alerts.ALERTS}
    cases = []
    for name, series in CAUSES.items():
        for fires in (0, 1):
            inputs = [{"series": each, "values": f"{values[fires]}{'' if '+' in values[fires] else '+0'}x25"}
                      for each, values in series.items()]
            counted = f'count(ALERTS{{alertname="{name}",alertstate="firing"}}) or vector(0)'
            cases.append({"interval": "1m", "input_series": inputs, "promql_expr_test": [
                {"expr": counted, "eval_time": "22m", "exp_samples": [{"labels": "{}", "value": fires}]}]})
    (tmp_path / "rules.yml").write_bytes(daemon.as_yaml(alerts.rules(3, ("nova", "database"))))
    (tmp_path / "cases.yml").write_text(json.dumps({"rule_files": ["rules.yml"], "tests": cases}))
    done = subprocess.run([tool, "test", "rules", "cases.yml"], cwd=tmp_path, capture_output=True, text=True,
                          check=False)
    assert done.returncode == 0, done.stdout + done.stderr
