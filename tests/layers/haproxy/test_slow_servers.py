"""A real HAProxy compares a slow server with its peers."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
import real_haproxy

from fournines.layers.common.layer import Site
from fournines.layers.haproxy import artifacts

pytestmark = real_haproxy.needed


def test_a_late_server_is_marked_down_only_beside_a_faster_one(example_site: Site, tmp_path: Path) -> None:
    text = artifacts.haproxy_text(example_site, example_site.cluster.node("ctl1"))
    assert real_haproxy.play(Path(__file__).with_name("slow_scene.py"), text, tmp_path) == {
        "all are full": {"statuses": [200]},
        "all databases are late": {"session ended": False},
        "all are slow": {"statuses": [200], "session ended": False, "writer moved": False},
        "one stays silent": {"statuses": [200, 502], "session ended": True},
        "only a slow one is left": {"statuses": [200]}}


@pytest.mark.skipif(not shutil.which("nft"), reason="needs nft")
def test_a_degraded_node_gives_up_its_roles_and_they_stay_away(example_site: Site, tmp_path: Path) -> None:
    texts = []
    for number, node in enumerate(example_site.cluster.controllers, 1):
        text = artifacts.haproxy_text(example_site, node).replace("@fournines", f"@{node.name}")
        texts.append(text.replace(".42.101", f".42.10{number}").replace("127.0.0.1:", f"127.0.0.{number}:"))
        (tmp_path / node.name).write_text(real_haproxy.staged(texts[-1]))
    seen = real_haproxy.play(Path(__file__).with_name("degraded_scene.py"), texts[0], tmp_path,
                             tmp_path / "ctl2", tmp_path / "ctl3")
    assert seen == {"all are slow": [3, [1, 2, 3]], "the writer loses packets": [2, [1, 2]],
                    "it has recovered": [2, [1, 2, 3]], "the next writer is slow": [2, [1, 2, 3]],
                    "the first is slow": [2, [1, 2]]}
