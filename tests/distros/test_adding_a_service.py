"""Follows docs/develop/add-a-service.md in a copy of the package."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[2]


def add_lines(package, diff):
    """Each added line goes after the line of context above it."""
    for line in diff.splitlines(keepends=True):
        if line.startswith("--- "):
            file = package / line.split()[1]
        elif line.startswith(" "):
            context = f"\n{line[1:]}"
        else:
            assert file.read_text().count(context) == 1, context
            file.write_text(file.read_text().replace(context, context + line[1:]))


def test_the_service_of_the_manual_is_rendered(tmp_path):
    def render():
        return subprocess.run([sys.executable, "-m", "fournines", "render", "cluster.yaml", "--out", "out"],
                              cwd=tmp_path, env={**os.environ, "PYTHONPATH": str(tmp_path)}, text=True,
                              capture_output=True, check=False)

    package = shutil.copytree(ROOT / "src" / "fournines", tmp_path / "fournines")
    page = (ROOT / "docs" / "develop" / "add-a-service.md").read_text()
    description, diff = re.findall(r"(?s)```\w+\n(.*?)```", page)
    (package / "layers/openstack/services/manila.py").write_text(description)
    add_lines(package, diff)
    example = (ROOT / "examples" / "three-controllers.yaml").read_text()
    (tmp_path / "cluster.yaml").write_text(example.replace("[keystone, glance", "[keystone, manila, glance"))
    assert "scripts/openstack_lock" in render().stderr

    for lock in package.glob("distros/*/wheels.lock"):   # the script needs a package index
        lock.write_text(f"{lock.read_text()}manila==22.0.0 --hash=sha256:{'0' * 64}\n")
    done = render()

    assert done.returncode == 0, done.stderr
    etc = tmp_path / "out" / "ctl1" / "etc"
    assert "module = manila.wsgi.api:application" in (etc / "manila/fournines-uwsgi.ini").read_text()
    assert "/etc/manila/api-paste.ini" in (etc / "manila/manila.conf").read_text()
    assert ":8786" in (etc / "haproxy/haproxy.cfg").read_text()
