"""The public VIP: what HAProxy serves on it, and how real Keepaliveds move it."""

from __future__ import annotations

import os
import re
import shutil
import signal
from contextlib import ExitStack
from dataclasses import replace
from ipaddress import IPv4Network

import pytest
from real_keepalived import Namespaces, Router, until

from fournines.blueprint.snapshot import Snapshot
from fournines.cluster.timers import derive
from fournines.cluster.topology import Network, Vip
from fournines.layers.loadbalancer import LAYER, artifacts, health
from fournines.layers.loadbalancer.spec import LoadbalancerSpec

OUTSIDE = IPv4Network("203.0.113.0/24")
PUBLIC = OUTSIDE[10]


@pytest.fixture
def public_site(site):
    old = site.cluster
    cluster = replace(
        old, networks={**old.networks, "outside": Network("outside", OUTSIDE)},
        vips={**old.vips, "public": Vip("public", PUBLIC, "outside")},
        nodes=tuple(replace(node, addresses={**node.addresses, "outside": OUTSIDE[number]})
                    for number, node in enumerate(old.nodes, 1)),
        layers={"loadbalancer": LoadbalancerSpec()}, overrides={"vrrp.advert_int": "0.5s"})
    listeners = tuple(replace(each, public=each.kind == "api") for each in site.exchange.listeners)
    return replace(site, cluster=cluster, timers=derive(cluster),
                   exchange=replace(site.exchange, listeners=listeners))


def test_only_public_listeners_are_bound_on_it(public_site):
    text = artifacts.haproxy_text(public_site, public_site.cluster.node("ctl1"))
    assert re.findall(rf"bind {PUBLIC}:(\d+)", text) == ["5000"]
    assert "bind 192.168.42.101:5000" in text


@pytest.mark.parametrize(("held", "truth"), [
    ((("internal", "public"), (), ()), True), ((("internal",), ("public",), ()), False),
    ((("internal",), (), ()), False)])
def test_verify_wants_both_vips_on_one_node(public_site, held, truth):
    snapshot = Snapshot({name: {health.VIPS: vips}
                         for name, vips in zip(public_site.controllers, held, strict=True)}, {})
    (together,) = [each for each in LAYER.contribute(public_site).invariants if "same node" in each.name]
    assert together.holds.judge(snapshot, "").truth is truth


@pytest.mark.skipif(not shutil.which("keepalived") or os.getuid() != 0,
                    reason="needs keepalived, and root for namespaces")
def test_both_vips_move_when_the_public_link_fails_or_keepalived_hangs(public_site, tmp_path):
    with ExitStack() as stack:
        switch = Namespaces(stack, tmp_path / "switch")
        switch.run("ip link add br0 up type bridge")
        routers = [Router(stack, switch, public_site, node) for node in public_site.cluster.controllers]

        def only_holder(candidates):
            until(lambda: sum(each.holds() for each in candidates), 1)
            holder = max(candidates, key=Router.holds)
            until(lambda: [(each.holds(), each.interface_with(PUBLIC)) for each in routers],
                  [(True, "eth1") if each is holder else (False, None) for each in routers])
            return holder

        until(lambda: [each.note("unheard") for each in routers], [""] * 3)
        first = only_holder(routers)
        switch.run(f"ip link set {first.node.name}-out down")
        second = only_holder([each for each in routers if each is not first])
        os.killpg(second.keepalived, signal.SIGSTOP)
        only_holder([each for each in routers if each not in (first, second)])
