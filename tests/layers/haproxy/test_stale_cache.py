"""A real HAProxy gives a real memcached no traffic while it has entries that may be stale."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest
import real_haproxy

from fournines.cluster import file
from fournines.cluster.identity import IdentityFile
from fournines.cluster.secrets import open_store
from fournines.cluster.timers import derive
from fournines.engine.compile import exchange
from fournines.layers import LAYERS, SPECS
from fournines.layers.common.layer import Site
from fournines.layers.haproxy import artifacts, tls_config
from tls_cluster import cluster_file

pytestmark = [real_haproxy.needed,
              pytest.mark.skipif(not shutil.which("memcached"), reason="needs memcached")]


@pytest.mark.parametrize("tls", [None, "{}"])
def test_only_a_cache_that_may_have_missed_an_invalidation_returns_empty(
        tls: str | None, tmp_path_factory: pytest.TempPathFactory) -> None:
    folder = tmp_path_factory.mktemp("stale")   # a socket's path must be short
    cluster = file.load(cluster_file(folder, tls, "three-controllers"), SPECS)
    timers, node = derive(cluster), cluster.node("ctl1")
    asked = exchange(cluster, timers, LAYERS)
    store = open_store(folder / "secrets.age", IdentityFile(folder / "identity", may_create=True))
    site = Site(cluster, timers, store.ensure(asked.secrets), asked)
    for item in tls_config.files(site, node):
        (folder / Path(item.path).name).write_bytes(item.content)
    text = re.sub(r"/etc/haproxy(/tls)?", str(folder), artifacts.haproxy_text(site, node))
    # real_haproxy removes the lines that start with "stats ".
    text = text.replace("\nglobal\n", f"\nglobal\n    stats\tsocket {folder}/admin level admin\n")
    text = re.sub(r"\b(inter|downinter) \d+ms", r"\1 500ms", text)
    assert real_haproxy.play(Path(__file__).with_name("stale_scene.py"), text, folder, folder) == {
        "a standby returns": True, "unreachable for a HAProxy without clients": True,
        "hung, and active again at once": False, "down while no other was up": False}
