"""A new distribution or release is one module, and the layers take every name from it."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from dataclasses import fields, replace
from pathlib import Path

import pytest
from tests.golden.rendering import blueprint

from fournines import distros
from fournines.distros import PLATFORMS, Layout, Platform
from fournines.distros.options import locked, releases
from fournines.layers.openstack.services import SERVICES, VARIANTS

ROOT = Path(__file__).parents[2]
VENV = "/opt/openstack/bin"
PROJECTS = "|".join({service.user for service in SERVICES})


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A copy of the package, changed as the manual says."""
    folder = tmp_path_factory.mktemp("source")
    home = shutil.copytree(ROOT / "src" / "fournines", folder / "fournines") / "distros"
    page = (ROOT / "docs" / "develop" / "add-a-platform.md").read_text()
    distribution, release, pairs = re.findall(r"(?s)```python\n(.*?)```", page)
    (home / "debian99.py").write_text(distribution)
    (home / "openstack_2099_1.py").write_text(release)
    registry = home / "__init__.py"
    start, imports = "PLATFORMS = (\n", "from fournines.distros import debian99, openstack_2099_1\n"
    registry.write_text(registry.read_text().replace(start, imports + start + pairs))
    return folder


def fournines(source: Path, folder: Path, head: str, *argv: str, example: str = "three-controllers"):
    text = (ROOT / "examples" / f"{example}.yaml").read_text()
    (folder / "cluster.yaml").write_text(re.sub(r"(?m)^release: .*$", head, text))
    return subprocess.run([sys.executable, "-m", "fournines", *argv, "cluster.yaml"], cwd=folder, text=True,
                          env={**os.environ, "PYTHONPATH": str(source)}, capture_output=True, check=False)


def test_the_platform_of_the_manual_is_checked_and_rendered(source: Path, tmp_path: Path) -> None:
    head = "release: example\ndistro: debian99\nconfig: {keystone: {token: {expiration: 7200}}}"
    for argv in (("check",), ("render", "--out", "out")):
        done = fournines(source, tmp_path, head, *argv)
        assert done.returncode == 0, done.stderr
    etc = tmp_path / "out" / "ctl1" / "etc"
    assert "module = keystone.wsgi.api:application" in (etc / "keystone/fournines-uwsgi.ini").read_text()
    assert (etc / "systemd/system/chronyd.service.d").is_dir()


@pytest.mark.parametrize(("head", "example", "message"), [
    ("release: 2099.1\nconfig: {keystone: {token: {expiraton: 1}}}", "three-controllers",
     "keystone 2099.1 has no option expiraton"),
    ("release: 2099.1", "everything", "masakari is not supported on release 2099.1 (Debian 13)")])
def test_what_the_new_release_lacks_is_refused(source: Path, tmp_path: Path, head: str, example: str,
                                               message: str) -> None:
    done = fournines(source, tmp_path, head, "check", example=example)
    assert done.returncode != 0
    assert message in " ".join((done.stdout + done.stderr).split())


def renamed(platform: Platform) -> Platform:
    """Every package has another name, every path is another, and OpenStack is in a virtual environment."""
    def names(table):
        return {key: tuple(f"new-{name}" for name in each) for key, each in table.items()}

    system, release = platform.distribution, platform.release
    packages = names({each.name: getattr(system.packages, each.name) for each in fields(system.packages)})
    layout = {each.name: re.sub(r"[^/]+", r"new-\g<0>", each.default) for each in fields(Layout)}
    return Platform(
        replace(system, packages=replace(system.packages, **packages), layout=Layout(**layout),
                fence_base="new-fence", fence_agents=names(system.fence_agents)),
        replace(release, services=names(release.services), packages=names(release.packages),
                programs=VENV, python=(f"{VENV}/python3", "-I"), patches=frozenset(),
                environment=None, settings={},
                wsgi={name: {"module": "new"} for name in release.wsgi},
                paths={name: f"/opt/openstack/{name}" for name in release.paths}))


@pytest.mark.parametrize("example", ["everything", "three-node-active-passive-zed", "three-node-shared-disk",
                                     "two-node-arbitrator"])
def test_no_layer_names_a_package_or_a_path_of_the_platform(example: str,
                                                            monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(distros, "PLATFORMS", tuple(map(renamed, PLATFORMS)))
    compiled = blueprint(ROOT / "examples" / f"{example}.yaml")
    assert {name[:4] for names in compiled.packages.values() for name in names} == {"new-"}

    requests = [*(request for step in compiled.steps for each in step.do.values() for request in each),
                *(request for probe in compiled.probes for request in probe.requests.values())]
    commands = {" ".join(request.argv) for request in requests if hasattr(request, "argv")}
    files = {each for files in compiled.files.values() for each in files}
    # Scripts and resource agents are installed as they are.
    text = "\n".join(each.content.decode() for each in files if not each.path.startswith("/usr/"))
    lines = {*commands, *(each.path for each in files), *text.splitlines()}
    old = [*(each.default for each in fields(Layout) if re.search("[/.]", each.default)),
           *(path for each in PLATFORMS for path in each.release.paths.values())]
    former = re.compile("|".join((rf"/usr/bin/({PROJECTS})\b", "wsgi-file", *(
        rf"(?<!new-){re.escape(name)}(?!/fournines-purge)" for name in old))))
    assert not {line for line in lines if former.search(line)}

    manage = re.compile(rf"\b({PROJECTS})(-manage|-db-manage|-dbsync|-upgrade|\.manage)\b")
    assert not {each for each in commands if manage.search(each) and f"PATH={VENV}:" not in each}
    imports = re.compile(r"swift_rings\.py|identity_records\.py facts")
    assert not {each for each in commands if imports.search(each) and not each.startswith(VENV)}


@pytest.mark.parametrize("platform", PLATFORMS, ids=lambda each: each.release.name)
def test_a_release_lists_known_services_with_their_entry_points_and_options(platform: Platform) -> None:
    release, known = platform.release, {service.key: service for service in (*SERVICES, *VARIANTS)}
    assert release.options in (*releases(), *locked())
    assert {*release.services}.union(*release.upgrades_from.values()) <= {*known}
    served = (each for key in release.services for each in (known[key], *known[key].frontends))
    assert {each.wsgi.name for each in served if each.wsgi} == {*release.wsgi} - {"glance-api"}   # by release


def test_every_service_is_in_a_release() -> None:
    assert not [service.key for service in (*SERVICES, *VARIANTS) if not service.releases]
