"""``recover promote`` on a fake node whose peer is off."""

from __future__ import annotations

import json
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from fournines import cli
from fournines.api import recovery
from fournines.blueprint.requests import Run
from fournines.nodes.fake import FakeNode

EXAMPLE = Path(__file__).parents[2] / "examples" / "guide-two-node.yaml"
MONITOR = """<pacemaker-result><summary><current_dc present="true" name="node1" with_quorum="true"/></summary>
<nodes><node name="node1" online="true"/><node name="node2" online="false" unclean="false"/></nodes>
<resources><resource id="p_drbd_mysql" role="{}" active="true"><node name="node1"/></resource></resources>
<status code="0"/></pacemaker-result>"""
FACTS = {"holds": "DRBD metadata", "used": True, "filesystem": "xfs", "connection": "WFConnection",
         "role": "Secondary", "peer_role": "Unknown", "disk": "Consistent", "peer_disk": "DUnknown",
         "generations": ["7A0AC9D698AE5EE4", "0000000000000000"], "out_of_sync": "0"}


@pytest.fixture
def changes(tmp_path, monkeypatch):
    """The programs that changed something on node1."""
    ran = []

    def reply(request):
        if request.argv[0] == "crm_mon":
            return {"stdout": MONITOR.format("Promoted" if "crm_resource" in ran else "Unpromoted")}
        if request.argv[-1] == "facts":
            return {"stdout": json.dumps({"mysql": FACTS})}
        ran.append(request.argv[0])
        return {"rc": 0}

    @asynccontextmanager
    async def connected(*_):
        node = FakeNode("node1")
        node.script(Run, reply)
        yield {"node1": node, "node2": FakeNode("node2", unreachable="no route")}

    monkeypatch.setattr(recovery, "connected", connected)
    (tmp_path / "c.yaml").write_text(EXAMPLE.read_text())
    return ran


def test_the_survivor_is_promoted_only_after_confirmation(changes, tmp_path, capsys):
    command = ["recover", "promote", "mysql", "--node", "node1", str(tmp_path / "c.yaml")]

    assert cli.run(command) == 1
    assert "If node2 ran alone afterwards, those writes are lost" in capsys.readouterr().out
    assert changes == []

    assert cli.run([*command, "--yes", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["promoted"] == "node1"
    assert changes == ["cibadmin", "sh", "crm_resource"]
