"""A real HAProxy compares a slow server with its peers."""

from __future__ import annotations

from pathlib import Path

import real_haproxy

from fournines.layers.layer import Site
from fournines.layers.loadbalancer import artifacts

pytestmark = real_haproxy.needed


def test_a_late_server_is_marked_down_only_beside_a_faster_one(example_site: Site, tmp_path: Path) -> None:
    text = artifacts.haproxy_text(example_site, example_site.cluster.node("ctl1"))
    assert real_haproxy.play(Path(__file__).with_name("slow_scene.py"), text, tmp_path) == {
        "all databases are late": {"session ended": False},
        "all are slow": {"statuses": [200], "session ended": False, "writer moved": False},
        "one stays silent": {"statuses": [200, 502], "session ended": True},
        "only a slow one is left": {"statuses": [200]}}
