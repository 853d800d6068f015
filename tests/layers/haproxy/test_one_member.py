"""A real HAProxy closes sessions to a server that is no longer the chosen one."""

from __future__ import annotations

from pathlib import Path

import real_haproxy

from fournines.layers.common.layer import Site
from fournines.layers.haproxy import artifacts

SCENE = Path(__file__).with_name("changed_entry_scene.py")


@real_haproxy.needed
def test_sessions_follow_the_choice_that_another_load_balancer_made(example_site: Site,
                                                                    tmp_path: Path) -> None:
    here, there = (artifacts.haproxy_text(example_site, example_site.cluster.node(name))
                   for name in ("ctl1", "ctl2"))
    other = tmp_path / "other.cfg"
    other.write_text(real_haproxy.staged(there).replace("127.42.0.101", "127.42.0.102")
                     .replace("@fournines", "@other")
                     .replace("server ctl3 127.42.0.13:", "server ctl3 127.42.0.99:"))
    told = real_haproxy.play(SCENE, here, tmp_path, other)
    assert told == {"first": "127.42.0.13", "other": "127.42.0.12", "second": "127.42.0.12",
                    "before_ended": True, "after_ended": False}
