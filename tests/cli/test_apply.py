"""plan, apply, status and verify as a user runs them, on fake machines behind the real command line."""

from __future__ import annotations

import asyncio
import fcntl
import json
import os
import re
import sys
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest

from fake_node import FakeFile, FakeNode
from fournines import api, cli
from fournines.blueprint.contribution import Contribution
from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Failed, MakeDirectory
from fournines.cluster.tls.settings import Stage, Tls
from fournines.engine.preflight.facts import gather
from fournines.engine.steps.service_steps import STAMPS
from fournines.engine.wait_healthy import CHECKING_AGAIN
from fournines.errors import Refused
from fournines.lab.paths import Paths
from fournines.layers.common.layer import Site
from fournines.layers.common.tls import STAGE_FILE
from fournines.operations.location.lab_setup import labs_of
from store_cluster import FRONT, PASSWORD, STATE, STORE, STORE_UNIT, World

CLUSTER = """\
cluster: demo
release: zed
recovery: {recover_within: 5s}
networks:
  management: {cidr: 192.0.2.0/24}
vips: {internal: 192.0.2.101}
nodes:
  - {name: ctl1, management: 192.0.2.11}
  - {name: ctl2, management: 192.0.2.12}
  - {name: ctl3, management: 192.0.2.13}
layers:
  store: {line: "size = 1"}
  front: {}
"""


