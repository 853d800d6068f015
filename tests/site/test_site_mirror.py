"""A package mirror and a proxy."""

from __future__ import annotations

import shutil
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from fournines.engine.steps.step_order import INSTALL


def host(settings):
    return "  host: {}", f"  host: {{{settings}}}"


def test_sources_are_written_before_any_package_is_installed(site):
    assert site.blueprint().step(INSTALL).needs == ()
    blueprint = site.blueprint("", host("mirror: 'http://mirror.example.org/debian'"))
    (before,) = map(blueprint.step, blueprint.step(INSTALL).needs)
    assert [request.path for request in before.do["cmp2"]] == [
        "/etc/apt/sources.list.d/debian.sources", "/etc/apt/sources.list"]


@pytest.fixture
def server():
    """Records the target of each request. A client of a proxy sends whole URLs."""
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.server.targets.append(self.path)
            self.send_error(404)

    with HTTPServer(("127.0.0.1", 0), Handler) as running:
        running.targets = []
        threading.Thread(target=running.serve_forever, daemon=True).start()
        yield running
        running.shutdown()


@pytest.mark.skipif(not shutil.which("apt-get"), reason="needs apt")
def test_apt_uses_the_mirror_and_the_proxy(site, server, tmp_path):
    url, root = f"http://127.0.0.1:{server.server_port}", tmp_path / "root"
    files = site.files("", host(f"mirror: '{url}/debian', security_mirror: 'http://mirror.invalid/security', "
                                f"proxy: '{url}', no_proxy: [127.0.0.1]"))
    for (node, path), text in files.items():
        if node == "cmp1" and path.startswith("/etc/apt/"):
            (root / path[1:]).parent.mkdir(parents=True, exist_ok=True)
            (root / path[1:]).write_text(text)
    (root / "var/lib/apt/lists/partial").mkdir(parents=True)
    (root / "apt.conf").write_text(f'Dir "{root}";\n')
    subprocess.run([shutil.which("apt-get"), "update"], env={"APT_CONFIG": str(root / "apt.conf")},
                   capture_output=True, check=False, timeout=60)
    assert {target for target in server.targets if target.endswith("InRelease")} == {
        "/debian/dists/trixie/InRelease", "/debian/dists/trixie-updates/InRelease",
        "http://mirror.invalid/security/dists/trixie-security/InRelease"}


@pytest.mark.parametrize(("settings", "problem"), [
    ("mirror: mirror.example.org", 'has mirror "mirror.example.org"'),
    ("mirror: 'http://m/debian trixie main'", "has mirror"),
    ("security_mirror: 'http://m/s'", "without mirror"),
    ("mirror: 'http://m', mirror_components: [contrib]", "mirror_components"),
    ("""proxy: 'http://p"; x'""", "has proxy"),
    ("proxy: 'http://me:Hunter2@p:3128'", "has a login"),
    ("no_proxy: [a]", "without proxy"),
    ("proxy: 'http://p', no_proxy: [.example.org]", "under no_proxy"),
])
def test_refusals(site, settings, problem):
    finding = site.refusal("", host(settings))
    assert problem in finding.summary
    assert "Hunter2" not in finding.as_lines()
