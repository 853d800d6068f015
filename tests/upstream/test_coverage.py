"""Every source file that depends on upstream's internals or tables has a test in this folder."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import pytest

from fournines.layers.openstack.services import SERVICES
from upstream.sandbox import SOURCE

_SERVICES = "|".join(service.name for service in SERVICES)
_DATABASES = "|".join(database.name for service in SERVICES for database in service.databases)
_PACKAGES = rf"(?:{_SERVICES}|oslo_\w+|keystonemiddleware|neutron_lib|tooz)"
# What such a dependency looks like in any file, and in a script that runs on nodes.
ANYWHERE = {"imports upstream's code": rf"(?m)^\s*(?:from|import) {_PACKAGES}[. \n]"
                                       rf"|import_module\(f?\"{_PACKAGES}[.\"]",
            "names upstream's tables": rf"\b(?:FROM|JOIN|UPDATE|INTO|TABLE) (?:{_DATABASES})\.\w",
            "is a paste filter": r"def (?:filter|app)_factory\("}
ON_NODES = {"has a client of the services' databases": r"import pymysql",
            "runs upstream's commands": r"-manage\""}
# Zed has no lock, and the database layer's scripts read only MariaDB's own tables.
EXEMPT = ("on_node/zed/", "on_node/mariadb/", "layers/mariadb/")


def dependency_of(name: str, text: str) -> str:
    """What a source file does that needs a test here, or an empty string."""
    patterns = {**ANYWHERE, **(ON_NODES if name.startswith("on_node/") else {})}
    return next((reason for reason, pattern in patterns.items() if re.search(pattern, text)), "")


def covered() -> tuple[str, ...]:
    """The files, and the folders with a final slash, that the test modules list."""
    names: list[str] = []
    for module in Path(__file__).parent.glob("test_*.py"):
        for statement in ast.parse(module.read_text()).body:
            if isinstance(statement, ast.Assign) and ast.unparse(statement.targets[0]) == "COVERS":
                names += ast.literal_eval(statement.value)
    return tuple(names)


def test_every_such_file_is_listed_by_a_test() -> None:
    accounted_for, untested = (*covered(), *EXEMPT), {}
    for path in SOURCE.rglob("*"):
        name = path.relative_to(SOURCE).as_posix()
        is_open = path.is_file() and path.suffix in ("", ".py") and not name.startswith(accounted_for)
        if is_open and (reason := dependency_of(name, path.read_text())):
            untested[name] = reason
    assert untested == {}, "test each with the fixture sandbox, and list it in that module's COVERS"


def test_every_listed_file_exists() -> None:
    assert [name for name in covered() if not (SOURCE / name).exists()] == []


@pytest.mark.parametrize(("text", "is_found"), [
    ("    from heat.api.aws import exception\n", True), ("import nova\n", True),
    ('db = importlib.import_module("cinder.db")', True), ('"SELECT id FROM nova_api.build_requests"', True),
    ('run(["glance-manage", "db"])', True), ("from fournines.layers.openstack.services import nova\n", False),
    ('"""Rows from nova.conf."""', False)])
def test_a_new_dependency_is_noticed(text: str, is_found: bool) -> None:
    assert bool(dependency_of("on_node/openstack/new.py", text)) == is_found
