"""More requests at once than the APIs have processes, behind a real HAProxy."""

from __future__ import annotations

from pathlib import Path

import real_haproxy

from fournines.layers.common.layer import Site
from fournines.layers.haproxy import artifacts
from fournines.layers.openstack.services.keystone import KEYSTONE_WSGI

SCENE = Path(__file__).with_name("busy_scene.py")


@real_haproxy.needed
def test_a_busy_server_is_not_marked_down(example_site: Site, tmp_path: Path) -> None:
    (tmp_path / "processes").write_text(str(KEYSTONE_WSGI.processes(example_site.cluster)))
    text = artifacts.haproxy_text(example_site, example_site.cluster.node("ctl3"))
    told = real_haproxy.play(SCENE, text, tmp_path)
    assert told["statuses"] == [200] * told["requests"]


@real_haproxy.needed
def test_a_request_is_dropped_when_its_client_leaves_the_queue(example_site: Site, tmp_path: Path) -> None:
    at_once = KEYSTONE_WSGI.at_once(example_site.cluster)
    (tmp_path / "at_once").write_text(str(at_once))
    text = artifacts.haproxy_text(example_site, example_site.cluster.node("ctl3"))
    told = real_haproxy.play(SCENE.with_name("gone_scene.py"), text, tmp_path)
    assert told["asked"] == {"/first": 3 * at_once, "/last": 1}
    assert set(told["statuses"]) == {200}
