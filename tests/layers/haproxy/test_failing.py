"""A real HAProxy with APIs that pass their health check and return 500 for everything else."""

from __future__ import annotations

from pathlib import Path

import real_haproxy

from fournines.layers.common.layer import Site
from fournines.layers.haproxy import artifacts
from fournines.layers.openstack import agent_check

SCENE = Path(__file__).with_name("failing_scene.py")
FIRST, *_ = MEMBERS = ("127.42.0.11", "127.42.0.12", "127.42.0.13")


def write_settings(site: Site, folder: Path) -> None:
    """The synthetic checks' settings, in a folder per node."""
    for node in site.cluster.controllers:
        settings = next(file for file in agent_check.files(site, node)
                        if file.path == agent_check.SETTINGS)
        (folder / node.name).mkdir()
        (folder / node.name / "settings").write_text(real_haproxy.moved(settings.content.decode()))


@real_haproxy.needed
def test_a_failing_server_gets_no_requests_while_another_serves(example_site: Site, tmp_path: Path) -> None:
    write_settings(example_site, tmp_path)
    text = artifacts.haproxy_text(example_site, example_site.cluster.node("ctl3"))
    told = real_haproxy.play(SCENE, text, tmp_path)

    def statuses(act: str) -> set[int]:
        return {status for _, status, _ in told[act]}

    def serving(act: str) -> set[str]:
        """The servers that responded at the end of a phase."""
        return {member for at_s, _, member in told[act] if at_s > told[act][-1][0] - 1.0}

    assert statuses("one fails") == {200, 500}
    assert serving("one fails") == {*MEMBERS} - {FIRST}
    assert statuses("it is well again") == {200}
    assert serving("it is well again") == {*MEMBERS}
    assert statuses("all fail") == {500}, "nobody is told that there is no server"
    assert statuses("requests queue meanwhile") == {500}, "none is left in the queue"
    assert statuses("all are well again") == {200}, "from the first request on"
    assert serving("all are well again") == {*MEMBERS}
    assert statuses("somebody provokes errors") == {200}
    assert serving("somebody provokes errors") == {*MEMBERS}, "they push nobody out"
    assert serving("nobody runs errands") == {*MEMBERS}
