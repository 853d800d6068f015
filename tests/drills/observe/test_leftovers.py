from __future__ import annotations

import re
from dataclasses import replace

import pytest

from fake_node import FakeNode
from fournines.blueprint.requests import Failed, FileFacts, Reply, Request, Run
from fournines.drills.catalog import DRILLS
from fournines.drills.checkers.majorities import View
from fournines.drills.observe.leftovers import TROUBLE, Traces, calm, left_as_found, nothing_broke, traces

CLEAN = Traces({"/etc/x": "1"})
BEFORE = {"ctl1": CLEAN, "ctl2": CLEAN}


def after(**changes: object) -> dict[str, Traces | None]:
    return {**BEFORE, "ctl2": replace(CLEAN, **changes)}  # type: ignore[arg-type]


def test_an_unchanged_node_passes() -> None:
    assert left_as_found(BEFORE, BEFORE).truth is True
    assert nothing_broke(BEFORE, BEFORE).truth is True


@pytest.mark.parametrize("changes", [
    {"left": ("table inet fournines_drill",)}, {"left": ("fournines-drill-2026.timer loaded active",)},
    {"digests": {"/etc/x": "2"}}, {"digests": {"/etc/x": None}}])
def test_leftovers_are_found(changes: dict[str, object]) -> None:
    verdict = left_as_found(BEFORE, after(**changes))
    assert verdict.truth is False
    assert verdict.evidence[0].startswith("ctl2: ")


@pytest.mark.parametrize("changes", [
    {"failed": ("x.service",)}, {"trouble": ("Process 7 (mariadbd) dumped core.",)},
    {"full": ("/var/log is 97%",)}])
def test_side_effects_are_found(changes: dict[str, object]) -> None:
    assert nothing_broke(BEFORE, after(**changes)).truth is False


def test_earlier_failures_are_ignored() -> None:
    assert nothing_broke(after(failed=("x.service",)), after(failed=("x.service",))).truth is True
    full = after(full=("/var/log is 96%",))
    assert nothing_broke(full, after(full=("/var/log is 97%",))).truth is True
    assert nothing_broke(full, after(full=("/var/log is 96%", "/var/lib/mysql is 96%"))).evidence == (
        "ctl2: /var/lib/mysql is 96%",)


def test_a_lost_standby_breaks_no_drill_of_the_primary() -> None:
    assert nothing_broke(BEFORE, after(failed=("fournines-standby-disks.service",))).truth is True


def test_failures_of_the_targeted_unit_are_expected() -> None:
    killed = after(trouble=("broker.service: Failed with result 'oom-kill'.",))
    assert nothing_broke(BEFORE, killed).truth is False
    assert nothing_broke(BEFORE, killed, ["broker.service"]).truth is True
    assert nothing_broke(BEFORE, killed, ["other.service"]).truth is False
    assert nothing_broke(BEFORE, after(failed=("broker.service",)), ["broker.service"]).truth is False


def test_an_unchecked_node_is_unknown() -> None:
    silent = {**BEFORE, "ctl2": None}
    assert left_as_found(BEFORE, silent).truth is None
    assert left_as_found(silent, BEFORE).truth is None
    assert nothing_broke(BEFORE, silent).truth is None


async def test_replies_are_parsed() -> None:
    said = {
        "find": "/run/systemd/system/x.service.d/90-fournines-drill.conf\n",
        "nft": "table inet filter\ntable inet fournines_drill\n",
        "fournines-drill-*": "fournines-drill-1.timer loaded active waiting takes a fault away\n",
        "--state=failed": "x.service loaded failed failed X\n",
        "journalctl": "x.service: Failed with result 'core-dump'.\n",
        "df": "Use% Mounted on\n 96% /\n 96% /\n 5% /var/log\n"}

    def answer(request: Request) -> Reply:
        if isinstance(request, FileFacts):
            return {"/etc/x": {"sha256": "1"}, "/etc/y": None}
        assert isinstance(request, Run)
        assert request.argv[0] != "journalctl" or "--since=-60s" in request.argv
        text = next(text for key, text in said.items() if key in request.argv or request.argv[0] == key)
        return {"rc": 0, "stdout": text, "stderr": ""}

    node, silent, failing = FakeNode("ctl1"), FakeNode("ctl2"), FakeNode("ctl3")
    node.script(lambda request: True, answer)
    failing.script(lambda request: True, Failed("no"))
    silent.unreachable = "off"
    nodes = {"ctl1": node, "ctl2": silent, "ctl3": failing}
    found = await traces(nodes, {"ctl1": ("/etc/x", "/etc/y")}, 60.0)
    assert found == {"ctl2": None, "ctl3": None, "ctl1": Traces(
        {"/etc/x": "1", "/etc/y": None},
        ("table inet fournines_drill", "/run/systemd/system/x.service.d/90-fournines-drill.conf",
         "fournines-drill-1.timer loaded active waiting takes a fault away"),
        ("x.service",), ("x.service: Failed with result 'core-dump'.",), ("/ is 96%",))}


