"""The names that the computes' broker accounts may use."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from fournines.layers.rabbitmq.artifacts import DEFINITIONS
from fournines.operations.context import load
from tls_cluster import cluster_file

ALL, SENDS = {"configure", "write", "read"}, {"configure", "write"}


def definitions(folder: Path, more: str = "") -> dict:
    file = cluster_file(folder, None)
    text = file.read_text().replace("cinder]", "cinder, gnocchi, ceilometer]\n    notifications: true")
    file.write_text(text + more)
    files = load(file).blueprint_with_placeholders().files
    logins = {name for item in files["cmp1"] for name in re.findall(rb"rabbit://([^:]+):", item.content)}
    assert logins == {b"nova-compute", b"ceilometer-compute"}
    return json.loads(next(item.content for item in files["ctl1"] if item.path == DEFINITIONS))


def rights(found: dict, user: str, name: str) -> set[str]:
    (granted,) = (each for each in found["permissions"] if each["user"] == user)
    return {kind for kind in ALL if re.search(granted[kind], name)}


@pytest.fixture(scope="module")
def usual(tmp_path_factory: pytest.TempPathFactory) -> dict:
    return definitions(tmp_path_factory.mktemp("broker"))


@pytest.mark.parametrize(("names", "nova", "ceilometer"), [
    ("nova compute compute.cmp1 compute-alt.cmp1 compute-alt_fanout compute_fanout_cmp1:nova-compute-1f:2 "
     f"reply_cmp1:nova-compute-1f:1 reply_{'a' * 32}", ALL, set()),
    ("scheduler_fanout notifications.info versioned_notifications.error", SENDS, set()),
    ("notifications.sample", SENDS, SENDS), ("amq.default", {"write"}, set()), ("ceilometer", set(), ALL),
    ("cinder-volume cinder-volume_fanout openstack neutron conductor scheduler.ctl1 scheduler_fanout_1 "
     "reply_ctl1:cinder-volume-1f:1 reply_ctl1:nova-conductor-1f:1", set(), set())])
def test_each_has_only_what_its_daemon_needs(usual: dict, names: str, nova, ceilometer) -> None:
    for name in names.split():
        assert [rights(usual, user, name) for user in ("nova-compute", "ceilometer-compute")] == [
            nova, ceilometer], name


def test_the_operator_s_topics_are_granted_and_imported(usual: dict, tmp_path: Path) -> None:
    found = definitions(tmp_path, "config: {nova: {oslo_messaging_notifications: {topics: [billing]}}}\n")
    assert rights(found, "nova-compute", "billing.info") == SENDS
    assert [user["name"] for user in found["users"] if user not in usual["users"]] == ["nova-compute"]


def test_only_nova_and_the_notifications_share_the_computes_virtual_host(usual: dict, tmp_path: Path) -> None:
    files = load(cluster_file(tmp_path, None)).blueprint_with_placeholders().files["ctl1"]
    hosts = {item.path: re.findall(rb"(?m)^transport_url = .*/(.*)", item.content) for item in files}
    assert hosts["/etc/nova/nova.conf"] == [b""]
    assert hosts["/etc/cinder/cinder.conf"] == [b"services", b""]
    admitted = {each["user"] for each in usual["permissions"] if each["vhost"] == "services"}
    assert admitted == {"keystone", "glance", "neutron", "cinder"}
