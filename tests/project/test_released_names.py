"""Every released module, name, attribute and parameter still works, and old ones warn."""

from __future__ import annotations

import inspect
import re
import subprocess
import sys
from dataclasses import replace
from functools import partial, reduce
from importlib import import_module
from importlib.util import find_spec
from itertools import takewhile
from pathlib import Path

import pytest

from fournines import _adapters
from fournines._aliases import MEMBERS, MODULES, NAMES

LINES = Path(__file__).with_name("released_names.txt").read_text(encoding="utf-8").splitlines()
RELEASED = {line.split(":")[0]: line.split()[1:] for line in LINES if not line.startswith("#")}
ONLY_ON_NODES = ("fournines.layers.api.node.keystone_wsgi", "fournines.ocf.launcher")

quiet = pytest.mark.filterwarnings("ignore:fournines.* is deprecated:DeprecationWarning")


def python(*argv: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.executable, *argv], capture_output=True, text=True, check=False)


@quiet
def test_every_released_module_and_name_imports():
    missing = []
    for module, names in RELEASED.items():
        try:
            imported = import_module(module)
        except ImportError:
            missing.append(module)
        else:
            missing += [f"{module}.{name}" for name in names if not hasattr(imported, name)]
    missing += [module for module in ONLY_ON_NODES if find_spec(module) is None]
    assert not missing, "add these to src/fournines/_aliases.py"


@quiet
def test_every_alias_is_the_same_object_as_its_target():
    def attribute(path):
        module, _, name = f"fournines.{path}".rpartition(".")
        return getattr(import_module(module), name)

    for old, new in MODULES.items():
        if f"fournines.{old}" in ONLY_ON_NODES:
            assert find_spec(f"fournines.{new}"), old
            continue
        assert import_module(f"fournines.{old}") is import_module(f"fournines.{new}"), old
    for old, new in NAMES.items():
        assert attribute(old) is attribute(new), old


def released_members(pattern):
    """(full name, class or function, its listed words) for each entry that matches"""
    for line in Path(__file__).with_name("released_members.txt").read_text(encoding="utf-8").splitlines():
        module, _, entries = line.partition(": ")
        for path, words in re.findall(rf"(?<!\S)([\w.]+){pattern}", "" if line[0] == "#" else entries):
            found = reduce(getattr, path.split("."), import_module(module))
            yield f"{module}.{path}", found, words.split(",") if words else []


def has_attribute(kind, name):
    """Also one that only instances have."""
    return any(name in vars(base) or name in inspect.get_annotations(base)
               or (inspect.isfunction(init := vars(base).get("__init__"))
                   and name in inspect.unwrap(init).__code__.co_names) for base in kind.__mro__)


def broken_calls(function, released):
    """Why a call that fitted the released parameters would now fail, or fill other parameters."""
    aliases = MEMBERS.get(getattr(function, "__module__", "").removeprefix("fournines."), {})
    own = function.__qualname__
    if adapter := aliases.get(f"{own}()"):
        function = partial(getattr(_adapters, adapter.removeprefix("_adapters.")), function)
    now = list(inspect.signature(function).parameters.values())
    now = now[1:] if now and now[0].name in ("self", "_cls") else now
    current = {word: aliases.get(f"{own}({word.rstrip('=')}=)", word.rstrip("="))
               for word in released if word[0] not in "*/"}
    ordered = [current[word] for word in takewhile(lambda word: word[0] != "*", released) if word != "/"]
    positional = [each.name for each in now if each.kind <= each.POSITIONAL_OR_KEYWORD]
    keywords = {each.name for each in now if each.kind in (each.POSITIONAL_OR_KEYWORD, each.KEYWORD_ONLY)}
    variadic = {"*" if each.kind is each.VAR_POSITIONAL else "**" for each in now
                if each.kind in (each.VAR_POSITIONAL, each.VAR_KEYWORD)}
    required = {each.name for each in now if each.default is each.empty} & {*positional, *keywords}
    unnamed = released[:released.index("/")] if "/" in released else []
    stars = {found[1] for word in released if (found := re.match(r"(\*+)\w", word))}
    problems = {
        "moved": [name for index, name in enumerate(ordered) if positional[index:index + 1] != [name]]
                 + (positional[len(ordered):] if "*" in stars else []),
        "gone": [name for word, name in current.items() if name not in keywords and word not in unnamed]
                + sorted(stars - variadic),
        "required": sorted(required - {name for word, name in current.items() if not word.endswith("=")}),
    }
    return [f"{name} is {problem}" for problem, names in problems.items() for name in names]


@quiet
def test_every_released_attribute_exists():
    missing = [f"{path}.{name}" for path, kind, names in released_members(r"=(\S+)")
               for name in names if not has_attribute(kind, name)]
    assert not missing, "add these to MEMBERS in src/fournines/_aliases.py"


