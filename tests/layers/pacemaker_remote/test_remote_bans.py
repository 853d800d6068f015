"""remote_bans.py, on the XML of Pacemaker 3.0."""

from __future__ import annotations

from xml.etree.ElementTree import Element, fromstring

import pytest

from fournines.on_node.pacemaker import cib_load
from fournines.on_node.pacemaker_remote import remote_bans

CIB = """<cib epoch="7" num_updates="3" admin_epoch="0" have-quorum="1" dc-uuid="11"><configuration>
  <resources><primitive id="cmp1" class="ocf" provider="pacemaker" type="remote"/>
    <primitive id="cmp2" class="ocf" provider="pacemaker" type="remote"/></resources>
  <constraints><rsc_location id="l_other" rsc="cmp1" node="ctl1" score="1"/></constraints></configuration>
  <status><node_state id="11" uname="ctl1" in_ccm="0" crmd="0"/>
    <node_state remote_node="true" id="cmp1" uname="cmp1" in_ccm="0" node_fenced="%s"/>
    <node_state remote_node="true" id="cmp2" uname="cmp2" in_ccm="0" node_fenced="0"/></status></cib>"""
MONITOR = """<pacemaker-result><nodes>
  <node name="cmp1" online="false" unclean="%s" type="remote"/>
  <node name="cmp2" online="true" unclean="false" type="remote"/></nodes>
  <resources><clone id="cl_instances">
    <resource id="p_instances" role="Started" failed="false"><node name="cmp2"/></resource>
  </clone></resources>
  <fence_history>%s</fence_history></pacemaker-result>"""
FAILED = """<fence_event target="cmp1" status="pending"/>
  <fence_event target="cmp1" status="failed" completed="2026-12-29 04:31:12.779309Z"/>"""
SUCCEEDED = """<fence_event target="cmp1" status="success" completed="2026-12-29 04:31:17.083000Z"/>"""


def xml(text: str) -> Element:
    return fromstring(text)  # noqa: S314


def test_a_node_that_is_lost_or_shut_down_is_not_banned():
    cib = xml(CIB % 0)
    remote_bans.ban_fenced(cib)
    assert remote_bans.bans(cib) == {}


def test_a_fenced_node_stays_banned_until_its_ban_is_lifted():
    cib = xml(CIB % 1700)
    for _ in range(2):
        remote_bans.ban_fenced(cib)
        assert remote_bans.bans(cib) == {"cmp1": ("fenced", 1700)}
    remote_bans.drain(cib, "cmp1")
    remote_bans.ban_fenced(cib)
    assert remote_bans.bans(cib) == {"cmp1": ("drained", 0)}
    remote_bans.lift(cib, "cmp1")
    remote_bans.ban_fenced(cib)
    assert [each.get("id") for each in cib.iter("rsc_location")] == ["l_other"]


def test_a_node_is_not_banned_if_pacemaker_connects_before_the_patch(monkeypatch):
    read, patched = iter((CIB % 1700, CIB % 0)), []
    monkeypatch.setattr(remote_bans, "PAUSE_S", 0)
    monkeypatch.setattr(remote_bans, "ask", lambda *_: xml(next(read)))
    monkeypatch.setattr(remote_bans, "patch", lambda now, want: patched.append(want) or "Update was older")
    assert remote_bans.bans(remote_bans.change(remote_bans.ban_fenced)) == {}
    assert [each.get("epoch") for each in patched] == ["8"]


def test_a_member_without_quorum_reports_nothing(monkeypatch, capsys):
    monkeypatch.setattr(remote_bans, "ask", lambda *_: xml((CIB % 1700).replace('quorum="1"', 'quorum="0"')))
    with pytest.raises(SystemExit, match="no quorum"):
        remote_bans.main("ban-fenced")
    assert capsys.readouterr().out == ""


def test_the_states_tell_failed_fencing_from_fencing():
    lost = remote_bans.states(xml(CIB % 0), xml(MONITOR % ("true", FAILED)))
    assert lost["cmp1"] == {"state": "unclean", "watched": False, "ban": "", "fenced_at": 0,
                            "fencing_failure": "the fence agent reported an error"}
    assert lost["cmp2"]["watched"] is True
    off = remote_bans.states(xml(CIB % 1700), xml(MONITOR % ("false", FAILED + SUCCEEDED)))
    assert off["cmp1"] == {"state": "offline", "watched": False, "ban": "fenced", "fenced_at": 1700,
                           "fencing_failure": ""}


def test_an_apply_keeps_a_ban_and_a_node_that_is_added_again_is_not_fenced():
    now, both = xml(CIB % 1700), xml(CIB % 0)
    only_cmp2 = xml((CIB % 0).replace('primitive id="cmp1"', 'primitive id="cmp3"'))
    remote_bans.ban_fenced(now)
    assert cib_load.differences(now, both) == []
    assert remote_bans.bans(cib_load.merged(now, both)) == {"cmp1": ("fenced", 1700)}
    removed = cib_load.merged(now, only_cmp2)
    assert remote_bans.bans(removed) == {}
    assert remote_bans.fenced(cib_load.merged(removed, both)) == {}
