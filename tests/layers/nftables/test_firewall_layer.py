"""The firewall layer's settings and order, and that the layers declare the ports that they configure."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from firewall_cluster import with_firewall
from fournines.engine import graph
from fournines.engine.compile import exchange
from fournines.errors import ClusterFileError, Refused
from fournines.layers import LAYERS
from fournines.layers.nftables import UNIT
from fournines.operations.context import Opened, open_cluster
from fournines.operations.drill import drill_environment
from fournines.operations.location.lab import InLab

EXAMPLES = Path(__file__).parents[3] / "examples"


def opened(folder: Path, firewall: str | None, example: str = "three-controllers", tls: str = "") -> Opened:
    text = re.sub(r"(?m)^tls:.*\n", "", (EXAMPLES / f"{example}.yaml").read_text())
    (folder / "cluster.yaml").write_text(f"{with_firewall(text, firewall)}{tls or 'tls: false'}\n")
    return open_cluster(folder / "cluster.yaml")


@pytest.mark.parametrize(("firewall", "said"), [
    ("{backend_clients: [backup.example.org]}", "write an IPv4 address or network"),
    ("{backend_clients: ['10.0.0.1 } accept']}", "write an IPv4 address or network"),
    ("{backend_clients: ['fd00::/8']}", "write an IPv4 address or network"),
    ("{backend_clients: [10.1.2.3/24]}", "write 10.1.2.0/24 for the network, or 10.1.2.3 for one host"),
    ("{api_clients: [10.1.2.3]}", "remove api_clients"),
    ("{metrics_clients: [10.1.2.3]}", "remove metrics_clients"),
])
def test_a_wrong_or_unused_list_is_refused(tmp_path: Path, firewall: str, said: str) -> None:
    with pytest.raises(ClusterFileError) as refused:
        opened(tmp_path, firewall)
    assert [said in finding.remedy for finding in refused.value.findings] == [True]


@pytest.mark.parametrize(("firewall", "is_closed"), [(None, False), ("{}", True)])
def test_only_a_file_with_the_layer_changes(tmp_path: Path, firewall: str | None, is_closed: bool) -> None:
    cluster = opened(tmp_path, firewall)
    files = {item.path: item.content for item in cluster.blueprint_with_placeholders().files["ctl1"]}
    assert ("/etc/fournines/firewall.nft" in files) is is_closed
    assert (b"memcache_security_strategy = ENCRYPT" in files["/etc/glance/glance-api.conf"]) is is_closed


def test_every_service_starts_after_the_table_is_current(tmp_path: Path) -> None:
    needs = opened(tmp_path, "{}").blueprint_with_placeholders().needs
    starts = [name for name in needs if ": start " in name and UNIT not in name]
    assert starts
    assert all(f"firewall: restart {UNIT}" in graph.ancestors(needs, name) for name in starts)


@pytest.mark.parametrize(("example", "tls"), [
    ("three-controllers", ""), ("cloud", ""), ("cloud", "tls: {}"), ("cloud", "tls: {plain_text: accept}")])
def test_every_port_that_haproxy_binds_or_connects_to_is_declared(tmp_path: Path, example: str,
                                                                  tls: str) -> None:
    cluster = opened(tmp_path, "{}", example, tls)
    (config,) = (item.content.decode() for item in cluster.blueprint_with_placeholders().files["ctl1"]
                 if item.path.endswith("/haproxy.cfg"))
    used = set(map(int, re.findall(r"(?:\b(?!127\.)\d+\.\d+\.\d+\.\d+:|\bport )(\d+)", config)))
    assert 3306 in used
    assert used <= {port.number for port in exchange(cluster.cluster, cluster.timers, LAYERS).ports}


def test_a_drill_in_a_lab_is_refused_until_its_clients_are_admitted(tmp_path: Path) -> None:
    with pytest.raises(Refused, match=r"connect from 192\.168\.42\.254"):
        drill_environment.check_firewall(opened(tmp_path, "{}"), InLab("none"), print)
    for admitted in (None, "{backend_clients: [192.168.42.252/30]}"):
        drill_environment.check_firewall(opened(tmp_path, admitted), InLab("none"), print)


def test_metrics_listen_on_the_node_and_admit_only_their_clients(tmp_path: Path) -> None:
    file = opened(tmp_path, "{}", "cloud").file
    text = with_firewall(file.read_text(), "{metrics_clients: [10.7.7.7]}")
    file.write_text(re.sub(r"(loadbalancer|messaging): \{\}", r"\1: {metrics: true}", text))
    files = {item.path: item.content.decode(errors="replace")
             for item in open_cluster(file).blueprint_with_placeholders().files["ctl2"]}
    assert "bind 192.168.52.12:9101" in files["/etc/haproxy/haproxy.cfg"]
    assert "prometheus.tcp.ip = 192.168.52.12" in files["/etc/rabbitmq/rabbitmq.conf"]
    for port in (9101, 15692):
        assert f"tcp dport {port} ip saddr {{ 10.7.7.7 }} accept" in files["/etc/fournines/firewall.nft"]
