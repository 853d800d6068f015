"""fence_compute_guard and its answers on three members, with a table in place of Pacemaker's attributes."""

from __future__ import annotations

import socket
import threading
import time
from collections import defaultdict
from xml.etree.ElementTree import fromstring

import pytest

from fournines.layers.common.remote_nodes import REACH
from fournines.layers.pacemaker_remote import artifacts
from fournines.layers.pacemaker_remote.spec import InstancesSpec
from fournines.on_node.ocf.agents import compute_reach
from fournines.on_node.pacemaker_remote import fence_compute_guard as agent
from fournines.on_node.pacemaker_remote import node_attributes, remote_bans

MEMBERS = ("ctl1", "ctl2", "ctl3")


class Cluster:
    """The agent runs on ctl1. The members in ``answering`` run their monitor whenever it waits."""

    def __init__(self) -> None:
        self.computes, self.answering = {"cmp1", "cmp2"}, set(MEMBERS)
        self.in_service, self.broken = set(self.computes), set()
        self.attributes: dict[str, dict[str, str]] = defaultdict(dict)
        self.member, self.now, self.tries = "ctl1", time.time(), 0

    def cut(self, *nodes: str) -> None:
        self.broken = set(nodes)

    def responds(self, compute: str) -> bool:
        self.tries += 1
        return not {self.member, compute} & self.broken

    def time(self) -> float:
        return self.now

    monotonic = time

    def sleep(self, seconds: float) -> None:
        self.now += seconds
        for member in self.answering:
            self.member = member
            agent.answer(member)
        self.member = "ctl1"

    def refusal(self, target: str, at_most: int = 1, racks: str = "") -> str:
        """What ``status`` is told after an attempt to fence."""
        code = agent.act({"action": "off", "nodename": target, "at_most": str(at_most), "racks": racks})
        reason = remote_bans.with_refusals({target: {"state": "unclean"}})[target]["refusal"]
        assert code == bool(reason)
        return reason


@pytest.fixture
def cluster(monkeypatch) -> Cluster:
    made = Cluster()
    monkeypatch.setattr(node_attributes, "values", lambda name: dict(made.attributes[name]))
    monkeypatch.setattr(node_attributes, "update",
                        lambda name, value: made.attributes[name].update({made.member: value}))
    monkeypatch.setattr(agent, "survey", lambda: ({name: name for name in made.computes}, set(MEMBERS)))
    monkeypatch.setattr(agent, "in_service", lambda: made.in_service)
    monkeypatch.setattr(agent, "responds", made.responds)
    for module in (agent, agent.polling):
        monkeypatch.setattr(module, "time", made)
    return made


def test_one_lost_compute_is_fenced_also_while_a_controller_is_cut_off(cluster):
    for cut in (("cmp1",), ("cmp1", "ctl1")):
        cluster.cut(*cut)
        assert cluster.refusal("cmp1") == ""


def test_a_compute_that_any_controller_reaches_is_not_fenced(cluster):
    cluster.cut("ctl1", "ctl2")
    assert cluster.refusal("cmp1") == "it still answers ctl3"


def test_an_earlier_answer_does_not_count(cluster):
    cluster.cut("cmp1")
    assert cluster.refusal("cmp1") == ""
    cluster.answering.remove("ctl2")
    assert "has not told whether ctl2 reaches it" in cluster.refusal("cmp1")


def test_too_many_lost_computes_are_not_fenced_even_if_they_return_one_by_one(cluster):
    cluster.cut("cmp1", "cmp2")
    assert "2 computes are lost at once, and fence_at_most is 1" in cluster.refusal("cmp1")
    cluster.cut("cmp2")
    assert "less than 60 s ago" in cluster.refusal("cmp2")
    cluster.now += agent.SETTLE_S
    assert cluster.refusal("cmp2") == ""


def test_the_computes_of_one_rack_are_fenced_together_and_no_others(cluster):
    cluster.computes = cluster.in_service = {"cmp1", "cmp2", "cmp3", "cmp4"}
    racks = "cmp1,cmp2 cmp3,cmp4"
    cluster.cut("cmp1", "cmp2")
    assert cluster.refusal("cmp1", racks=racks) == cluster.refusal("cmp2", racks=racks) == ""
    assert "it still answers" in cluster.refusal("cmp3", racks=racks)
    cluster.cut("cmp1", "cmp2", "ctl3")   # a member that reaches nothing: the fault may be anywhere
    assert "2 computes are lost at once" in cluster.refusal("cmp1", racks=racks)
    cluster.cut("cmp1", "cmp3")
    assert "2 computes are lost at once" in cluster.refusal("cmp1", racks=racks)


def test_fenced_and_drained_computes_neither_count_as_lost_nor_take_instances(cluster):
    cluster.computes.add("cmp3")
    cluster.cut("cmp1", "cmp3")
    assert cluster.refusal("cmp1") == ""
    cluster.in_service = {"cmp1"}
    assert cluster.refusal("cmp1") == "no other compute could take its instances"


def test_computes_are_tried_once_for_each_question(cluster):
    cluster.sleep(1)
    assert cluster.tries == 0
    cluster.refusal("cmp1")
    cluster.sleep(1)
    assert cluster.tries == len(MEMBERS) * len(cluster.computes)


def test_it_never_passes_for_a_power_switch(capsys):
    assert [agent.act({"action": each}) for each in ("reboot", "status", "on", "monitor")] == [1, 1, 0, 0]
    assert agent.act({"action": "metadata"}) == 0
    # Pacemaker would send off in place of a reboot that the agent does not list.
    assert fromstring(capsys.readouterr().out).find("actions/action[@name='reboot']") is not None  # noqa: S314


def test_only_a_running_daemon_responds(monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        closer = threading.Thread(target=lambda: server.accept()[0].close())
        closer.start()
        assert agent.responds("127.0.0.1", port)
        closer.join()
        monkeypatch.setattr(agent, "REACH_S", 0.1)
        assert not agent.responds("127.0.0.1", port)   # hung: only the kernel accepts
    assert not agent.responds("127.0.0.1", port)


def test_only_online_members_with_the_clone_are_asked(monkeypatch):
    running = "".join(f'<resource id="{REACH}"><node name="{name}"/></resource>' for name in MEMBERS[:2])
    said = {"cibadmin": '<resources><primitive id="cmp1" type="remote"><instance_attributes>'
                        '<nvpair name="server" value="192.0.2.21"/></instance_attributes></primitive>'
                        "</resources>",
            "crm_mon": '<pacemaker-result><nodes><node name="ctl1" online="true" unclean="false"/>'
                       '<node name="ctl2" online="false" unclean="true"/>'
                       '<node name="ctl3" online="true" unclean="false"/></nodes>'
                       f"<resources><clone>{running}</clone></resources></pacemaker-result>"}
    monkeypatch.setattr(agent, "run", lambda program, *_: said[program])
    assert agent.survey() == ({"cmp1": "192.0.2.21"}, {"ctl1"})
    assert (compute_reach.CONDITION, agent.BANS) == (artifacts.CONDITION, artifacts.BANS)


def test_the_default_limit_is_a_quarter_and_at_least_one():
    assert [InstancesSpec(recover=True).most_lost(each) for each in (2, 7, 8, 100)] == [1, 1, 2, 25]
