"""Follows docs/develop/add-a-service.md in a copy of the package."""

from __future__ import annotations

import difflib
import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from fournines.distros import PLATFORMS
from fournines.distros.services import MODULES

ROOT = Path(__file__).parents[2]
SOURCE, SERVICES = ROOT / "src" / "fournines", Path("layers/openstack/services")
PAGE = ROOT / "docs" / "develop" / "add-a-service.md"


@pytest.fixture
def package(tmp_path: Path) -> Path:
    """A copy of the package with every code block of the page."""
    copy = shutil.copytree(SOURCE, tmp_path / "fournines")
    folder, page = copy / SERVICES, PAGE.read_text()
    written = re.findall(r"(?s)In `([\w/.]+)`:\n\n```\w+\n(.*?)```", page)
    for name, text in written:
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text)
    [(context, added)] = re.findall(r"```diff\n (.*\n)\+(.*\n)```", page)
    assert page.count("```") == 2 * (len(written) + 1)
    registry = folder / "registered.txt"
    registry.write_text(registry.read_text().replace(context, context + added))
    return copy


def python(package: Path, *argv: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([sys.executable, *argv], cwd=package.parent, text=True, capture_output=True,
                          env={**os.environ, "PYTHONPATH": str(package.parent)}, check=False)


def lines_of(package: Path) -> dict[Path, list[str]]:
    return {path.relative_to(package): path.read_text(errors="replace").splitlines()
            for path in package.rglob("*") if path.is_file() and "__pycache__" not in path.parts}


def test_one_line_changes_outside_the_new_folder(package: Path) -> None:
    before, after = lines_of(SOURCE), lines_of(package)
    changed = [(path.name, line) for path in before.keys() | after.keys()
               if path.parent != SERVICES / "manila" and before.get(path) != after.get(path)
               for line in difflib.ndiff(before.get(path, []), after.get(path, [])) if line[0] in "+-"]
    assert changed == [("registered.txt", "+ manila")]


def test_the_service_of_the_manual_is_rendered(package: Path, tmp_path: Path) -> None:
    render = ("-m", "fournines", "render", "cluster.yaml", "--out", "out")
    example = (ROOT / "examples" / "three-controllers.yaml").read_text()
    (tmp_path / "cluster.yaml").write_text(example.replace("[keystone, glance", "[keystone, manila, glance"))
    assert "scripts/openstack_lock" in python(package, *render).stderr

    for lock in package.glob("distros/*/wheels.lock"):   # the script needs a package index
        lock.write_text(f"{lock.read_text()}manila==22.0.0 --hash=sha256:{'0' * 64}\n")
    done = python(package, *render)

    assert done.returncode == 0, done.stderr
    node = tmp_path / "out" / "ctl1"
    assert "module = manila.wsgi.api:application" in (node / "etc/manila/fournines-uwsgi.ini").read_text()
    assert re.search(r"2-manila-\w+/etc/manila/api-paste", (node / "etc/manila/manila.conf").read_text())
    assert ":8786" in (node / "etc/haproxy/haproxy.cfg").read_text()
    assert "manila) manage db purge" in (node / "usr/lib/fournines/purge_deleted_rows").read_text()


def test_the_lock_script_learns_of_it_without_the_layers(package: Path) -> None:
    done = python(package, "-c", """
import sys
from fournines.distros import platform_of
environment = platform_of("2026.2").release.environment
print(environment.series["manila"], environment.parts["manila"].user, "fournines.layers" in sys.modules)""")
    assert done.stdout.split() == ["==23.*", "manila", "False"], done.stderr


def test_an_inventory_with_it_is_translated(package: Path, tmp_path: Path) -> None:
    deploy = shutil.copytree(ROOT / "tests" / "inventory" / "openstack_deploy", tmp_path / "openstack_deploy")
    config = deploy / "openstack_user_config.yml"
    config.write_text(f"{config.read_text()}\nmanila-infra_hosts:\n  infra1: {{}}\n")
    done = python(package, "-m", "fournines", "init", "--from-inventory", str(config), "cluster.yaml")
    assert "wrote cluster.yaml" in done.stdout, done.stderr
    assert re.search(r"services: \[.*\bmanila\b", (tmp_path / "cluster.yaml").read_text())


def test_every_folder_is_registered_and_names_only_known_releases() -> None:
    folders = [path.parent for path in (SOURCE / SERVICES).glob("*/__init__.py")]
    assert {folder.name for folder in folders} == {module.partition(".")[0] for module in MODULES}
    keys = {key for folder in folders for key in tomllib.loads((folder / "releases.toml").read_text())}
    assert keys <= {"listed_after", *(each.release.name for each in PLATFORMS)}
