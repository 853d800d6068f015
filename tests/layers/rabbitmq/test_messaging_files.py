"""The brokers' files: listen addresses, accounts, and no plain-text password."""

from __future__ import annotations

import base64
import hashlib
import re
from dataclasses import replace

import pytest

from fournines.blueprint.contribution import BrokerAccount, Exchange
from fournines.blueprint.files import NodeFile
from fournines.cluster.notation import Wrong
from fournines.formats import environment, erlang, rabbitmq, systemd
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq import LAYER, accounts, artifacts, policies
from fournines.layers.rabbitmq.spec import MessagingSpec


def files_of(site: Site, node: str) -> dict[str, NodeFile]:
    return {file.path: file for file in LAYER.contribute(site).files[node]}


def text_of(site: Site, node: str, path: str) -> str:
    return files_of(site, node)[path].content.decode()


def settings_of(site: Site, node: str) -> dict[str, str]:
    configuration = rabbitmq.parse(text_of(site, node, artifacts.CONFIG))
    return {entry.key: entry.value for entry in configuration.entries}


def definitions_of(site: Site) -> rabbitmq.Definitions:
    return rabbitmq.parse_definitions(text_of(site, "ctl1", artifacts.DEFINITIONS))


def test_clients_use_management_and_peers_use_replication(site: Site) -> None:
    assert settings_of(site, "ctl2")["listeners.tcp.management"] == "192.168.42.12:5672"
    advanced = text_of(site, "ctl2", artifacts.ADVANCED)
    assert "{inet_dist_use_interface, {10, 0, 42, 12}}" in advanced
    socket = next(section for section in systemd.parse(text_of(site, "ctl2", artifacts.EPMD_DROP_IN)).sections
                  if section.name == "Socket")
    listening = [entry.value for entry in socket.entries if entry.key == "ListenStream"]
    assert listening == ["", "10.0.42.12:4369", "127.0.0.1:4369"]


def test_erlang_finds_every_member_on_the_replication_network(site: Site) -> None:
    inetrc = text_of(site, "ctl1", artifacts.INETRC)
    for number in (1, 2, 3):
        assert f'{{host, {{10, 0, 42, 1{number}}}, ["ctl{number}"]}}.' in inetrc
    variables = {entry.key: entry.value
                 for entry in environment.parse(text_of(site, "ctl1", artifacts.ENVIRONMENT)).entries}
    assert variables["NODENAME"] == "rabbit@ctl1"
    assert artifacts.INETRC in variables["SERVER_ADDITIONAL_ERL_ARGS"]
    assert artifacts.INETRC in variables["CTL_ERL_ARGS"]


def test_every_member_knows_the_same_cluster(site: Site) -> None:
    def peers(node: str) -> list[str]:
        return [value for key, value in settings_of(site, node).items() if ".classic_config.nodes." in key]

    assert peers("ctl1") == ["rabbit@ctl1", "rabbit@ctl2", "rabbit@ctl3"]
    assert peers("ctl1") == peers("ctl2") == peers("ctl3")
    cookies = {files_of(site, node)[artifacts.COOKIE].content for node in site.controllers}
    assert len(cookies) == 1


def test_a_minority_pauses_and_timers_follow_the_recovery_target(site: Site) -> None:
    settings = settings_of(site, "ctl1")
    assert settings["cluster_partition_handling"] == "pause_minority"
    assert settings["net_ticktime"] == f"{site.timers.seconds('rabbitmq.net_ticktime'):g}"
    assert settings["heartbeat"] == f"{site.timers.seconds('rabbitmq.heartbeat'):g}"
    poll_ms = site.timers.ms("rabbitmq.aten_poll_interval")
    assert f"{{aten, [{{poll_interval, {poll_ms}}}]}}" in text_of(site, "ctl1", artifacts.ADVANCED)


def test_peer_connections_set_tcp_user_timeout(site: Site) -> None:
    """1500 ms as a C integer, on incoming and outgoing connections."""
    advanced = erlang.parse(text_of(site, "ctl1", artifacts.ADVANCED))
    option = erlang.Tuple((erlang.Atom("raw"), 6, 18, (1500).to_bytes(4, "little")))
    assert isinstance(advanced, erlang.List)
    kernel = dict(item.items for item in advanced.items)[erlang.Atom("kernel")]
    for name in ("inet_dist_listen_options", "inet_dist_connect_options"):
        assert dict(item.items for item in kernel.items)[erlang.Atom(name)] == erlang.List((option,))
    to_epmd = dict(item.items for item in kernel.items)[erlang.Atom("inet_default_connect_options")]
    assert option in to_epmd.items


def test_rabbitmq_4_takes_a_checkpoint_every_64_entries(site: Site) -> None:
    """Both are needed: the queue asks for a checkpoint, and Ra may refuse it."""
    on_debian13 = replace(site, cluster=replace(site.cluster, release="2026.2", distro="debian13"))
    assert "{quorum_min_checkpoint_interval, 64}" in text_of(on_debian13, "ctl1", artifacts.ADVANCED)
    assert (" -eval persistent_term:put(quorum_queue_checkpoint_config,{1000,64,666667})."
            in text_of(on_debian13, "ctl1", artifacts.BROKER_DROP_IN))


