"""The only surviving replica is promoted only when the other is known to be lost."""

from __future__ import annotations

import os
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from fournines.blueprint.resources import RESOURCES, Placements
from fournines.blueprint.snapshot import Gone, Snapshot
from fournines.blueprint.volumes import MirroredVolume
from fournines.errors import Refused
from fournines.layers.drbd.health import DEVICES, METADATA, Device
from fournines.layers.drbd.survivor import promotion

MYSQL = MirroredVolume("mysql", 0, 7700, "/dev/data/mysql", "/var/lib/mysql")
NODES = ("node1", "node2")
CIB = Path(__file__).parents[2] / "golden/rendered/guide-two-node/node1/etc/fournines/cib.xml"
SURVIVOR = Device(METADATA, used=True, filesystem="xfs", connection="WFConnection", role="Secondary",
                  peer_role="Unknown", disk="Consistent", peer_disk="DUnknown", current="7A0AC9D698AE5EE4",
                  base="0000000000000000", history=())
DOWN = replace(SURVIVOR, connection="", role="", disk="")
BLANK = replace(DOWN, holds="blank", used=False)
BOTH, FENCED = Placements(True, "node1", NODES, (), ()), Placements(True, "node1", ("node1",), ("node2",), ())


def planned(own=SURVIVOR, peer=None, cluster=FENCED, node="node1"):
    values = {"node1": {DEVICES: {"mysql": own}, RESOURCES: cluster}}
    if peer is None:
        return promotion(MYSQL, NODES, Snapshot(values, {"node2": Gone("no route")}), node)
    return promotion(MYSQL, NODES, Snapshot({**values, "node2": {DEVICES: {"mysql": peer}}}, {}), node)


def test_the_plan_says_why_the_peer_is_lost_and_what_is_at_risk():
    assert planned().peer_state == "is offline"
    assert planned(peer=BLANK, cluster=BOTH).peer_state == "has no usable replica (blank)"
    assert "If node2 ran alone afterwards" in planned().risk
    assert "Everything written there" in planned(replace(SURVIVOR, disk="Outdated")).risk


@pytest.mark.parametrize(("case", "said"), [
    ({"node": "node3"}, "node3 has no replica"),
    ({"cluster": replace(FENCED, quorate=False)}, "has no quorum"),
    ({"cluster": replace(FENCED, offline=())}, "node2 is not known to be off"),
    ({"cluster": BOTH}, "its replica is unknown"),
    ({"cluster": BOTH, "peer": SURVIVOR}, "has data too"),
    ({"peer": DOWN}, "has data too"),
    ({"own": DOWN}, "is not up on node1"),
    ({"own": replace(SURVIVOR, disk="UpToDate")}, "already UpToDate"),
    ({"own": replace(SURVIVOR, disk="Inconsistent")}, "no usable file system")])
def test_any_doubt_is_a_refusal(case, said):
    with pytest.raises(Refused, match=said):
        planned(**case)


@pytest.mark.tool("cibadmin", "pacemaker-cli-utils")
def test_a_constraint_that_names_the_lost_peer_is_replaced(tool, tmp_path):
    cib = tmp_path / "cib.xml"
    cib.write_bytes(CIB.read_bytes())
    env = {**os.environ, "CIB_file": str(cib)}
    arguments = planned().requests[0].argv[1:]

    for node in ("node2", "node1"):
        subprocess.run([tool, *(each.replace("node1", node) for each in arguments)], env=env, check=True)

    (line,) = (line for line in cib.read_text().splitlines() if "drbd-fence-by-handler-mysql-expr" in line)
    assert 'value="node1"' in line
    subprocess.run([Path(tool).with_name("crm_verify"), "--xml-file", cib], check=True)
