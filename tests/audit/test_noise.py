"""What cannot cause an outage is a note at most, and nothing is inferred that the files do not show."""

from __future__ import annotations

import pytest

from fournines.audit.collect import collect
from fournines.audit.evaluate import evaluate
from fournines.audit.rule import RULES
from fournines.findings import Severity

from .planting import cloud
from .test_layouts import packed, tree

URL = "[DEFAULT]\ntransport_url = rabbit://a,b,c/\n"
SQL = ("listen shop\n bind :3306\n timeout client 1m\n timeout server 1m\n server a 10.1.0.1:3306\n"
       " server b 10.1.0.2:3306 backup\n")


def groups(texts, *rules):
    return evaluate(cloud(texts), [RULES[rule] for rule in rules]).groups


def severities(texts, *rules):
    return [group[0].severity for group in groups(texts, *rules)]


def test_removed_and_unknown_options_are_one_note():
    (group,) = groups({"nova": f"{URL}verbose = 1\nrabbit_host = a\nuse_ipv7 = 1\n[nonsense]\na = 1\n",
                       "ctl2 neutron": f"{URL}colour = red\n"}, "OSL008", "OSL011")
    assert (group[0].severity, len(group)) == (Severity.INFO, 5)
    assert {verdict.rule.id for verdict in group} == {"OSL008", "OSL011"}


@pytest.mark.parametrize(("text", "severity"), [
    ("service_down_tme = 120\n", Severity.WARNING),
    ("rabbit_quorum_queue = true\n", Severity.WARNING),
    ("rabbit_quorum_queue = true\n[oslo_messaging_rabbit]\nrabbit_quorum_queue = true\n", Severity.INFO),
    ("[databse]\nmax_retries = -1\n", Severity.WARNING),
    ("[database]\nidle_timeout = 60\n", Severity.WARNING),
    ("[database]\nidle_timeout = 60\nconnection_recycle_time = 60\n", Severity.INFO),
])
def test_an_ignored_option_is_a_warning_if_failover_depends_on_it(text, severity):
    assert severities({"nova": URL + text}, "OSL008", "OSL011") == [severity]


def test_an_older_release_is_said_once():
    old = "[DEFAULT]\nrabbit_hosts = a,b,c\nnetwork_api_class = x\nverbose = true\n"
    (group,) = groups({"nova": old, "ctl2 nova": old}, "OSL008", "OSL011", "OSL012")
    assert {(each.severity, "older than Victoria" in each.what) for each in group} == {(Severity.INFO, True)}
    newer = f"{old}[oslo_messaging_rabbit]\nrabbit_quorum_queue = true\n"
    assert severities({"nova": newer}, "OSL008", "OSL011") == [Severity.WARNING, Severity.INFO]


def test_a_proxy_serves_openstack_only_if_something_shows_it():
    rack = "listen app\n bind :80\n server a 10.1.0.1:9292 check\n"
    assert not groups({"haproxy": SQL + rack}, "OSL005", "HAP002")
    assert len(groups({"haproxy": f"{SQL}{rack}listen b\n bind :8774\n"}, "OSL005", "HAP002")) == 2


@pytest.mark.parametrize(("servers", "expected"), [
    (["127.0.0.1:81 backup"], []), (["10.1.0.2:80 backup"], [Severity.WARNING]),
    (["127.0.0.1:81 backup", "10.1.0.2:80 backup"], [Severity.ERROR])])
def test_the_only_backup_needs_no_check_to_fail_over(servers, expected):
    lines = "".join(f" server b{number} {each}\n" for number, each in enumerate(servers))
    assert severities({"haproxy": f"listen a\n server a 10.1.0.1:80 check\n{lines}"}, "HAP001") == expected


def test_clean_up_removes_no_broker_of_a_static_list():
    assert not groups({"rabbitmq": "cluster_formation.classic_config.nodes.1 = rabbit@a\n"
                                   "cluster_formation.node_cleanup.only_log_warning = false\n"}, "RMQ104")


def test_a_commands_file_holds_no_connections(tmp_path):
    pool = "[database]\nconnection = mysql://a@10.0.0.9/a\n"
    tree(tmp_path, {"etc/mysql/my.cnf": "[mysqld]\nmax_connections = 60\n", "etc/nova/nova.conf": pool,
                    "etc/nova/nova-manage.conf": pool})
    assert not evaluate(collect([tmp_path]), [RULES["GAL013"]]).open


@pytest.mark.parametrize("pack", [False, True])
@pytest.mark.parametrize(("folders", "severity"), [(("",), Severity.INFO), (("n1/", "n2/"), Severity.ERROR)])
def test_loose_files_share_a_host_only_in_a_folder_per_node(tmp_path, pack, folders, severity):
    files = {"haproxy.cfg": f"global\n daemon\n{SQL}", "my.cnf": "[mysqld]\nbind-address = ::\n"}
    folder = tree(tmp_path / "input", {each + name: text for each in folders for name, text in files.items()})
    found = evaluate(collect([packed(folder) if pack else folder]), [RULES["OSL007"]]).open
    assert {verdict.severity for verdict in found} == {severity}


@pytest.mark.parametrize(("rule", "texts"), [
    ("AUD002", {"rabbitmq-env": "ulimit -n 8192\nNODENAME=rabbit@a\n"}),
    ("AUD002", {"ceph": "SECRET-ceph.external.conf"}),
    ("GAL016", {"script": "mysqld --wsrep-cluster-address=gcomm://$members\n"}),
    ("MEM001", {"nova": "[DEFAULT]\nmemcached_servers = a\n[keystone_authtoken]\nmemcached_servers = b\n"})])
def test_valid_files_are_not_reported(rule, texts):
    assert not groups(texts, rule)
