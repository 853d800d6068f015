"""What Pacemaker's scheduler does with our configuration when the agent refuses a fencing."""

from __future__ import annotations

import subprocess
from datetime import datetime, timedelta
from pathlib import Path

import pytest
from lxml import etree

from fournines.operations.context import open_cluster

EVERYTHING = Path(__file__).parents[3] / "examples" / "everything.yaml"
MEMBERS = ("ctl1", "ctl2", "ctl3")


@pytest.mark.tool("crm_simulate", "pacemaker-cli-utils")
def test_the_connection_moves_on_without_a_fencing(tool: str, tmp_path: Path) -> None:
    files = open_cluster(EVERYTHING).blueprint_with_placeholders().files["ctl1"]
    cib = etree.fromstring(next(each.content for each in files if each.path == "/etc/fournines/cib.xml"))
    assert cib.xpath("//fencing-level[@target='cmp1']/@devices") == [
        "guard_of_computes_1,fence_cmp1_1", "guard_of_computes_2,fence_cmp1_2"]
    assert cib.xpath("//fencing-level[@target='ctl1']/@devices") == ["fence_ctl1_1", "fence_ctl1_2"]
    # A monitor on the compute would fail with the connection, which this simulation does not model.
    assert cib.xpath("//primitive[@id='p_instances']//op/@name") == ["start", "stop"]
    for name in MEMBERS:
        etree.SubElement(cib.find(".//nodes"), "node", id=name[-1], uname=name)
    for name in ("cmp1", "cmp2"):
        etree.SubElement(cib.find(".//nodes"), "node", id=name, uname=name, type="remote")
        etree.SubElement(cib.find("status"), "node_state", id=name, uname=name, remote_node="true")
    state, graph = tmp_path / "cib.xml", tmp_path / "graph.xml"
    state.write_bytes(etree.tostring(cib))

    def simulate(*options: str) -> dict[str, set[str]]:
        """The actions of the next transition, each with those that it waits for."""
        subprocess.run([tool, "-x", state, "-G", graph, *options], check=True, capture_output=True)
        return {each.xpath("action_set/*/@operation_key")[0]: set(each.xpath("inputs//@operation_key"))
                for each in etree.parse(graph).iter("synapse")}

    def after(*results: str) -> dict[str, set[str]]:
        return simulate("-R", "-I", str(state), *(f"--op-inject=cmp1_{each}" for each in results))

    simulate("-S", "-O", str(state), "--quorum=true", *(f"--node-up={name}" for name in MEMBERS))
    simulate("-S", "-O", str(state))
    (first,) = etree.parse(state).xpath("//node_state[.//*[@operation_key='cmp1_start_0']]/@uname")
    fence = "stonith-cmp1-reboot"

    failed = after(f"monitor_3000@{first}=1")
    before_stop = {"cmp1_stop_0"}
    for _ in failed:
        before_stop = before_stop.union(*(failed[each] for each in before_stop))
    assert fence in failed.keys() - before_stop
    assert after(f"stop_0@{first}=0").keys() & {fence, "cmp1_start_0"} == {"cmp1_start_0"}

    for name in (each for each in MEMBERS if each != first):
        assert fence in after(f"start_0@{name}=1")
        after(f"stop_0@{name}=0")
    later = f"--set-datetime={datetime.now() + timedelta(minutes=5):%F %T}"
    assert simulate("-R", later).keys() & {fence, "cmp1_start_0"} == {"cmp1_start_0"}
