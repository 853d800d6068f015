"""The VRRP quorum daemon: when it yields a VIP, how it parses packets, and where it runs."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fournines.layers.common.layer import Site
from fournines.layers.haproxy import LAYER, artifacts, vrrp_quorum
from fournines.on_node.haproxy.vip_witness import VirtualRouter, advert_of, report_of


def router_beside(peers: str) -> VirtualRouter:
    """The state of node a, with one advert per second. Each letter is a peer."""
    return VirtualRouter("internal", "192.0.2.101", 101, {peer: peer for peer in peers}, "a", 1.0)


def holder_beside(peers: str) -> VirtualRouter:
    """A holder whose advert at second 0 all peers have confirmed."""
    router = router_beside(peers)
    for peer in peers:
        router.record_report(peer, {"a": 2.5}, 0)
    router.decide(dict.fromkeys(peers, 0), 0, is_master=True, may_fault=True)
    return router


@pytest.mark.parametrize(("peers", "hearing", "keeps"), [
    ("bc", "b", True), ("bc", "", False), ("bcd", "bc", True), ("bcd", "b", False),
    ("bcde", "bc", True), ("bcde", "b", False)])
def test_a_holder_needs_a_majority(peers: str, hearing: str, keeps: bool) -> None:
    router = holder_beside(peers)
    for peer in hearing:
        router.record_report(peer, {"a": 2.5}, 2)
    router.decide(dict.fromkeys(peers, 2), 2.5, is_master=True, may_fault=True)
    assert (not router.fault) is keeps


@pytest.mark.parametrize(("holder_until_s", "moved_s"), [(2.5, 2.9), (9.0, None)])
def test_a_vip_moves_only_from_a_silent_holder(holder_until_s: float, moved_s: float | None) -> None:
    router = router_beside("bc")
    router.leases["b"] = holder_until_s
    assert [router.follow_holder(now_s, is_master=False) for now_s in (0, 2.9)] == [None, None]
    router.leases["c"] = 5.5
    assert [router.follow_holder(now_s, is_master=False) for now_s in (3, 3.1)] == [moved_s, None]


def test_a_daemon_that_stalled_itself_does_not_yield() -> None:
    router = holder_beside("bc")
    router.decide({"b": 0, "c": 0}, 2.9, is_master=True, may_fault=False)
    assert not router.fault


def test_a_holder_does_not_yield_if_adverts_never_passed() -> None:
    router = router_beside("bc")
    router.decide({"b": 9, "c": 9}, 9, is_master=True, may_fault=True)
    assert not router.fault


def test_the_last_one_takes_part_again_once_the_others_are_forgotten() -> None:
    router = router_beside("bc")
    router.decide({"b": 0, "c": 0}, 9, is_master=False, may_fault=True)
    assert router.fault == "b and c are not heard"
    router.decide({}, 10, is_master=False, may_fault=True)
    assert not router.fault


@pytest.mark.parametrize(("heard_by_c_s", "aside"), [(0.1, False), (1.0, True)])
def test_a_backup_yields_only_for_an_advert_that_it_missed(heard_by_c_s: float, aside: bool) -> None:
    router = router_beside("bc")
    router.leases["b"] = 2.5
    router.record_report("c", {"b": 2.5}, heard_by_c_s)
    router.decide({"b": 0, "c": 2.4}, 2.5, is_master=False, may_fault=True)
    assert bool(router.fault) is aside


@pytest.mark.parametrize(("body", "read"), [
    ("3165fa0100190000", (101, 0.25)), ("2165fa0100010000", None), ("3165", None)])
def test_an_advert_carries_its_own_interval(body: str, read: tuple[int, float] | None) -> None:
    assert advert_of(b"\x45" + bytes(19) + bytes.fromhex(body)) == read


@pytest.mark.parametrize("datagram", [b"", b"\xff", b"[]", b'{"v": 1}', b'{"v": {"a": "x"}}',
                                      pytest.param(b"[" * 60000, id="deep")])
def test_noise_is_no_report(datagram: bytes) -> None:
    assert report_of(datagram) is None


def test_endless_leases_are_ignored() -> None:
    assert report_of(b'{"v": {"a": Infinity, "b": NaN, "c": 0.5}}') == {"v": {"c": 0.5}}


@pytest.mark.parametrize("controllers", [2, 3])
def test_two_controllers_have_no_quorum_daemon(site: Site, controllers: int) -> None:
    site = replace(site, cluster=replace(site.cluster, nodes=site.cluster.nodes[:controllers]),
                   exchange=replace(site.exchange, listeners=()))
    runs = vrrp_quorum.UNIT in [service.unit for service in LAYER.contribute(site).services]
    tracked = "track_file" in artifacts.keepalived_text(site, site.cluster.nodes[0])
    assert runs is tracked is (controllers == 3)