@pytest.fixture
def file(tmp_path: Path, world: World, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A cluster file whose nodes are the world's fake nodes."""
    def node_behind(transport: object) -> FakeNode:
        return world.nodes[transport.name]  # type: ignore[attr-defined]

    async def no_facts(name: str, node: object) -> None:
        """Fake nodes have none of the preflight's tools."""

    monkeypatch.setattr("fournines.transport.pipe.PipeNode", node_behind)
    monkeypatch.setattr("fournines.engine.preflight.facts.gather", no_facts)
    monkeypatch.setattr("fournines.layers.LAYERS", (STORE, FRONT))
    monkeypatch.setattr("fournines.layers.SPECS", {layer.name: layer.spec for layer in (STORE, FRONT)})
    monkeypatch.setattr("fournines.operations.location.lab.Paths", lambda: Paths(labs=tmp_path / "labs"))
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("FOURNINES_IDENTITY", raising=False)
    monkeypatch.chdir(tmp_path)
    path = tmp_path / "cluster.yaml"
    path.write_text(CLUSTER)
    return path


def run(*argv: str | Path) -> int:
    return cli.run([str(part) for part in argv])


def test_plan_apply_plan(file: Path, world: World, capsys: pytest.CaptureFixture[str]) -> None:
    assert run("plan", file, "--via", "ssh") == 2
    shown = capsys.readouterr().out
    assert "wave 1" in shown
    assert "ctl1, ctl2, ctl3  not installed: store-server front" in shown
    assert run("apply", file, "--via", "ssh") == 0
    assert "done in" in capsys.readouterr().out
    assert run("plan", file, "--via", "ssh") == 0
    assert capsys.readouterr().out == "nothing to do: demo is as its file says\n"
    world.changes()
    assert run("apply", file) == 0
    assert "nothing to do" in capsys.readouterr().out
    assert world.changes() == []


def test_a_plan_is_in_words_and_verbose_has_the_facts(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run("plan", file) == 2
    assert "only if" not in capsys.readouterr().out
    assert run("plan", file, "--details") == 2
    in_words = capsys.readouterr().out
    assert "only if: store state is ready (not yet: the store state check does not answer)" in in_words
    assert "store.state" not in in_words
    assert run("plan", file, "--verbose") == 2
    assert "only if: store.state is ready (not yet: store.state: no answer (" in capsys.readouterr().out


def test_the_file_here_is_the_default(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run("plan") == 2
    file.unlink()
    assert run("plan") == 1
    assert "hint: name the cluster file" in capsys.readouterr().err


def test_the_file_of_the_only_lab_goes_before_the_file_here(
        file: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    lab = tmp_path / "labs" / "other"
    lab.mkdir(parents=True)
    (lab / "cluster_file").write_text(str(tmp_path / "other.yaml"))
    (tmp_path / "other.yaml").write_text(CLUSTER.replace("cluster: demo", "cluster: other"))
    assert run("plan", "--json") == 2
    captured = capsys.readouterr()
    assert json.loads(captured.out)["cluster"] == "other"
    assert captured.err == (f"note: using the lab of {tmp_path / 'other.yaml'}, "
                            "not ./cluster.yaml\n")


def test_of_several_labs_one_has_to_be_named(file: Path, tmp_path: Path,
                                             capsys: pytest.CaptureFixture[str]) -> None:
    file.unlink()
    for name in ("here", "there"):
        lab = tmp_path / "labs" / name
        lab.mkdir(parents=True)
        (lab / "cluster_file").write_text(f"/clouds/{name}.yaml")
    assert run("plan") == 1
    said = capsys.readouterr().err
    assert "2 labs are up" in said
    assert "(/clouds/here.yaml, /clouds/there.yaml)" in said.replace("\n", " ")


def test_a_lab_goes_down_by_the_file_that_it_was_made_from(file: Path, tmp_path: Path) -> None:
    """Otherwise renaming the cluster or removing its file would leave the lab running unnoticed."""
    assert labs_of(file) == ("demo",)
    lab = tmp_path / "labs" / "demo"
    lab.mkdir(parents=True)
    (lab / "cluster_file").write_text(str(file))
    file.write_text(CLUSTER.replace("cluster: demo", "cluster: renamed"))
    assert labs_of(file) == labs_of(None) == ("demo",)
    file.unlink()
    assert labs_of(file) == labs_of(None) == ("demo",)


def test_plan_as_json(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run("plan", "--json") == 2
    plan = json.loads(capsys.readouterr().out)
    assert plan["waves"][0]["steps"][0]["name"] == "packages: install"


def test_warnings_go_before_plan_and_apply(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file.write_text(CLUSTER.replace("}\n  - {name: ctl", ", rack: r1}\n  - {name: ctl"))
    warning = "demo: 2 of 3 nodes are on rack r1: when it fails, no majority is left"
    assert run("plan", "--json") == 2
    captured = capsys.readouterr()
    assert captured.err.startswith(f"warning: {warning}\n  hint: spread the nodes")
    (told,) = json.loads(captured.out)["warnings"]
    assert f"{told['where']}: {told['summary']}" == warning
    assert run("apply") == 0
    assert capsys.readouterr().err.count(f"warning: {warning}") == 1


def test_diffs_are_shown(file: Path, world: World, capsys: pytest.CaptureFixture[str]) -> None:
    run("apply")
    world.nodes["ctl1"].files["/etc/store/motd"] = FakeFile(b"hello\n")
    capsys.readouterr()
    assert run("plan") == 2
    shown = capsys.readouterr().out
    assert "-hello" in shown
    assert "+welcome" in shown


def test_a_saved_plan_is_applied_once_and_then_stale(file: Path, world: World, tmp_path: Path,
                                                         capsys: pytest.CaptureFixture[str]) -> None:
    saved = tmp_path / "plan.json"
    assert run("plan", file, "--out", saved) == 2
    assert PASSWORD not in saved.read_text()
    assert run("apply", saved) == 0
    capsys.readouterr()
    assert run("apply", saved) == 1
    err = capsys.readouterr().err
    assert "error: the nodes have changed since the plan was made: ctl1: node.packages was missing:" in err
    assert "hint: make a new plan" in err


@pytest.mark.parametrize("how", [(), ("--json",)], ids=["text", "json"])
def test_an_apply_continues_when_its_output_is_closed(file: Path, world: World, how: tuple[str, ...],
                                                        monkeypatch: pytest.MonkeyPatch) -> None:
    """Ctrl-C on `apply | tee` ends tee at once, while Fournines must finish its running commands."""
    reader, writer = os.pipe()
    os.close(reader)
    with os.fdopen(writer, "w", buffering=1) as unread:
        monkeypatch.setattr(sys, "stdout", unread)
        run("apply", file, *how)
        monkeypatch.undo()
        with suppress(BrokenPipeError):
            unread.close()
    assert all(world.ready(name) for name in world.nodes)


def test_events_as_json(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run("apply", "--json") == 0
    events = [json.loads(line) for line in capsys.readouterr().out.splitlines()]
    assert events[0]["event"] == "ApplyBegan"
    assert events[-1] | {"seconds": 0} == {"event": "ApplyEnded", "outcome": "done", "seconds": 0, "done": 19,
                                           "already": 0, "failed": 0, "skipped": 0, "missing": [],
                                           "skipped_nodes": []}


def test_every_apply_is_in_the_journal(file: Path, tmp_path: Path) -> None:
    run("apply")
    (journal,) = (tmp_path / ".fournines" / "demo" / "journal").iterdir()
    assert json.loads(journal.read_text().splitlines()[-1])["outcome"] == "done"
    assert PASSWORD not in journal.read_text()


def test_a_failed_apply_is_reported_and_the_next_resumes_it(
        file: Path, world: World, capsys: pytest.CaptureFixture[str]) -> None:
    world.asleep.add("ctl2")
    file.write_text(CLUSTER.replace('"size = 1"', '"size = 1", gate_s: 0.05'))
    assert run("apply") == 1
    shown = capsys.readouterr().out
    assert ("failed: timed out after 0.05 s\n      expected: ctl2: store.state is ready\n"
            "      found: ctl2: store.state is joining, expected ready\n") in shown
    assert "hint: fix the cause and run the same command again" in shown
    world.asleep.clear()
    assert run("apply") == 0
    assert f"(failed) during: store: start {STORE_UNIT} on ctl2; continuing" in capsys.readouterr().out


def test_an_empty_apply_to_an_unhealthy_cluster_fails(
        file: Path, world: World, capsys: pytest.CaptureFixture[str]) -> None:
    run("apply")
    world.accounts.add("ctl2")
    capsys.readouterr()
    assert run("apply") == 1
    shown = capsys.readouterr().out
    assert "unhealthy: does not hold: one node has the account: " in shown
    assert "hint: 'fournines verify' shows the remedies" in shown
    world.accounts.remove("ctl2")
    assert run("apply") == 0
    assert capsys.readouterr().out == "nothing to do: everything is as the cluster file says\n"


def test_one_apply_at_a_time(file: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    state = tmp_path / ".fournines" / "demo"
    state.mkdir(parents=True)
    with (state / "lock").open("w") as lock:
        lock.write('{"what": "apply of demo", "user": "eve", "host": "desk", "pid": 42, "since": "today"}')
        lock.flush()
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert run("apply") == 1
    err = capsys.readouterr().err
    assert "another run is under way: apply of demo by eve on desk, process 42, since today" in err


def test_plan_retries_an_unanswered_probe(file: Path, world: World) -> None:
    """On a saturated host, one slow probe must not make the plan start a running service."""
    assert run("apply", file) == 0
    late = [Failed("store-state was killed: not done within 5 s")]
    world.nodes["ctl2"].script(STATE, lambda _request: late.pop() if late else world.state("ctl2"))
    assert run("plan", file) == 0
    assert not late


def test_an_unreachable_node_blocks(file: Path, world: World, capsys: pytest.CaptureFixture[str]) -> None:
    world.nodes["ctl3"].unreachable = "no route to host"
    assert run("plan") == 1
    assert "error: ctl3: ctl3 is unreachable (no route to host)" in capsys.readouterr().out
    assert run("apply") == 1
    assert "error: ctl3 is unreachable (no route to host)" in capsys.readouterr().err
    assert world.changes() == []


def test_status_and_verify(file: Path, world: World, capsys: pytest.CaptureFixture[str]) -> None:
    run("apply")
    capsys.readouterr()
    assert run("status") == 0
    shown = capsys.readouterr().out
    assert "demo is available" in shown
    assert "1 more" in shown
    assert run("verify") == 0
    assert "2 of 2 invariants hold" in capsys.readouterr().out
    world.asleep |= {"ctl1", "ctl2"}
    assert run("status", "--json") == 1
    assert json.loads(capsys.readouterr().out)["members"][0]["margin"] == -1
    assert run("verify", "--json") == 1
    assert [item["holds"] for item in json.loads(capsys.readouterr().out)] == [False, True]


@pytest.mark.parametrize(("timeouts", "state"), [(1, "available"), (2, "degraded")])
def test_status_retries_an_unanswered_probe_once(file, world, capsys, timeouts, state):
    run("apply")
    failures = [Failed("store-state was killed: not done within 5 s")] * timeouts
    world.nodes["ctl3"].script(STATE, lambda _: failures.pop() if failures else world.state("ctl3"))
    run("status")
    assert f"demo is {state}" in capsys.readouterr().out


def test_verify_waits_until_healthy_and_reports_what_is_unmet(
        file: Path, world: World, capsys: pytest.CaptureFixture[str]) -> None:
    run("apply")
    polls = iter((False, False, True, True))
    world.nodes["ctl2"].script(STATE, lambda _request: {"state": "ready" if next(polls) else "joining"})
    capsys.readouterr()
    assert run("verify", "--wait", "20s") == 0
    told = capsys.readouterr()
    assert "2 of 2 invariants hold" in told.out
    assert re.fullmatch(r"after \d+ s: does not hold: every store member is ready: ctl2: store.state is "
                        rf"joining, expected ready\nafter \d+ s: {CHECKING_AGAIN}\n", told.err)
    world.nodes["ctl2"].script(STATE, {"state": "joining"})
    assert run("verify", "--wait", "1s", "--json") == 1
    told = capsys.readouterr()
    assert [item["holds"] for item in json.loads(told.out)] == [False, True]
    assert run("verify", "--wait", "soon") == 1
    assert "--wait" in capsys.readouterr().err
    assert run("verify", "--wait", "0s") == 1
    assert "write a time from 1s to 24h" in capsys.readouterr().err


def test_a_lab_that_is_not_up_is_an_error(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run("plan", "--via", "lab") == 1
    assert "error: no lab of the cluster demo is up" in capsys.readouterr().err


def test_nothing_to_rotate(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run("rotate", "fernet") == 1
    assert "has no Fernet keys" in capsys.readouterr().err


def test_apply_prints_a_line_per_layer_and_every_step_with_verbose(file, world, capsys):
    assert run("apply") == 0
    lines = [re.sub(r"[\d.]+ s\b", "T", " ".join(line.split()))
             for line in capsys.readouterr().out.splitlines()]
    assert lines == ["Changes", "6 paths on ctl1, ctl2, ctl3: new", "",
                     "demo: 19 actions", "T packages done, 3 actions", "T store done, 10 actions",
                     "T front done, 6 actions", "done in T: 19 done"]
    world.nodes["ctl1"].files["/etc/store/motd"] = FakeFile(b"hello\n")
    assert run("apply", "--verbose") == 0
    assert "  ctl1 store: write files done in " in capsys.readouterr().out


def test_apply_ends_with_how_to_log_in(file, capsys, monkeypatch):
    monkeypatch.setattr("fournines.cli.work.has_keystone", lambda opened: True)
    assert run("apply", file) == 0
    assert capsys.readouterr().out.endswith(f"to log in:\n  fournines credentials {file} --out clouds.yaml\n"
                                            "  openstack --os-cloud demo catalog list\n")


def test_the_python_example_in_the_docs(file, world, capsys):
    page = (Path(__file__).parents[2] / "docs" / "how-to" / "use-python.md").read_text()
    example = compile(re.search(r"```python\n(.*?)```", page, re.DOTALL)[1], "use-python.md", "exec")
    exec(example, {})  # noqa: S102
    lines = capsys.readouterr().out.splitlines()
    assert (lines[0], lines[-1]) == ("ctl1 packages: install", "account ctl1")
    assert all(world.ready(name) for name in world.nodes)
    exec(example, {})  # noqa: S102
    assert capsys.readouterr().out == "account ctl1\n"
    assert set(re.findall(r"^\| `(\w+)\(", page, re.MULTILINE)) == {*api.__all__} - {"Opened", "Via"}
    assert all(callable(getattr(api, name)) for name in api.__all__)


async def test_the_python_api_works_in_a_thread(file):
    ended = await asyncio.to_thread(api.apply, api.load(str(file)), via="ssh")
    assert ended.outcome == "done"


def test_a_drill_from_python_needs_confirmation_for_real_hosts(file, world):
    file.write_text(CLUSTER + "drills: {allow: [processes]}\n")
    with pytest.raises(Refused, match="real hosts of demo"):
        api.run_drill(api.load(file), "kill-keystone")
    assert not any(node.asked for node in world.nodes.values())


def test_the_preflight_blocks_only_new_real_hosts(file, world, capsys, monkeypatch, tmp_path):
    monkeypatch.setattr("fournines.engine.preflight.facts.gather", gather)
    world.nodes["ctl2"].script(lambda request: getattr(request, "argv", ("",))[0] == "df",
                               {"rc": 0, "stdout": "Avail\n4096\n", "stderr": ""})
    full = "ctl2: /var/lib has less than 1 GiB free"
    assert run("plan", file, "--via", "ssh") == run("apply", file, "--via", "ssh") == 1
    shown = capsys.readouterr()
    assert f"error: {full}" in shown.out
    assert f"error: {full}" in shown.err
    assert not any(node.packages for node in world.nodes.values())
    assert run("plan", file, "--via", "ssh", "--no-preflight") == 2

    of_lab = Paths(labs=tmp_path / "labs").lab("demo").ssh_config
    of_lab.parent.mkdir(parents=True)
    of_lab.touch()
    assert run("plan", file, "--via", "ssh", "--ssh-config", of_lab) == 2

    world.nodes["ctl2"].files["/etc/fournines"] = FakeFile(None, 0o755, "root", "root")
    capsys.readouterr()
    assert run("plan", file, "--via", "ssh", "--json", "--out", "plan.json") == 2
    assert full in [each["summary"] for each in json.loads(capsys.readouterr().out)["preflight"]]
    assert run("apply", "plan.json", "--via", "ssh") == 0


def test_tls_is_turned_on_in_stages(file: Path, world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    def record_stage(site: Site) -> Contribution:
        text = f"{site.cluster.tls.apis.name} {site.cluster.tls.backends.name}".encode()
        files = (NodeFile(STAGE_FILE, text),)
        return replace(FRONT.contribute(site), files={
            node: (*own, *files) for node, own in FRONT.contribute(site).files.items()})

    def stages() -> set[bytes]:
        return {node.files[STAGE_FILE].content.split()[0] for node in world.nodes.values()}

    monkeypatch.setattr("fournines.layers.LAYERS", (STORE, replace(FRONT, contribute=record_stage)))
    plain, notices, planned_at = api.load(file), [], []
    secure = replace(plain, cluster=replace(plain.cluster, tls=Tls(Stage.REQUIRE, Stage.REQUIRE)))
    api.apply(plain)
    asyncio.run(world.nodes["ctl1"].ask([MakeDirectory(STAMPS)]))   # a real node makes parent directories

    saved = api.plan(secure, on_notice=notices.append)
    assert "stage 1 of 3" in notices[-1]
    assert api.apply(secure, saved, on_notice=notices.append).outcome == "done"
    assert (stages(), notices[-1]) == ({b"ACCEPT"}, "TLS is not fully on yet; the next apply continues")

    assert api.apply(secure, on_plan=lambda plan: planned_at.append(stages())).outcome == "done"
    assert [*planned_at, stages()] == [{b"ACCEPT"}, {b"ACCEPT"}, {b"USE"}, {b"REQUIRE"}]
    assert api.plan(secure).exit_code == 0
