"""``node drain``, ``node resume`` and ``reboot`` on the fake store cluster, whose nodes can reboot."""

from __future__ import annotations

import json

import pytest

from cli.test_apply import file as file
from cli.test_apply import run
from fake_node import FakeFile
from fournines.blueprint import drained
from fournines.blueprint.requests import Failed, WriteFile
from maintenance_cluster import boots as boots
from store_cluster import NODES


def test_status_and_verify_show_a_drained_node_until_it_is_resumed(boots, capsys) -> None:
    assert run("node", "drain", "ctl2", "--dry-run") == 2
    assert boots.marks() == {}
    assert run("node", "drain", "ctl2") == 0
    assert run("node", "drain", "ctl2") == 0
    assert "drain ctl2: nothing to do" in capsys.readouterr().out
    assert (run("status"), run("verify"), run("apply")) == (0, 0, 0)
    shown = capsys.readouterr().out
    assert "ctl2 is drained; to end that: fournines node resume ctl2" in shown
    assert "warning  no node is drained" in shown
    assert "holds    " not in shown
    assert run("verify", "--verbose") == 0
    assert "holds    every store member is ready" in capsys.readouterr().out
    assert boots.marks() == {"ctl2": "drained"}
    assert run("node", "resume", "ctl2") == 0
    assert run("node", "resume", "ctl2") == 0
    assert "resume ctl2: nothing to do" in capsys.readouterr().out
    assert run("status", "--json") == 0
    assert json.loads(capsys.readouterr().out)["drained"] == {}


def test_every_node_command_takes_the_file_as_an_option(boots, file, capsys) -> None:
    other = file.rename(file.with_name("other.yaml"))
    assert run("node", "drain", "ctl2", "--cluster", str(other)) == 0
    assert run("node", "resume", "ctl2", str(other), "--cluster", str(other)) == 1
    assert "give only one" in capsys.readouterr().err
    assert (run("node", "resume", "ctl2", str(other)), boots.marks()) == (0, {})


def test_a_drain_that_failed_is_not_shown_as_complete(boots, world, capsys) -> None:
    world.nodes["ctl2"].script(WriteFile(drained.MARK, b"drained\n"), Failed("the disk is full"))
    assert run("node", "drain", "ctl2") == 1
    run("status")
    assert "ctl2 is partly drained" in capsys.readouterr().out
    assert run("node", "resume", "ctl2") == 0
    assert boots.marks() == {}


def test_a_drained_node_does_not_count_for_the_quorum(boots, capsys) -> None:
    assert run("node", "drain", "ctl1") == 0
    assert run("node", "drain", "ctl2") == 1
    assert "store keeps working without ctl2: 1 of 2 qualify, and 2 must; ctl1: is drained" \
        in capsys.readouterr().err
    assert run("reboot", "--yes") == 1
    assert (boots.marks(), boots.seen) == ({"ctl1": "drained"}, [])


@pytest.mark.parametrize("command", [("node", "drain"), ("node", "resume"), ("reboot", "--node")])
def test_an_unknown_or_unreachable_node_is_refused(boots, world, capsys, command) -> None:
    assert run(*command, "ctl11") == 1
    assert "did you mean ctl1?" in capsys.readouterr().err
    world.nodes["ctl1"].unreachable = "it is off"
    assert run(*command, "ctl1") == 1
    assert "it is off" in capsys.readouterr().err


def test_each_node_reboots_while_only_it_is_drained(boots) -> None:
    assert run("reboot") == 1   # not confirmed
    assert run("reboot", "--dry-run") == 2
    assert boots.seen == []
    assert run("reboot", "--yes") == 0
    assert boots.seen == [(name, {name: "drained"}) for name in NODES]
    assert boots.marks() == {}
    assert run("reboot", "--node", "ctl2", "--yes") == 0
    assert [name for name, _ in boots.seen] == [*NODES, "ctl2"]


def test_a_reboot_stops_at_a_node_that_stays_off_and_continues_there(boots, world) -> None:
    boots.stays_off = "ctl2"
    assert run("reboot", "--yes", "--wait", "1s") == 1
    assert run("reboot", "--yes", "--wait", "1s") == 1
    assert [name for name, _ in boots.seen] == ["ctl1", "ctl2"]
    world.nodes["ctl2"].unreachable = ""
    assert run("reboot", "--yes") == 0
    assert boots.seen == [(name, {name: "drained"}) for name in NODES]
    assert boots.marks() == {}


def test_a_node_that_was_drained_before_stays_so(boots, world) -> None:
    world.nodes["ctl3"].files[drained.MARK] = FakeFile(b"drained\n")
    assert run("reboot", "--node", "ctl3", "--yes") == 0
    assert (boots.seen, boots.marks()) == ([("ctl3", {"ctl3": "drained"})], {"ctl3": "drained"})


def test_an_unhealthy_cluster_is_not_rebooted(boots, world, capsys) -> None:
    world.asleep.add("ctl3")
    assert run("reboot", "--yes") == 1
    assert "the cluster is not healthy" in capsys.readouterr().err
    assert boots.seen == []
