"""The active-passive broker: its group, node name, files and module links."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from fournines.blueprint.requests import Run
from fournines.blueprint.volumes import given_to
from fournines.cluster.timers import derive
from fournines.cluster.topology import Cluster
from fournines.errors import ClusterFileError
from fournines.formats import rabbitmq, systemd
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq import LAYER
from fournines.layers.rabbitmq.active_passive import artifacts
from fournines.layers.rabbitmq.artifacts import BROKER_DROP_IN, CONFIG, COOKIE, DEFINITIONS, ENVIRONMENT
from fournines.layers.rabbitmq.spec import MessagingSpec
from fournines.on_node.rabbitmq import rabbitmq_code


@pytest.fixture
def texts(guide_site: Site) -> dict[str, str]:
    written = LAYER.contribute(guide_site).files
    assert written["node1"] == written["node2"]
    return {each.path: each.content.decode() for each in written["node1"]}


def test_the_group_matches_the_ha_guide(guide: Cluster) -> None:
    asked = LAYER.exchange(guide, derive(guide))
    (group,) = asked.resources.groups
    assert (group.id, group.members) == ("g_rabbitmq", ("p_ip_rabbitmq", "p_fs_rabbitmq", "p_rabbitmq"))
    broker = next(each for each in asked.resources.primitives if each.id == "p_rabbitmq")
    assert broker.parameters == {"address": "192.168.42.100", "port": "5672"}
    assert asked.listeners == ()


def test_node_name_and_cookie_are_the_same_on_every_node(texts: dict[str, str]) -> None:
    assert "NODENAME=rabbit@localhost" in texts[ENVIRONMENT]
    assert texts[COOKIE] == "value-of-messaging.cookie"
    assert not COOKIE.startswith(artifacts.DATADIR)


def test_the_broker_listens_on_the_vip(texts: dict[str, str]) -> None:
    values = {entry.key: entry.value for entry in rabbitmq.parse(texts[CONFIG]).entries}
    assert values["listeners.tcp.vip"] == "192.168.42.100:5672"
    assert not [key for key in values if key.startswith("cluster_formation")]
    assert rabbitmq.parse_definitions(texts[DEFINITIONS]).default_queue_type == "classic"


def test_the_data_directory_is_chowned_before_each_start(texts: dict[str, str]) -> None:
    """The rabbitmq user may have another UID on the node that last mounted the volume."""
    for command in given_to("rabbitmq", artifacts.DATADIR):
        assert f"ExecStartPre=+{systemd.command(command)}\n" in texts[BROKER_DROP_IN]


def test_debian_13_uses_khepri_instead_of_patches(guide_site: Site) -> None:
    site = replace(guide_site, cluster=replace(guide_site.cluster, release="2025.1", distro="debian13"))
    written = {each.path: each.content.decode() for each in LAYER.contribute(site).files["node1"]}
    assert "Environment=RABBITMQ_FEATURE_FLAGS=khepri_db," in written[BROKER_DROP_IN]
    assert "ERL_AFLAGS" not in written[BROKER_DROP_IN]
    assert not [path for path in written if path.endswith(".erl")]


def test_new_accounts_are_loaded_before_services_start(guide_site: Site) -> None:
    assert LAYER.exchange(guide_site.cluster, guide_site.timers).before_service_resources == (
        "messaging: restart p_rabbitmq", "messaging: import the accounts")
    part = LAYER.contribute(guide_site)
    assert "messaging: restart p_rabbitmq" in {step.name for step in part.steps}
    (asked,) = [probe.requests["node1"] for probe in part.probes
                if probe.name == "messaging.configuration.rabbitmq"]
    assert isinstance(asked, Run)
    assert asked.argv[4] == "rabbitmq-server.service"
    assert {COOKIE, CONFIG, ENVIRONMENT} < set(asked.argv[5:])
    assert DEFINITIONS not in asked.argv


def test_a_missing_or_wrongly_mounted_volume_is_refused(guide: Cluster) -> None:
    for volume in ("nothing", "mysql"):
        spec = MessagingSpec(pattern="active-passive", volume=volume)
        wrong = replace(guide, layers={**guide.layers, "messaging": spec})
        with pytest.raises(ClusterFileError):
            LAYER.exchange(wrong, derive(wrong))


def test_modules_are_linked_once_without_erlangs_core_applications(tmp_path: Path) -> None:
    for path in ("usr/lib/erlang/lib/kernel-8.5/ebin/file.beam",
                 "usr/lib/erlang/lib/mnesia-4.21/ebin/mnesia.beam",
                 "usr/lib/rabbitmq/lib/rabbitmq_server-3.10.8/plugins/rabbit-3.10.8/ebin/rabbit.beam",
                 "usr/lib/rabbitmq/lib/rabbitmq_server-3.10.8/plugins/rabbit-3.10.8/ebin/rabbit.app",
                 "usr/lib/rabbitmq/lib/rabbitmq_server-3.10.8/plugins/rabbit-3.10.8/ebin/README",
                 "usr/lib/rabbitmq/lib/rabbitmq_server-3.10.8/plugins/rabbit-3.10.8/ebin/mnesia.beam"):
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_bytes(b"")
    desired = rabbitmq_code.modules(tmp_path)
    assert sorted(desired) == ["mnesia.beam", "rabbit.app", "rabbit.beam"]
    assert "erlang/lib/mnesia" in desired["mnesia.beam"]
    directory = tmp_path / "code"
    assert rabbitmq_code.present(directory) == {}
    for _ in range(2):
        rabbitmq_code.make(directory, desired)
        assert rabbitmq_code.present(directory) == desired
    assert sorted(path.name for path in tmp_path.iterdir()) == ["code", "usr"]
