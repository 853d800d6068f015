"""The public VIP: what HAProxy serves on it, and how real Keepaliveds move it."""

from __future__ import annotations

import os
import re
import shutil
import signal
from contextlib import ExitStack
from dataclasses import replace
from ipaddress import IPv4Address, IPv4Network

import pytest
from real_keepalived import Namespaces, Router, until

from fournines.blueprint.snapshot import Snapshot
from fournines.cluster.timers import derive
from fournines.cluster.topology import Network, Vip
from fournines.layers.haproxy import LAYER, artifacts, health
from fournines.layers.haproxy.spec import LoadbalancerSpec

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
def test_verify_wants_two_vips_of_one_network_on_one_node(public_site, held, truth):
    assert not [each for each in LAYER.contribute(public_site).invariants if "same node" in each.name]
    vips = {**public_site.cluster.vips, "public": Vip("public", IPv4Address("192.168.42.102"), "management")}
    public_site = replace(public_site, cluster=replace(public_site.cluster, vips=vips))
    snapshot = Snapshot({name: {health.VIPS: vips}
                         for name, vips in zip(public_site.controllers, held, strict=True)}, {})
    (together,) = [each for each in LAYER.contribute(public_site).invariants if "same node" in each.name]
    assert together.holds.evaluate(snapshot, "").truth is truth


@pytest.mark.skipif(not shutil.which("keepalived") or os.getuid() != 0,
                    reason="needs keepalived, and root for namespaces")
def test_the_public_network_takes_only_the_public_vip_with_it(public_site, tmp_path):
    with ExitStack() as stack:
        switch = Namespaces(stack, tmp_path / "switch")
        switch.run("ip link add br0 up type bridge")
        routers = [Router(stack, switch, public_site, node) for node in public_site.cluster.controllers]

        def public():
            return [each for each in routers if each.interface_with(PUBLIC) == "eth1"]

        def only_holder(candidates):
            until(lambda: [each in candidates for each in public()], [True])
            return public()[0]

        def links(state, *of):
            for each in of:
                switch.run(f"ip link set {each.node.name}-out {state}")

        until(lambda: [each.note("unheard") for each in routers], [""] * 3)
        until(lambda: sum(each.holds() for each in routers), 1)
        internal, first = [each.holds() for each in routers], only_holder(routers)
        links("down", first)
        only_holder([each for each in routers if each is not first])
        links("down", *routers)
        until(public, [])
        assert [each.holds() for each in routers] == internal
        links("up", *routers)
        hung = only_holder(routers)
        os.killpg(hung.keepalived, signal.SIGSTOP)
        only_holder([each for each in routers if each is not hung])


@pytest.mark.parametrize(("states", "reloads"), [
    ({"internal": "BACKUP"}, True), ({"internal": "BACKUP", "public": "BACKUP"}, True),
    ({"internal": "BACKUP", "public": "FAULT"}, False), ({"public": "BACKUP"}, None)])
def test_keepalived_reloads_while_its_peers_lack_the_new_instance(public_site, states, reloads):
    """As in a cluster that was deployed when the public VIP followed the internal one."""
    [service] = (each for each in LAYER.contribute(public_site).services if "keepalived" in each.unit)
    facts = {f"{health.VRRP}.{name}": state for name, state in states.items()}
    seen = Snapshot(dict.fromkeys(public_site.controllers, facts), {})
    assert service.others_ok.evaluate(seen, "ctl1").truth is reloads