def test_rabbitmq_3_gets_no_settings_for_checkpoints(site: Site) -> None:
    for path in (artifacts.ADVANCED, artifacts.BROKER_DROP_IN):
        assert "checkpoint" not in text_of(site, "ctl1", path)


def test_the_default_queue_type_is_quorum(site: Site) -> None:
    assert definitions_of(site).default_queue_type == "quorum"


def test_only_requested_accounts_exist(site: Site) -> None:
    users = {user.name for user in definitions_of(site).users}
    assert users == {account.user for account in site.exchange.broker_accounts} | {"drills"}
    assert "guest" not in users


def test_the_drills_may_touch_their_own_virtual_host_only(site: Site) -> None:
    rights = {(permission.user, permission.vhost) for permission in definitions_of(site).permissions}
    assert rights == {("glance", "/"), ("drills", accounts.DRILL_VHOST)}


def test_passwords_are_stored_only_as_hashes(site: Site) -> None:
    password = site.secret(accounts.DRILL_ACCOUNT.secret)
    drills = next(user for user in definitions_of(site).users if user.name == "drills")
    stored = base64.b64decode(drills.password_hash)
    assert stored[4:] == hashlib.sha256(stored[:4] + password.encode()).digest()
    for file in files_of(site, "ctl1").values():
        assert password.encode() not in file.content


def test_only_the_queues_of_single_heat_engines_expire(site: Site) -> None:
    assert policies.HEAT_QUEUES not in definitions_of(site).policies
    with_heat = replace(site, exchange=Exchange(broker_accounts=(BrokerAccount("heat", "broker.heat"),)))
    assert policies.HEAT_QUEUES in definitions_of(with_heat).policies
    engine = "7c0c5d0e-5b0e-4c58-9d0b-2f6a3f6f7a10"
    own = [f"engine_worker.{engine}", f"heat-engine-listener.{engine}"]
    queues = (*own, "engine_worker", "heat-engine-listener", "engine.ctl1")
    assert [name for name in queues if re.search(policies.HEAT_QUEUES.pattern, name)] == own


def test_a_new_policy_makes_running_brokers_import_the_definitions(site: Site) -> None:
    with_heat = replace(site, exchange=Exchange(broker_accounts=(BrokerAccount("heat", "broker.heat"),)))
    before, after = ({user.name: user.password_hash for user in definitions_of(each).users}
                     for each in (site, with_heat))
    assert before[accounts.DRILL_ACCOUNT.user] != after[accounts.DRILL_ACCOUNT.user]


def test_only_queues_of_notifications_drop_messages() -> None:
    own = ["notifications.info", "notifications.sample", "versioned_notifications.error"]
    queues = (*own, "conductor", "compute.notifications.example", "reply_ctl1:nova-conductor:1")
    assert [name for name in queues if re.search(policies.NOTIFICATIONS.pattern, name)] == own


def test_cookie_and_definitions_are_readable_only_by_the_broker(site: Site) -> None:
    files = files_of(site, "ctl1")
    cookie, definitions = files[artifacts.COOKIE], files[artifacts.DEFINITIONS]
    assert (cookie.mode, cookie.owner, cookie.group) == (0o400, "rabbitmq", "rabbitmq")
    assert (definitions.mode, definitions.owner, definitions.group) == (0o640, "root", "rabbitmq")
    assert cookie.secret
    assert definitions.secret


def test_the_same_cluster_gives_the_same_bytes(site: Site) -> None:
    assert LAYER.contribute(site).files == LAYER.contribute(site).files


@pytest.mark.parametrize(("members", "desired"), [(1, 1), (3, 3), (5, 5), (7, 5)])
def test_a_quorum_queue_has_at_most_five_replicas(members: int, desired: int) -> None:
    assert artifacts.replicas(members) == desired


def test_a_broker_waits_for_its_peers_longer_than_systemd_would(site: Site) -> None:
    settings = settings_of(site, "ctl1")
    waits_s = (int(settings["mnesia_table_loading_retry_limit"])
               * int(settings["mnesia_table_loading_retry_timeout"]) / 1000)
    found = re.search(r"TimeoutStartSec=(\d+)", text_of(site, "ctl1", artifacts.BROKER_DROP_IN))
    assert found is not None
    assert int(found[1]) > waits_s


@pytest.mark.parametrize("wrong", [
    {"memory_share": 0.0}, {"memory_share": 0.9}, {"memory_limit_mb": 64}, {"disk_reserve_mb": 10},
    {"schedulers": -1}])
def test_unsafe_limits_are_refused(wrong: dict[str, float]) -> None:
    with pytest.raises(Wrong):
        MessagingSpec(**wrong)  # type: ignore[arg-type]
