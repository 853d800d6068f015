"""Whether a node may hold a VIP when only it cannot reach a higher-priority node."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import real_haproxy

from fournines.cluster.timers import derive
from fournines.cluster.topology import Recovery
from fournines.layers.common.layer import Site
from fournines.layers.haproxy import alive, artifacts
from fournines.layers.haproxy.spec import LoadbalancerSpec

SCENE, FULL = (Path(__file__).with_name(f"{name}_scene.py") for name in ("apart", "full"))


def words(site: Site, node: str) -> dict[str, list[str]]:
    """Section -> its lines."""
    return {" ".join((item.kind, *item.arguments)): [" ".join(map(str, line)) for line in item.lines]
            for item in alive.sections(site, site.cluster.node(node))}


def test_the_highest_priority_only_reports(site: Site) -> None:
    found = words(site, "ctl1")
    assert set(found) == {"frontend alive", "frontend reach", "backend opinions"}
    assert "bind 192.168.42.11:8405" in found["frontend reach"]
    assert "http-request return status 200 if { path /reaches/ctl3 } reaches_ctl3" in found["frontend reach"]


def test_the_lowest_priority_checks_every_higher_one(site: Site) -> None:
    found = words(site, "ctl3")
    assert set(found) == {"frontend alive", "frontend reach", "backend reached_ctl1", "backend with_ctl1",
                          "backend reached_ctl2", "backend with_ctl2", "backend opinions"}
    assert found["backend reached_ctl1"][-1] == "server ctl2 192.168.42.12:8405"
    assert found["backend reached_ctl2"][-1] == "server ctl1 192.168.42.11:8405"
    assert "default-server check inter 1000ms fall 5 rise 1" in found["backend with_ctl1"]


def test_a_partition_must_last_for_the_recovery_target(site: Site) -> None:
    """By then every controller has detected a dead one."""
    for target_s in (2.0, 5.0, 30.0, 120.0):
        timers = derive(replace(site.cluster, recovery=Recovery(target_s)))
        assert timers.count("haproxy.apart.fall") * timers.seconds("haproxy.apart.inter") >= target_s


def test_two_controllers_have_no_partition_check(site: Site) -> None:
    two = replace(site, cluster=replace(site.cluster, nodes=site.cluster.nodes[:2]))
    assert set(words(two, "ctl2")) == {"frontend alive"}


@real_haproxy.needed
def test_a_real_haproxy_tells_a_cut_between_two_from_a_loss(site: Site, tmp_path: Path) -> None:
    cluster = replace(site.cluster, recovery=Recovery(2.0))
    told = real_haproxy.play(SCENE, artifacts.haproxy_text(
        replace(site, cluster=cluster, timers=derive(cluster)), cluster.node("ctl3")), tmp_path)
    assert told["while all is well"] is None
    assert told["lost to all"] is None
    assert told["lost to this one"] >= 1.2   # 5 checks of 0.4 s, of which the first may come early
    assert told["given up by the other, too"] is not None
    assert told["again"] >= 1.2
    assert told["there again"] is not None


@real_haproxy.needed
def test_alive_responds_while_the_listeners_are_full(example_site: Site, tmp_path: Path) -> None:
    cluster = example_site.cluster
    few = replace(cluster, layers={**cluster.layers, "loadbalancer": LoadbalancerSpec(connections=100)})
    text = artifacts.haproxy_text(replace(example_site, cluster=few), few.node("ctl1"))
    assert real_haproxy.play(FULL, text, tmp_path) == {"before": 200, "full": 200}
