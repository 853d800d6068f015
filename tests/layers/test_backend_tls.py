"""TLS behind the VIP, stage by stage: what the servers of one stage accept, the clients of the next use."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import pytest

from fournines.blueprint.snapshot import Unreadable
from fournines.cluster.topology import Stage
from fournines.engine.compile import Blueprint
from fournines.layers.etcd.encryption import parse_members
from fournines.layers.ovn.health import parse_raft
from fournines.operations.context import open_cluster

EXAMPLE = Path(__file__).parents[2] / "examples" / "cloud.yaml"
SERVER, BROKER = "/etc/mysql/mariadb.conf.d/99-fournines.cnf", "/etc/rabbitmq/rabbitmq.conf"
MEMCACHED, HAPROXY = "/etc/systemd/system/memcached.service.d/fournines.conf", "/etc/haproxy/haproxy.cfg"
CINDER, ML2 = "/etc/cinder/cinder.conf", "/etc/neutron/plugins/ml2/ml2_conf.ini"
Stages = dict[Stage, Blueprint]


@pytest.fixture(scope="module")
def stages(tmp_path_factory: pytest.TempPathFactory) -> Stages:
    file = tmp_path_factory.mktemp("tls") / "cloud.yaml"
    file.write_text(re.sub(r"^tls:.*\n", "", EXAMPLE.read_text(), flags=re.MULTILINE) + "tls: {}\n")
    opened = open_cluster(file)
    return {stage: replace(opened, cluster=replace(opened.cluster, tls=opened.cluster.tls.at(stage))
                           ).blueprint_with_placeholders() for stage in Stage}


def text(blueprint: Blueprint, path: str, node: str = "ctl1") -> str:
    return next(item.content for item in blueprint.files[node] if item.path == path).decode()


def served(blueprint: Blueprint) -> set[str]:
    """Each back end with the protocols that it accepts on the network."""
    sql, broker, cache = (text(blueprint, path) for path in (SERVER, BROKER, MEMCACHED))
    etcd = re.findall("ETCD_LISTEN_CLIENT_URLS=.*", text(blueprint, "/etc/default/etcd"))[0]
    ovn = " ".join(json.loads(text(blueprint, "/etc/ovn/fournines-nb.json"))["remotes"])
    return {name for name, accepted in {
        "sql plain": not re.search(r"require_secure_transport\s*=\s*ON", sql), "sql tls": "ssl_cert" in sql,
        "galera plain": "socket.ssl" not in sql or "socket.dynamic" in sql, "galera tls": "socket.ssl" in sql,
        "amqp plain": ":5672" in broker, "amqp tls": ":5671" in broker,
        "cache plain": "--enable-ssl" not in cache or "notls:192." in cache,
        "cache tls": "ssl_verify_mode=2" in cache,
        "etcd plain": "http://" in etcd, "etcd tls": "https://" in etcd,
        "ovn plain": "ptcp:" in ovn, "ovn tls": "pssl:" in ovn}.items() if accepted}


def used(blueprint: Blueprint) -> set[str]:
    """Each back end with the protocol of its clients."""
    cinder = text(blueprint, CINDER)
    return {f"{name} {'tls' if encrypted else 'plain'}" for name, encrypted in {
        "sql": "ssl_ca=" in cinder, "amqp": ":5671/" in cinder, "cache": "127.0.0.2:11211" in cinder,
        "etcd": "etcd3+https://" in cinder, "ovn": "ssl:" in text(blueprint, ML2)}.items()}


def test_clients_keep_working_while_a_stage_is_applied(stages: Stages) -> None:
    for before, after in pairwise(stages.values()):
        assert used(before) | used(after) <= served(before) & served(after)


def test_the_last_stage_accepts_only_tls(stages: Stages) -> None:
    assert served(stages[Stage.REQUIRE]) == {f"{name} tls"
                                             for name in ("sql", "galera", "amqp", "cache", "etcd", "ovn")}


def test_the_vip_serves_old_and_new_clients_while_they_move(stages: Stages) -> None:
    def ports(stage: Stage) -> set[str]:
        return set(re.findall(r"bind 192\.168\.52\.101:(567[12]|1121[12])", text(stages[stage], HAPROXY)))

    assert [ports(stage) for stage in (Stage.ACCEPT, Stage.USE, Stage.REQUIRE)] == [
        {"5672", "11211"}, {"5672", "11211", "5671", "11212"}, {"5671", "11212"}]


def test_all_brokers_restart_together_only_in_the_first_stage(stages: Stages) -> None:
    assert [stage for stage, blueprint in stages.items()
            if any(step.name.endswith("on all nodes") for step in blueprint.steps)] == [Stage.ACCEPT]


@pytest.mark.parametrize("node", ["ctl1", "cmp1"])
def test_every_certificate_that_a_file_names_is_on_the_node(stages: Stages, node: str) -> None:
    for stage in (Stage.ACCEPT, Stage.USE, Stage.REQUIRE):
        files = stages[stage].files[node]
        named = {path for item in files if not item.path.endswith(".py")
                 for path in re.findall(r"/etc/[\w/.-]+\.(?:pem|key)\b", item.content.decode())}
        assert named <= {item.path for item in files}
    assert named


def test_a_renewed_certificate_restarts_no_back_end(stages: Stages) -> None:
    for step in stages[Stage.REQUIRE].steps:
        if ": restart " in step.name:
            written = [getattr(request, "path", "") for requests in step.do.values() for request in requests]
            assert not [path for path in written if re.search(r"(node|-cert|-key)\.(pem|key)$", path)]


def test_etcd_s_peer_urls_are_read_from_the_member_list() -> None:
    listed = ("8e9e05c52164694d, started, ctl2, https://10.0.0.2:2382, https://10.0.0.2:2379, false\n"
              "91bc3c398fb3c146, started, ctl1, http://10.0.0.1:2380, https://10.0.0.1:2379, false\n")
    assert parse_members({"stdout": listed}) == ("http://10.0.0.1:2380", "https://10.0.0.2:2382")
    with pytest.raises(Unreadable):
        parse_members({"stdout": "Error: context deadline exceeded\n"})


def test_ovn_members_are_counted_whatever_their_protocol() -> None:
    status = parse_raft({"stdout": (
        "Cluster ID: 1a2b\nAddress: ssl:10.0.0.1:16643\nStatus: cluster member\nRole: leader\nLeader: self\n"
        "Servers:\n    aaaa (aaaa at ssl:10.0.0.1:16643) (self)\n    bbbb (bbbb at tcp:10.0.0.2:6643)\n")})
    assert (status.servers, status.encrypted) == (2, True)


def test_only_idle_connections_to_etcd_are_closed_early(stages: Stages) -> None:
    sections = text(stages[max(Stage)], HAPROXY).split("\n\n")
    assert [each.splitlines()[0] for each in sections if "timeout client 40000ms" in each] == ["listen etcd"]
