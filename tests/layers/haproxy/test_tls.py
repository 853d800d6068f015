"""TLS with real HAProxies: turning it on and renewing certificates under load."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest
import real_haproxy

from fournines.cluster.identity import IdentityFile
from fournines.cluster.secrets import open_store
from fournines.cluster.timers import derive
from fournines.cluster.tls.settings import Stage, Tls
from fournines.cluster.topology import Recovery
from fournines.layers.common import tls
from fournines.layers.common.layer import Site
from fournines.layers.haproxy import artifacts, tls_config

SCENE = Path(__file__).with_name("tls_scene.py")
MEMBERS = [f"192.168.42.1{number}" for number in (1, 2, 3)]


def write(site: Site, folder: Path, stage: str) -> None:
    """All three share a network namespace, so only ctl1 gets the real VIP."""
    for number, node in enumerate(site.cluster.controllers):
        here, live = folder / stage / node.name, folder / node.name
        (here / "tls").mkdir(parents=True)
        text = re.sub(r"^\s*(log|chroot|user|group) .*\n", "", artifacts.haproxy_text(site, node), flags=re.M)
        for old, new in {"/etc/haproxy": str(live), "/run/haproxy": str(live), "@fournines": f"@{node.name}",
                         " user haproxy group haproxy": "", ".42.101": f".42.10{number + 1}"}.items():
            text = text.replace(old, new)
        (here / "haproxy.cfg").write_text(real_haproxy.loading(text))
        for item in tls_config.files(site, node):
            ((here / "tls" if item.path.endswith(".pem") else folder) / Path(item.path).name).write_bytes(
                item.content)


def prepare(site: Site, folder: Path, takes_uploads: bool) -> None:
    # A long recovery target, so that a busy host fails no health check.
    cluster = replace(site.cluster, tls=Tls(Stage.REQUIRE, Stage.REQUIRE), recovery=Recovery(120.0))
    timers = derive(cluster)
    store = open_store(folder / "secrets.age", IdentityFile(folder / "identity", may_create=True))
    (keystone,) = (each for each in site.exchange.listeners if each.name == "keystone")
    exchange = replace(site.exchange, listeners=(replace(keystone, takes_uploads=takes_uploads),))
    for name, stage in (*Stage.__members__.items(), ("RENEWED", Stage.REQUIRE)):
        if name == "RENEWED":
            store.renew_certificates(tls.needs(cluster))
        write(Site(replace(cluster, tls=cluster.tls.at(stage)), timers, store.ensure(tls.needs(cluster)),
                   exchange), folder, name)


@real_haproxy.needed
@pytest.mark.parametrize("takes_uploads", [False, True])
def test_no_request_fails_while_tls_is_turned_on_or_renewed(example_site, tmp_path_factory, takes_uploads):
    folder = tmp_path_factory.mktemp("tls")   # a socket's path must be short
    prepare(example_site, folder, takes_uploads)
    done = subprocess.run([str(shutil.which("unshare")), "--net", sys.executable, SCENE, folder], text=True,
                          capture_output=True, timeout=240, check=False)
    assert done.returncode == 0, done.stderr
    told = json.loads(done.stdout)

    assert {line.split()[0] for line in told["plain"]} == {*MEMBERS}, told["plain"]
    assert {line.split(" ", 1)[1] for line in told["plain"]} == {
        "None 192.168.42.200", "http 192.168.42.200"}
    assert told["secure"] == told["renewal"] == [f"{member} https 192.168.42.200" for member in MEMBERS]
    assert told["plain at the end"].startswith("failed")

    before, after = told["serials"]
    assert len({*before, *after} - {"refused"}) == 4
    assert not told["reloaded"]
    assert told["damaged"].startswith("HAProxy refused")
    assert told["after damage"] == after

    assert sum(line.startswith("failed") for line in told["crash"]) <= 1, "later ones go to other members"
