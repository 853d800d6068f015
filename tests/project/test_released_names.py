"""Every released module, name, attribute and keyword argument still works, and old ones warn."""

from __future__ import annotations

import inspect
import re
import subprocess
import sys
from dataclasses import replace
from functools import reduce
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

import pytest

from fournines._aliases import MEMBERS, MODULES, NAMES

LINES = Path(__file__).with_name("released_names.txt").read_text(encoding="utf-8").splitlines()
RELEASED = {line.split(":")[0]: line.split()[1:] for line in LINES if not line.startswith("#")}
ONLY_ON_NODES = ("fournines.layers.api.node.keystone_wsgi", "fournines.ocf.launcher")
# Released, but removed or changed in meaning since, so that no alias can serve them. Restore them; add none.
LOST = {f"fournines.{owner}.{name}" for owner, names in {
    "api.operations.members": "FORGET PREPARE Table",
    "inventory.ansible.read_inventory": "path",
    "inventory.deployment.Deployment": "ceph_config notes skip_unused __init__.ceph_config __init__.notes",
    "inventory.deployment.Option": "host __init__.host",
    "inventory.kolla_config.read_overrides": "cloud",
    "inventory.variables": "mapping read_all Variables.unused",
    "lab.keys.ssh_config": "cluster",
    "layers.ceph.health": "pool_ready",
    "layers.loadbalancer.node.handover": "CLOSE_WITHIN_S FINISH_S RELOAD_S hold_rules holding "
                                         "when_quiet.flags when_quiet.prepare",
    "layers.messaging.active_passive.health.probes": "nodes",
}.items() for name in names.split()}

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
    assert not {*missing} - LOST, "add these to src/fournines/_aliases.py"


@quiet
def test_every_alias_is_the_same_object_as_its_target():
    def attribute(path):
        module, _, name = f"fournines.{path}".rpartition(".")
        return getattr(import_module(module), name)

    for old, new in MODULES.items():
        assert import_module(f"fournines.{old}") is import_module(f"fournines.{new}"), old
    for old, new in NAMES.items():
        assert attribute(old) is attribute(new), old


def released_members():
    """(module, class or function, is it a function, name of an attribute or keyword)"""
    for line in Path(__file__).with_name("released_members.txt").read_text(encoding="utf-8").splitlines()[2:]:
        module, entries = line.split(": ")
        for path, called, names in re.findall(r"([\w.]+)(\(\))?=(\S+)", entries):
            yield from ((module, path, bool(called), name) for name in names.split(","))


def has_attribute(kind, name):
    """Also one that only instances have."""
    return any(name in vars(base) or name in inspect.get_annotations(base)
               or (inspect.isfunction(init := vars(base).get("__init__"))
                   and name in inspect.unwrap(init).__code__.co_names) for base in kind.__mro__)


def takes_keyword(function, name):
    aliases = MEMBERS.get(function.__module__.removeprefix("fournines."), {})
    return aliases.get(f"{function.__qualname__}({name}=)", name) in inspect.signature(function).parameters


@quiet
def test_every_released_attribute_and_keyword_argument_exists():
    missing = []
    for module, path, called, name in released_members():
        if f"{module}.{path}" not in LOST:
            found = reduce(getattr, path.split("."), import_module(module))
            if not (takes_keyword if called else has_attribute)(found, name):
                missing.append(f"{module}.{path}.{name}")
    assert not {*missing} - LOST, "add these to MEMBERS in src/fournines/_aliases.py"


def test_every_old_attribute_has_a_target():
    for module, renamed in MEMBERS.items():
        for old, new in renamed.items():
            if "(" not in old:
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
