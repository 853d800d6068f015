"""debug on the fake nodes of the cloud example."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from fake_node import FakeFile, FakeNode
from fournines import cli
from fournines.blueprint.requests import Run
from fournines.layers.common.service_logs import config_path
from fournines.on_node.openstack.service_log import debug_file

TOUCH = Run(("touch", "--date=now + 120 seconds", debug_file("cinder")))


@pytest.fixture
def nodes(tmp_path, monkeypatch):
    fakes = {name: FakeNode(name, {config_path("cinder"): FakeFile(b"")})
             for name in ("ctl1", "ctl2", "ctl3", "cmp1", "cmp2")}
    for node in fakes.values():
        node.script(TOUCH, {"rc": 0, "stdout": "", "stderr": ""})
    monkeypatch.setattr("fournines.transport.pipe.PipeNode", lambda transport: fakes[transport.name])
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("FOURNINES_IDENTITY", raising=False)
    monkeypatch.chdir(tmp_path)
    shutil.copy(Path(__file__).parents[2] / "examples" / "cloud.yaml", "cluster.yaml")
    return fakes


def debug(service, *options):
    return cli.run(["debug", service, "cluster.yaml", "--via", "ssh", *options])


def touched(nodes):
    return [name for name, node in nodes.items() if TOUCH in node.asked]


def test_it_is_previewed_and_reaches_the_nodes_that_run_the_service_and_answer(nodes, capsys):
    nodes["ctl2"].unreachable = "it is off"
    assert debug("cinder", "--for", "2m", "--dry-run") == 2
    assert "log the debug messages of cinder for 120 s" in capsys.readouterr().out
    assert touched(nodes) == []
    assert debug("cinder", "--for", "2m", "--yes") == 1
    assert "unreachable, and skipped: ctl2" in capsys.readouterr().err
    assert touched(nodes) == ["ctl1", "ctl3"]


def test_off_removes_the_file(nodes):
    nodes["ctl3"].files[debug_file("cinder")] = FakeFile(b"")
    assert debug("cinder", "--off") == 0
    assert debug_file("cinder") not in nodes["ctl3"].files


def test_a_node_without_the_handler_is_refused(nodes, capsys):
    nodes["ctl1"].files.clear()
    assert debug("cinder", "--for", "2m", "--node", "ctl1", "--yes") == 1
    assert "run fournines apply first" in "".join(capsys.readouterr())
    assert touched(nodes) == []


@pytest.mark.parametrize(("argv", "error"), [
    (("../\x1b",), 'for "../\\x1b" while it runs'), (("cinder", "--node", "cmp1"), "does not run on cmp1"),
    (("cinder", "--for", "25h"), "from 1s to 24h"), (("cinder", "--off", "--for", "1m"), "be combined")])
def test_bad_input_is_refused(nodes, capsys, argv, error):
    assert debug(*argv) == 1
    assert error in capsys.readouterr().err
