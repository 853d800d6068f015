"""A real HAProxy changes its database writer, or gets ready to lose its VIP, between two API requests."""

from __future__ import annotations

import json
from dataclasses import replace
from itertools import groupby, pairwise
from pathlib import Path
from types import SimpleNamespace

import pytest
import real_haproxy

from fournines.blueprint.snapshot import Snapshot
from fournines.layers.common.layer import Site
from fournines.layers.haproxy import artifacts, health, maintenance
from fournines.on_node.haproxy import handover
from fournines.on_node.lib import polling

SCENE = Path(__file__).with_name("handover_scene.py")
SOCKETS = """\
  sl  local_address rem_address   st
   0: 652AA8C0:1388 00000000:0000 0A
   1: 652AA8C0:1388 C82AA8C0:A001 01
   2: 652AA8C0:1388 C82AA8C0:A002 06
   3: 652AA8C0:1388 0C2AA8C0:A003 01
   4: 652AA8C0:0CEA C82AA8C0:A004 01
"""


@pytest.fixture
def served(site: Site) -> Site:
    """The database, and Keystone with an agent-check."""
    database, *_, keystone = site.exchange.listeners
    return replace(site, exchange=replace(site.exchange,
                                          listeners=(database, replace(keystone, agent_port=9201))))


def settings_text(site: Site) -> str:
    return maintenance.hand_over(site, "ctl3").steps[0].do["ctl1"][1].content.decode()


def play(site: Site, folder: Path, *arguments: str):
    settings = folder / "settings.json"
    settings.write_text(real_haproxy.moved(settings_text(site)))
    return real_haproxy.play(SCENE, artifacts.haproxy_text(site, site.cluster.node("ctl1")), folder, settings,
                             *map(Path, arguments))


@real_haproxy.needed
@pytest.mark.tool("nft", "nftables")
def test_no_client_is_connected_when_the_vip_goes(served: Site, tool: str, tmp_path: Path) -> None:
    told = play(served, tmp_path, "vip")
    assert told["at restart"] == "keepalived.service\n"
    assert ({status for status, _ in told["results"]}, told["alive"], told["rules"]) == ({200}, True, "")


@real_haproxy.needed
@pytest.mark.tool("nft", "nftables")
def test_the_writer_moves_although_the_api_is_never_idle(served: Site, tool: str, tmp_path: Path) -> None:
    told = play(served, tmp_path, "server", "ctl3")
    assert [result for result, _ in groupby(told["results"])] == [[200, "127.42.0.13"], [200, "127.42.0.12"]]
    assert (told["old"], told["alive"], told["rules"]) == (["UP"], True, "")


def test_only_established_api_connections_from_outside_count(served: Site) -> None:
    assert handover.outside_connections(handover.Settings(**json.loads(settings_text(served))), SOCKETS) == 1


def test_a_hold_is_short_and_repeated_before_the_role_moves_anyway(served: Site, monkeypatch) -> None:
    now, held, moves = [0.0], [], []
    clock = SimpleNamespace(monotonic=lambda: now[0], sleep=lambda seconds: now.append(now.pop() + seconds))
    for module in (handover, polling):
        monkeypatch.setattr(module, "time", clock)
    monkeypatch.setattr(handover, "nft", lambda table="": held.append(now[0]) or True)
    handover.when_quiet(handover.Settings(**json.loads(settings_text(served))), "syn", lambda: False,
                        lambda: moves.append(len(held)))
    lengths = [later - earlier for earlier, later in pairwise(held)]
    syn_repeats_s = 1
    assert max(lengths[:2 * handover.ATTEMPTS:2]) < syn_repeats_s / 2
    assert min(lengths[1::2]) > syn_repeats_s
    assert moves == [len(held) - 1]
    assert now[0] + handover.IDLE_S < maintenance.hand_over(served, "ctl3").steps[0].do["ctl1"][2].timeout_s


@pytest.mark.parametrize(("down", "can_move"), [((), True), (("database/ctl1", "database/ctl2"), False)])
def test_the_writer_moves_before_its_restart_if_another_member_is_up(served: Site, down, can_move) -> None:
    database = replace(served.exchange.listeners[0], unit="mariadb.service")
    site = replace(served, exchange=replace(served.exchange, listeners=(database,)))
    steps = maintenance.before_restart(site)["mariadb.service"]
    balancer = health.Balancer(down, (), {"database": "ctl3"})
    snapshot = Snapshot({"ctl1": {health.VIPS: ("internal",), health.HAPROXY: balancer}}, {})
    assert [node
            for node, step in steps.items() if not step.unless.evaluate(snapshot, "ctl1").truth] == ["ctl3"]
    assert steps["ctl3"].only_if.evaluate(snapshot, "ctl1").truth is can_move