@quiet
def test_every_released_call_still_fits():
    broken = [f"{path}: {problem}" for path, function, words in released_members(r"\((\S*)\)")
              for problem in broken_calls(function, words)]
    assert not broken, "put new parameters last, with defaults; add renamed ones to MEMBERS in _aliases.py"


@pytest.mark.parametrize(("function", "problems"), [
    (lambda a, b=0, new=0, *, c=0: None, []),
    (lambda a, new=0, b=0, *, c=0: None, ["b is moved"]),
    (lambda a, *, b=0, c=0: None, ["b is moved"]),
    (lambda a, b=0, *, c=0, new: None, ["new is required"]),
    (lambda a, b, *, c=0: None, ["b is required"]),
    (lambda a, b=0: None, ["c is gone"]),
    (lambda a, /, b=0, *, c=0: None, ["a is gone"]),
])
def test_a_changed_signature_is_noticed(function, problems):
    assert broken_calls(function, ["a", "b=", "*", "c="]) == problems


def test_every_old_attribute_has_a_target():
    for module, renamed in MEMBERS.items():
        for old, new in renamed.items():
            if new.startswith("_adapters."):
                assert hasattr(_adapters, new.removeprefix("_adapters.")), old
            elif "(" not in old:
                kind = getattr(import_module(f"fournines.{module}"), old.partition(".")[0])
                assert has_attribute(kind, new), old


def test_an_old_field_is_given_read_and_replaced(recwarn):
    from fournines.layers.messaging.node.broker_guard import Answer, Watch

    answer, watch = Answer(swollen=True), Watch("a", ["a"])
    watch.strikes = 7
    assert (answer.swollen, answer.memory_alarm, watch.bad_polls) == (True, True, 7)
    assert replace(answer, swollen=False) == Answer()
    assert watch.wrong(answer=answer, now_s=0) == ""
    assert [(each.category, each.filename) for each in recwarn] == [(DeprecationWarning, __file__)] * 5


def test_a_subclass_may_set_an_old_class_attribute():
    from fournines.ocf.api import ApiAgent

    class Agent(ApiAgent):
        errand = "/v1/things"

    assert Agent.synthetic_path == "/v1/things"


@quiet
def test_a_subclass_may_override_a_method_under_its_old_name():
    from fournines.layers.messaging.node.broker_guard import Answer, Watch

    class Old(Watch):
        def wrong(self, answer, now_s):
            return f"{super().wrong(answer, now_s)}old"

    class Older(Old):
        def wrong(self, answer, now_s):
            return f"{super().wrong(answer, now_s)} older"

    class New(Older):
        def restart_reason(self, answer, now_s):
            return f"{super().restart_reason(answer, now_s)} new"

    assert [kind("a", ["a"]).restart_reason(Answer(), 0) for kind in (Watch, Old, Older, New)] == [
        "", "old", "old older", "old older new"]


def test_an_old_enum_member_is_the_new_one():
    from fournines.drills.model.drill import Act

    with pytest.warns(DeprecationWarning, match="use BLACKHOLE"):
        assert Act.SWALLOW is Act["SWALLOW"] is Act("swallow") is Act.BLACKHOLE


@pytest.mark.parametrize(("statement", "new"), [
    ("import fournines.drills.plain", "fournines.drills.model.json_fields"),
    ("from fournines.drills import plain", "fournines.drills.model.json_fields"),
    ("import importlib; importlib.import_module('fournines.lab.wires')", "fournines.lab.network.bridges"),
    ("from fournines.drills.faults import kill", "fournines.drills.faults.kinds.kill"),
    ("from fournines.lab.redfish import Answer", "fournines.lab.bmc.redfish.Response"),
])
def test_an_old_path_warns_at_the_line_that_uses_it(statement, new):
    done = python("-c", statement)
    assert done.returncode == 0, done.stderr
    assert any(line.startswith("<string>:1: DeprecationWarning: ") and line.endswith(f"use {new}")
               for line in done.stderr.splitlines()), done.stderr


def test_a_moved_program_runs_under_its_old_name():
    old, new = (python("-m", f"fournines.lab.{name}") for name in ("bmc_server", "bmc.server"))
    assert (old.returncode, old.stderr.splitlines()[-1]) == (new.returncode, new.stderr.splitlines()[-1])


def test_an_unknown_name_is_still_an_error():
    with pytest.raises(AttributeError, match="has no attribute 'nothing'"):
        _ = import_module("fournines.drills.faults").nothing


def test_the_aliases_load_no_other_module_at_start_up():
    done = python("-c", "import sys, __future__; before = set(sys.modules); import fournines; "
                        "print(*sorted(set(sys.modules) - before))")
    assert done.stdout.split() == ["fournines", "fournines._alias_finder", "fournines._aliases"]
