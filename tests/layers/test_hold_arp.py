"""When a joining gateway lets OVN's ARP requests out again."""

from __future__ import annotations

import pytest

from fournines.on_node.ovn import hold_arp


class Clock:
    now_s = 0.0

    def monotonic(self):
        return self.now_s

    def sleep(self, seconds):
        self.now_s += seconds


@pytest.mark.parametrize(("enabled_s", "up_s", "released_s"), [
    (3, (4, 5), 5), (3, (4, 999), 3 + hold_arp.DEAD_S), (999, (999, 999), hold_arp.LONGEST_S)])
def test_it_waits_for_the_sessions_to_the_living_gateways(enabled_s, up_s, released_s, monkeypatch):
    clock, commands = Clock(), []
    monkeypatch.setattr(hold_arp, "time", clock)
    monkeypatch.setattr(hold_arp, "bridges", lambda: ["br-ex"])
    monkeypatch.setattr(hold_arp, "sessions", lambda gateways: [
        clock.now_s >= at_s for at_s in up_s if clock.now_s >= enabled_s])
    monkeypatch.setattr(hold_arp.commands, "run", lambda *argv, timeout_s: commands.append(argv[1]))
    hold_arp.release(["gw2", "gw3"])
    assert commands == ["del-flows"]
    assert clock.now_s == pytest.approx(released_s + hold_arp.REACTS_S, abs=0.25)


@pytest.mark.parametrize(("tunnels", "holds"), [({}, True), ({"ovn-gw2-0": "gw2"}, False)])
def test_a_mere_restart_of_ovn_controller_holds_nothing(tunnels, holds, monkeypatch):
    held = []
    monkeypatch.setattr(hold_arp, "tunnels", lambda: tunnels)
    monkeypatch.setattr(hold_arp, "hold", lambda: held.append(True))
    hold_arp.main("hold", "--at-first-start")
    assert bool(held) is holds
