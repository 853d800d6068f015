"""How tests get their shared lab, and what a long run records. No lab is booted."""

from __future__ import annotations

import ast
import os
import re
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace

import pytest

import results
from fournines import api
from fournines.lab.drivers.driver import Power
from fournines.layers import LAYERS
from gate import GATE
from lab.controlplane import changed
from lab.holder import Holder, put_back
from lab.labs import BY_RELEASE, LABS, recipe_of
from selection import LAB, RELEASES

ROOT = Path(__file__).resolve().parents[2]
RECIPES = [(name, release) for name in LABS for release in (RELEASES if name in BY_RELEASE else RELEASES[:1])]


@pytest.mark.parametrize(("name", "release"), RECIPES)
def test_every_lab_has_a_valid_cluster_file(name, release, tmp_path):
    recipe = recipe_of(name, release)
    text = recipe.example.read_text()
    for old, new in recipe.changes.items():
        assert old in text
        text = text.replace(old, new)
    (tmp_path / "cluster.yaml").write_text(text)
    cluster = api.load(tmp_path / "cluster.yaml").cluster
    if name == "controllers":
        assert cluster.release == release
        assert cluster.tls.apis
        assert "firewall" in cluster.layers


def test_a_build_that_failed_is_not_repeated():
    attempts = []

    @contextmanager
    def build(name, release):
        attempts.append(name)
        raise OSError("no space left")
        yield

    holder = Holder(build)
    with pytest.raises(OSError, match="no space"):
        holder.get("cloud", "")
    with pytest.raises(pytest.fail.Exception, match="could not be built"):
        holder.get("cloud", "")
    assert attempts == ["cloud"]


@pytest.mark.parametrize(("text", "power", "linked", "verify", "expected"), [
    ("same", Power.ON, True, False, []),
    ("same", Power.ON, True, True, ["verify"]),
    ("same", Power.ON, False, False, ["heal", "verify"]),
    ("same", Power.FROZEN, True, False, ["thaw", "wait", "verify"]),
    ("edited", Power.OFF, True, True, ["power on", "wait", "apply"])])
def test_a_lab_is_put_back(tmp_path, text, power, linked, verify, expected):
    done = []

    def note(what):
        return lambda *_, **__: done.append(what) or SimpleNamespace(code=0)

    machine = SimpleNamespace(power=power, networks=("management",), has_link=lambda _: linked,
                              heal=note("heal"), thaw=note("thaw"), power_on=note("power on"),
                              wait_up=note("wait"))
    plane = SimpleNamespace(file=tmp_path / "cluster.yaml", lab=SimpleNamespace(machines=[machine]),
                            run=note("apply"), wait_healthy=note("verify"))
    plane.file.write_text(text)
    put_back(plane, "same", 1.0, verify=verify)
    assert (done, plane.file.read_text()) == (expected, "same")


WITHOUT_MACHINES = """
import os, pathlib, types
from contextlib import contextmanager

def pytest_collection_finish():
    import lab.holder

    @contextmanager
    def built(new_folder, name, release):
        print(f"<up {name} {release}>")
        yield types.SimpleNamespace(file=pathlib.Path(os.devnull))
        print(f"<down {name} {release}>")

    lab.holder.built = built
    lab.holder.put_back = lambda *_, verify: print(f"<put back, verify={verify}>")
"""


def test_a_lab_is_built_once_and_again_after_a_module_that_destroys_it(tmp_path):
    (tmp_path / "without_machines.py").write_text(WITHOUT_MACHINES)
    chosen = ("test_restore_instances.py", "three_controllers/test_cache.py", "test_exchange.py",
              "three_controllers/test_debian13.py::test_verify_passes_and_a_second_apply_has_nothing_to_do",
              "test_firewall.py::test_the_table_is_loaded_at_boot", "test_admin_password.py")
    path = os.pathsep.join((str(tmp_path), os.environ.get("PYTHONPATH", "")))
    done = subprocess.run([sys.executable, "-m", "pytest", "-p", "without_machines", "--setup-only", "-s",
                           f"--basetemp={tmp_path}/tests", *(str(LAB / name) for name in chosen)],
                          cwd=ROOT, env={**os.environ, "PYTHONPATH": path}, capture_output=True, text=True,
                          check=False)
    assert done.returncode == 0, done.stdout + done.stderr

    def lab(name, *verified):
        return [f"up {name}", *(f"put back, verify={each}" for each in verified), f"down {name}"]

    assert re.findall(r"<(.*?)>", done.stdout) == [
        *lab("cloud 2026.2", True, True), *lab("cloud 2026.2"), *lab("controllers 2026.2", True, False),
        *lab("controllers 2025.1", True), *lab("controllers zed", True)]


