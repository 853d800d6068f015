"""Every cluster file of release 0.1.0 that was valid then still passes check. Do not edit ``released/``."""

from __future__ import annotations

from pathlib import Path

import pytest

from fournines.operations.context import open_cluster

FILES = sorted(Path(__file__).with_name("released").glob("*.yaml"))


def test_the_files_are_there():
    assert len(FILES) == 6


@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_a_released_file_passes_check(file):
    opened = open_cluster(file)
    assert opened.cluster.controllers == tuple(node for node in opened.cluster.nodes if not node.arbitrator)
    assert all(opened.blueprint_with_placeholders().files.values())


@pytest.mark.parametrize("name", ["roles", "interfaces", "config"])
def test_a_network_may_have_the_name_of_a_newer_node_setting(name, tmp_path):
    file = tmp_path / "cluster.yaml"
    file.write_text(f"""cluster: old
release: zed
recovery: {{recover_within: 5s}}
networks:
  management: {{cidr: 192.168.42.0/24}}
  {name}: {{cidr: 10.9.0.0/24}}
nodes:
  - {{name: one, management: 192.168.42.11, {name}: 10.9.0.11}}
layers:
  host: {{}}
""")
    (node,) = open_cluster(file).cluster.controllers
    assert str(node.addresses[name]) == "10.9.0.11"
