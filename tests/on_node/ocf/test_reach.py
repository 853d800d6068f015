"""The reach agent and its node attribute."""

from __future__ import annotations

from pathlib import Path

import pytest

from on_node.ocf.conftest import Node

# A network namespace of its own, where 127.0.0.0/8 answers, and nothing else: 192.0.2.0/24 is silent.
ALONE = ("unshare", "--net", "sh", "-c", "ip link set lo up && ip link add silent type veth peer far && "
         "ip addr add 192.0.2.9/24 dev silent && ip link set silent up && ip link set far up && "
         "exec \"$0\" \"$@\"")
ITSELF, OTHER, SILENT, NO_WAY = "127.0.0.1", "127.0.0.2", "192.0.2.1", "198.51.100.1"


@pytest.fixture
def told(node: Node) -> Path:
    """The calls of attrd_updater, one per line."""
    told = node.root / "run" / "told"
    told.parent.mkdir(exist_ok=True)
    tool = node.root / "bin" / "attrd_updater"
    tool.write_text(f'#!/bin/sh\necho "$@" >> {told}\n')
    tool.chmod(0o755)
    return told


def monitor(node: Node, told: Path, *hosts: str) -> str:
    """The attribute's new value after one monitor run."""
    asked = {"host_list": " ".join(hosts), "name": "reached", "timeout": 1, "dampen": 8}
    assert node.run("reach", "start", within=ALONE, **asked).code == 0
    assert node.run("reach", "monitor", within=ALONE, **asked).code == 0
    first, second = told.read_text().splitlines()[-2:]
    assert first.replace("--update-both", "--update") == second
    assert second.startswith("--name=reached --update=")
    assert second.endswith(" --delay=8")
    return second.split()[1].partition("=")[2]


@pytest.mark.tool("unshare", "util-linux")
@pytest.mark.parametrize(("hosts", "value"), [
    ((ITSELF, OTHER), "2"), ((ITSELF, OTHER, "127.0.0.3"), "2"), ((ITSELF, SILENT, OTHER), "2"),
    ((ITSELF, SILENT), "1"), ((ITSELF, NO_WAY), "1"), ((SILENT, NO_WAY), "0")])
@pytest.mark.root
def test_one_more_or_less_changes_nothing_while_enough_answer(tool: str, node: Node, told: Path,
                                                              hosts: tuple[str, ...], value: str) -> None:
    assert monitor(node, told, *hosts) == value


@pytest.mark.root
def test_it_runs_from_its_start_to_its_stop(node: Node, told: Path) -> None:
    asked = {"host_list": ITSELF, "name": "reached", "timeout": 1, "dampen": 8}
    assert node.run("reach", "monitor", **asked).code == 7
    assert node.run("reach", "start", **asked).code == 0
    assert node.run("reach", "start", **asked).code == 0
    assert node.run("reach", "monitor", **asked).code == 0
    assert [node.run("reach", "stop", **asked).code for _ in range(2)] == [0, 0]
    assert told.read_text().splitlines()[-1] == "--name=reached --delete --delay=8"
    assert node.run("reach", "monitor", **asked).code == 7


@pytest.mark.root
def test_what_cannot_work_is_refused(node: Node, told: Path) -> None:
    assert node.run("reach", "validate-all").code == 6
    assert node.run("reach", "start", host_list=ITSELF, timeout="soon").code == 6
    (node.root / "bin" / "attrd_updater").write_text("#!/bin/sh\nexit 1\n")
    refused = node.run("reach", "start", host_list=ITSELF)
    assert (refused.code, "cannot set the node attribute" in refused.err) == (1, True)
