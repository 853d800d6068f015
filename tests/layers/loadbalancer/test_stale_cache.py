"""A real HAProxy gives a real memcached no traffic while it has entries that may be stale."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest
import real_haproxy

from fournines.layers.layer import Site
from fournines.layers.loadbalancer import artifacts

pytestmark = [real_haproxy.needed,
              pytest.mark.skipif(not shutil.which("memcached"), reason="needs memcached")]


def test_only_a_cache_that_may_have_missed_an_invalidation_returns_empty(example_site: Site,
                                                                         tmp_path: Path) -> None:
    text, socket = artifacts.haproxy_text(example_site, example_site.cluster.node("ctl1")), tmp_path / "admin"
    # real_haproxy removes the lines that start with "stats ".
    text = text.replace("\nglobal\n", f"\nglobal\n    stats\tsocket {socket} level admin\n")
    text = re.sub(r"\b(inter|downinter) \d+ms", r"\1 300ms", text)
    assert real_haproxy.play(Path(__file__).with_name("stale_scene.py"), text, tmp_path, socket) == {
        "a standby returns": True, "unreachable for a HAProxy without clients": True,
        "hung, and active again at once": False, "down while no other was up": False}
