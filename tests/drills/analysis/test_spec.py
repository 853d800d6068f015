"""A recorded cluster is read back with its roles and VIPs."""

from __future__ import annotations

import json
from dataclasses import asdict, replace
from pathlib import Path

import pytest

from fournines.cluster.file import load
from fournines.cluster.topology import COMPUTE
from fournines.drills.analysis.spec import drill_from_data, spec_from_data
from fournines.drills.catalog import DRILLS
from fournines.drills.store.reader import read_run, read_values
from fournines.drills.store.writer import SPEC, RunFolder
from fournines.layers import SPECS
from report.recorded_runs import KEPT

EXAMPLES = Path(__file__).parents[3] / "examples"
CLUSTER = load(EXAMPLES / "three-controllers.yaml", SPECS)


def test_roles_and_vips_survive_recording(tmp_path: Path) -> None:
    compute = replace(CLUSTER.nodes[0], name="cmp1", roles=(COMPUTE,))
    cluster = replace(CLUSTER, nodes=(*CLUSTER.nodes, compute))
    spec = {"drill": asdict(DRILLS["kill-broker"]), "cluster": cluster, "timers": {}}
    RunFolder(tmp_path).write(SPEC, spec)
    read = spec_from_data(json.loads((tmp_path / SPEC).read_text())).cluster
    assert [node.name for node in read.controllers] == ["ctl1", "ctl2", "ctl3"]
    assert [node.name for node in read.with_role(COMPUTE)] == ["cmp1"]
    assert read.vips == cluster.vips


def test_every_node_of_a_run_without_roles_is_a_controller() -> None:
    cluster = read_run(KEPT).spec.cluster
    assert cluster.controllers == cluster.nodes


def test_every_drill_survives_recording(tmp_path: Path) -> None:
    for drill in DRILLS.values():
        RunFolder(tmp_path).write(SPEC, {"drill": asdict(drill)})
        assert read_values(tmp_path / SPEC, drill_from_data) == drill


@pytest.mark.parametrize("example", sorted(EXAMPLES.glob("*.yaml")), ids=lambda path: path.stem)
def test_every_example_survives_recording(example: Path, tmp_path: Path) -> None:
    cluster = load(example, SPECS)
    spec = {"drill": asdict(DRILLS["kill-broker"]), "cluster": cluster, "timers": {}}
    RunFolder(tmp_path).write(SPEC, spec)
    read = read_values(tmp_path / SPEC, spec_from_data).cluster
    assert (read.networks, read.vips, read.recovery) == (cluster.networks, cluster.vips, cluster.recovery)
    assert [node.addresses for node in read.nodes] == [node.addresses for node in cluster.nodes]
