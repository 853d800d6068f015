"""A Pacemaker resource's files are compared with what apply writes, or every plan would restart it."""

from __future__ import annotations

from pathlib import Path

import pytest

from fournines.blueprint.running_config import parse_configuration
from fournines.operations.context import open_cluster

EXAMPLES = Path(__file__).resolve().parents[2] / "examples"


@pytest.mark.parametrize(("example", "config"), [
    ("guide-two-node", ""), ("three-node-active-passive", ""),
    ("three-node-active-passive-zed", "config: {neutron: {DEFAULT: {debug: true}}}\n")])
def test_the_probes_expect_the_files_that_are_written(tmp_path, example, config):
    file = tmp_path / "cluster.yaml"
    file.write_text((EXAMPLES / f"{example}.yaml").read_text() + config)
    blueprint = open_cluster(file).blueprint_with_placeholders()
    written = {item.path: item.sha256 for item in blueprint.files["node1"]}
    requests = [probe.requests["node1"] for probe in blueprint.probes
                if probe.parse is parse_configuration]

    assert len(requests) >= 3
    for request in requests:
        paths = [word for word in request.argv if word.startswith("/")]
        assert request.stdin.splitlines() == [f"{written[path]}  {path}" for path in paths]