@pytest.mark.parametrize("asked", ["nft", "find", "systemctl", "journalctl", "df"])
@pytest.mark.parametrize("reply", [Failed("not done within 30 s"),
                                   {"rc": 2, "stdout": "", "stderr": "Compiled without it"}])
async def test_a_failed_request_makes_the_node_unknown(asked: str, reply: Reply) -> None:
    def answer(request: Request) -> Reply:
        if isinstance(request, FileFacts):
            return {"/etc/x": {"sha256": "1"}}
        assert isinstance(request, Run)
        return reply if request.argv[0] == asked else {"rc": 0, "stdout": "", "stderr": ""}

    node = FakeNode("ctl1")
    node.script(lambda request: True, answer)
    assert await traces({"ctl1": node}, {"ctl1": ("/etc/x",)}, 60.0) == {"ctl1": None}


@pytest.mark.parametrize(("asked", "said", "told"), [
    ("journalctl", "", True), ("journalctl", "Compiled without pattern matching support", False),
    ("df", "df: /var/lib/glance: No such file or directory", True),
    ("find", "find: '/var/lib/glance': No such file or directory", True)])
async def test_exit_status_one_means_no_match(asked: str, said: str, told: bool) -> None:
    def answer(request: Request) -> Reply:
        if isinstance(request, FileFacts):
            return {}
        assert isinstance(request, Run)
        code = int(request.argv[0] == asked)
        return {"rc": code, "stdout": "", "stderr": said if code else ""}

    node = FakeNode("ctl1")
    node.script(lambda request: True, answer)
    assert (await traces({"ctl1": node}, {}, 60.0) == {"ctl1": Traces({})}) is told


@pytest.mark.parametrize("line", [
    "mariadb.service: Main process exited, code=killed, status=11/SEGV",
    "mariadb.service: Main process exited, code=dumped, status=6/ABRT",
    "x.service: A process of this unit has been killed by the OOM killer: oom-kill"])
def test_a_crash_is_trouble_and_a_kill_is_none(line: str) -> None:
    assert re.search(TROUBLE, line)
    assert not re.search(TROUBLE, "mariadb.service: Main process exited, code=killed, status=9/KILL")


def views(*numbers: int) -> dict[str, tuple[View, ...]]:
    return {"ctl1": tuple(View(float(at), float(at), f"u:{number}") for at, number in enumerate(numbers))}


@pytest.mark.parametrize(("drill", "numbers", "truth"), [
    ("kill-keystone", (7, 7), True), ("kill-keystone", (7, 8), False),
    ("power-off-vip-holder", (7, 8, 9), True), ("power-off-vip-holder", (7, 8, 9, 10, 11, 12), False),
    ("hang-database-writer", (7, 9), True), ("kill-keystone", (), None),
    ("kill-corosync-on-vip-holder", (7, 9), True), ("stop-corosync-on-vip-holder", (7, 8), False)])
def test_view_changes_are_limited(drill: str, numbers: tuple[int, ...], truth: bool | None) -> None:
    assert calm([DRILLS[drill].fault], views(*numbers)).truth is truth


def test_two_faults_add_their_view_changes() -> None:
    """A power loss and a hang of something else explain no more than the power loss."""
    faults = [DRILLS["power-off-vip-holder"].fault, DRILLS["hang-keystone"].fault]
    assert calm(faults, views(7, 11)).truth is True
    assert calm(faults, views(7, 12)).truth is False
