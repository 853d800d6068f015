"""``shutdown`` and ``start`` on the fake store cluster."""

from __future__ import annotations

import pytest

from cli.test_apply import file as file
from cli.test_apply import run
from fake_node import FakeUnit
from fournines.blueprint.requests import Failed, Run
from fournines.layers.host import power
from maintenance_cluster import boots as boots
from store_cluster import FRONT_UNIT, NODES, STORE_UNIT


def is_stop(request) -> bool:
    return isinstance(request, Run) and any("systemctl stop" in word for word in request.argv)


class Servers:
    """Their power, and what was stopped in order."""

    def __init__(self, world) -> None:
        self.nodes, self.stopped = world.nodes, []
        for name, node in self.nodes.items():
            node.script(is_stop, lambda request, name=name: self.stop(name, request.argv[-1]))
            node.script(lambda request: isinstance(request, Run) and request.argv == ("sync",), {"rc": 0})
            node.script(power.POWER_OFF, lambda _, name=name: self.power_off(name))
            node.script(power.AS_AT_BOOT, lambda _, name=name: self.start_units(name))

    def stop(self, name: str, unit: str):
        self.stopped.append(unit)
        self.nodes[name].units[unit] = FakeUnit(enabled="enabled")
        return {"rc": 0}

    def power_off(self, name: str):
        self.stopped.append("power")
        self.nodes[name].unreachable = "it is off"
        self.nodes[name].files.pop(power.STOP_MARK, None)
        return {"rc": 0}

    def start_units(self, name: str):
        self.nodes[name].units.update(dict.fromkeys((STORE_UNIT, FRONT_UNIT),
                                                    FakeUnit("active", "running", "enabled")))
        return {"rc": 0}

    def power_on(self, *names: str) -> None:
        for name in names:
            self.nodes[name].unreachable = ""
            self.start_units(name)

    def marked(self) -> list[str]:
        return [name for name, node in self.nodes.items() if power.MARK in node.files]


@pytest.fixture
def servers(boots, world) -> Servers:
    return Servers(world)


def test_each_layer_stops_everywhere_before_the_one_below_it(servers, capsys) -> None:
    assert (run("shutdown"), run("shutdown", "--dry-run"), servers.stopped) == (1, 2, [])
    assert "does not answer" not in capsys.readouterr().out, "later stages are not observed"
    assert run("shutdown", "--yes") == 0
    assert servers.stopped == [FRONT_UNIT] * 3 + [STORE_UNIT] * 3 + ["power"] * 3
    assert run("shutdown", "--yes") == 1
    assert "no controller answers" in capsys.readouterr().err


def test_start_waits_for_the_nodes_and_a_second_one_does_nothing(servers, capsys) -> None:
    assert run("shutdown", "--yes") == 0
    assert run("start", "--dry-run") == 2
    servers.power_on("ctl1", "ctl3")
    assert run("start", "--wait", "1s") == 1
    assert "ctl2: does not answer: power it on" in "".join(capsys.readouterr())
    servers.power_on("ctl2")
    assert run("verify") == 1
    assert "fournines start" in capsys.readouterr().out
    assert (run("start"), servers.marked(), run("verify")) == (0, [], 0)
    assert run("start") == 0
    assert "start: nothing to do" in capsys.readouterr().out


@pytest.mark.parametrize("then", ["shutdown", "start"])
def test_a_shutdown_that_failed_is_continued_or_undone(servers, then: str) -> None:
    failures = [Failed("it hangs")]
    servers.nodes["ctl2"].script(lambda request: bool(failures) and is_stop(request)
                                 and STORE_UNIT in request.argv, lambda _: failures.pop())
    assert run("shutdown", "--yes") == 1
    assert "power" not in servers.stopped
    assert run(then, "--yes") == 0
    assert servers.stopped.count("power") == (3 if then == "shutdown" else 0)
    assert servers.marked() == (list(NODES) if then == "shutdown" else [])


def test_a_controller_that_does_not_answer_must_be_stated_to_be_off(servers, capsys) -> None:
    servers.nodes["ctl3"].unreachable = "no route"
    assert run("shutdown", "--yes") == 1
    assert "add --without ctl3" in capsys.readouterr().err
    assert (run("shutdown", "--yes", "--without", "ctl4"), servers.marked()) == (1, [])
    assert run("shutdown", "--yes", "--without", "ctl3") == 0
    servers.power_on("ctl1", "ctl2")
    assert run("start", "--without", "ctl3") == 1, "the cluster lacks a node"
    assert servers.marked() == []
