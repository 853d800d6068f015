"""The decisions of the scripts that change members on a node. Lab tests run them against the programs."""

from __future__ import annotations

import itertools
import subprocess
from types import SimpleNamespace

import pytest

from fournines.on_node.etcd import etcd_join
from fournines.on_node.glusterfs import images_bricks
from fournines.on_node.lib.errors import Refused
from fournines.on_node.lib.rest import ApiError
from fournines.on_node.openstack import host_records


def gluster_with(monkeypatch: pytest.MonkeyPatch, bricks: str, peers: tuple[str, ...] = ()) -> list[str]:
    """``bricks`` are the last digits of their addresses. Returns the list that gets the changing commands."""
    changes: list[str] = []
    listings = {"volume info v": "".join(f"Brick{each}: 127.0.0.{each}:/b\n" for each in bricks),
                "peer status": "".join(f"Hostname: {each}\n" for each in peers)}

    def gluster(*words: str) -> str:
        if (command := " ".join(words)) not in listings:
            changes.append(command)
        return listings.get(command, "")

    monkeypatch.setattr(images_bricks, "gluster", gluster)
    return changes


@pytest.mark.parametrize(("bricks", "expected"), [
    ("23", ["volume add-brick v replica 3 127.0.0.1:/b force"]), ("231", []),
    ("1", ["volume add-brick v replica 3 127.0.0.2:/b 127.0.0.3:/b force"])])
def test_only_missing_bricks_are_added(monkeypatch, bricks, expected) -> None:
    changes = gluster_with(monkeypatch, bricks)
    images_bricks.add("v", [f"127.0.0.{each}:/b" for each in "123"])
    assert changes == expected


def test_reordered_controllers_get_no_fourth_brick(monkeypatch) -> None:
    changes = gluster_with(monkeypatch, "123")
    with pytest.raises(SystemExit, match="restore their order"):
        images_bricks.add("v", [f"127.0.0.{each}:/b" for each in "412"])
    assert changes == []


def test_a_command_that_waited_long_for_a_lost_peer_is_retried(monkeypatch) -> None:
    now, codes = [0.0], itertools.chain([1, 0], itertools.repeat(1))

    def run(argv, **_):
        now[0] += 2 * images_bricks.RETRY_S
        return subprocess.CompletedProcess(argv, next(codes), "success", "Another transaction is in progress")

    monkeypatch.setattr(subprocess, "run", run)
    clock = SimpleNamespace(monotonic=lambda: now[0], sleep=lambda _: None)
    monkeypatch.setattr(images_bricks.polling, "time", clock)
    assert images_bricks.gluster("volume", "remove-brick") == "success"
    with pytest.raises(Refused, match="Another transaction"):
        images_bricks.gluster("volume", "remove-brick")


def test_a_peer_that_is_known_by_name_is_kept(monkeypatch) -> None:
    changes = gluster_with(monkeypatch, "123", ("localhost", "127.0.0.3"))
    images_bricks.keep("v", ["127.0.0.1", "127.0.0.2"])
    assert changes == ["volume remove-brick v replica 2 127.0.0.3:/b force", "peer detach 127.0.0.3 force"]


@pytest.mark.parametrize(("own", "expected"), [
    ([], ["add"]), ([{"ID": 255, "peerURLs": ["http://a"]}], []),
    ([{"ID": 255, "name": "a", "peerURLs": ["http://a"]}], ["remove", "add"])])
def test_an_etcd_member_without_data_starts_with_an_unused_identity(monkeypatch, own, expected) -> None:
    listed, changes = [{"ID": 1, "name": "b", "peerURLs": ["http://b"]}, *own], []

    def etcdctl(*argv: str) -> None:
        changes.append(argv[1])
        listed[1:] = [{"ID": 7, "peerURLs": ["http://a"]}] if argv[1] == "add" else []

    monkeypatch.setattr(etcd_join, "members", lambda _: listed)
    monkeypatch.setattr(etcd_join, "run", etcdctl)
    assert etcd_join.announce("a", "http://a", []) == "b=http://b,a=http://a"
    assert changes == expected


RECORDS = {
    "nova/v2.1/os-services": {"services": [{"id": "s1", "host": "cmp1"}, {"id": "s2", "host": "cmp10"}]},
    "placement/resource_providers": {"resource_providers": [{"uuid": "p1", "name": "cmp1.example.org"}]},
    "placement/resource_providers/p1/allocations": {"allocations": {"evacuated": {}}},
    "neutron/v2.0/agents": {"agents": [{"id": "a1", "host": "cmp1"}, {"id": "a2", "host": "cmp10"}]}}


def cloud_with(monkeypatch, changes: list[object], refuses: str = "") -> host_records.Cloud:
    def ask(method: str, url: str, body: object, *_: object) -> tuple[object, object]:
        if url == refuses:
            raise ApiError(409, "it has instances")
        if method != "GET":
            changes.append((method, url, body))
        return RECORDS.get(url, {"allocations": {"p1": {}, "p2": {}}}), {}

    monkeypatch.setattr(host_records, "ask", ask)
    return host_records.Cloud({name: name for name in ("nova", "placement", "neutron")}, "token", ["cmp1"])


def test_an_evacuated_instance_keeps_its_allocation_on_its_new_host(monkeypatch) -> None:
    changes: list[object] = []
    host_records.delete(cloud_with(monkeypatch, changes), "project")
    assert changes == [("DELETE", "nova/v2.1/os-services/s1", None),
                       ("PUT", "placement/allocations/evacuated", {"allocations": {"p2": {}}}),
                       ("DELETE", "placement/resource_providers/p1", None),
                       ("DELETE", "neutron/v2.0/agents/a1", None)]


def test_no_allocation_is_touched_if_nova_keeps_the_compute(monkeypatch) -> None:
    changes: list[object] = []
    with pytest.raises(ApiError):
        host_records.delete(cloud_with(monkeypatch, changes, refuses="nova/v2.1/os-services/s1"), "project")
    assert changes == []