def test_a_run_adds_its_results_to_the_earlier_ones(tmp_path, monkeypatch):
    def run(commit, test, *outcomes):
        recorder = results.Recorder(tmp_path / "results.json", commit)
        for when, outcome in zip(("setup", "call", "teardown"), outcomes, strict=True):
            recorder.pytest_runtest_logreport(SimpleNamespace(nodeid=test, when=when, outcome=outcome,
                                                              duration=40.0))

    monkeypatch.delenv("KEEP_LAB", raising=False)
    run("one", "a", "passed", "passed", "passed")
    run("two", "b", "passed", "passed", "failed")
    recorded = results.read(tmp_path / "results.json")
    assert recorded == {"a": {"result": "passed", "commit": "one", "seconds": 80.0, "build_seconds": 40.0},
                        "b": {"result": "failed", "commit": "two", "seconds": 80.0, "build_seconds": 40.0}}
    assert results.summary(["a", "b"], recorded) == "4 min (1 to build): 1 passed, 1 failed"
    assert results.summary(["a", "c"], recorded) == "1 passed, 1 not recorded"
    assert results.summary(["c"], recorded) == "not recorded"
    results.drop_stale(tmp_path / "results.json", {"b", "c"})
    assert results.read(tmp_path / "results.json") == {"b": recorded["b"]}


def test_the_gate_names_only_tests_that_exist_and_builds_every_layer(tmp_path):
    modules = sorted({str(LAB / entry.partition("::")[0]) for entry in GATE})
    done = subprocess.run([sys.executable, "-m", "pytest", "--collect-only", "-q", "--area=gate", *modules],
                          cwd=ROOT, capture_output=True, text=True, check=True)
    tests = [line.removeprefix("tests/lab/") for line in done.stdout.splitlines() if "::" in line]
    assert [entry for entry in GATE if not any(test.startswith(entry) for test in tests)] == []
    layers = set()
    for test in tests:
        name = re.search(r'on_lab\("([\w.-]+)"', (LAB / test.partition("::")[0]).read_text())[1]
        recipe = recipe_of(name, next((each for each in RELEASES if f"[{each}" in test), RELEASES[0]))
        (tmp_path / "cluster.yaml").write_text(changed(recipe.example.read_text(), recipe.changes))
        layers |= set(api.load(tmp_path / "cluster.yaml").cluster.layers)
    assert layers == {layer.name for layer in LAYERS}


def awaited_phrases(tree):
    """Texts of several words that a lambda expects in some output, as in ``lambda: "a b" in log()``."""
    for function in ast.walk(tree):
        for node in ast.walk(function) if isinstance(function, ast.Lambda) else ():
            if isinstance(node, ast.Compare) and isinstance(node.ops[0], ast.In):
                text = getattr(node.left, "value", None)
                if isinstance(text, str) and " " in text:
                    yield text


def test_no_lab_test_waits_for_a_message_that_the_source_does_not_have():
    of_other_programs = {"Watchdog timeout", "last failed", "guest: ready"}
    composed = {".css: 404", "restart glance"}
    source = "".join(path.read_text(encoding="utf-8") for path in (ROOT / "src").rglob("*.py"))
    awaited = {text for path in LAB.rglob("*.py") for text in awaited_phrases(ast.parse(path.read_bytes()))}
    assert {text for text in awaited if text not in source} <= of_other_programs | composed
    assert [*awaited_phrases(ast.parse("eventually(lambda: 'has gone' in log())"))] == ["has gone"]


def test_a_test_that_was_only_set_up_is_not_recorded(tmp_path):
    recorder = results.Recorder(tmp_path / "results.json", "abc")
    for when in ("setup", "teardown"):
        recorder.pytest_runtest_logreport(pytest.TestReport("test", ("", 0, ""), {}, "passed", None, when))
    assert results.read(tmp_path / "results.json") == {}
