"""The script that lists a cloud's services and agents."""

import pytest

from fournines.on_node.openstack import cloud_records

AGENTS = {"agents": {"url": "/v2.0/agents", "key": "agents", "headers": {}, "fields": ["host", "alive"]}}


@pytest.mark.parametrize("answers", [[True], [False, True], [False, False]])
def test_an_agent_is_dead_only_if_a_second_listing_agrees(monkeypatch, answers):
    pages = iter(({"agents": [{"host": "cmp1", "alive": alive}]}, {}) for alive in answers)
    monkeypatch.setattr(cloud_records, "ask", lambda *request: next(pages))
    monkeypatch.setattr(cloud_records, "PING_S", 0)

    assert cloud_records.listed(AGENTS, "token", "project") == {"agents": [["cmp1", answers[-1]]]}


@pytest.mark.parametrize("answers", [[False] * 5 + [True], [False] * 8])
def test_an_agent_gets_more_time_if_another_on_its_host_has_answered(monkeypatch, answers):
    pages = iter(({"agents": [{"host": "cmp1", "alive": True}, {"host": "cmp1", "alive": alive}]}, {})
                 for alive in answers)
    monkeypatch.setattr(cloud_records, "ask", lambda *request: next(pages))
    monkeypatch.setattr(cloud_records, "PING_S", 0)

    assert cloud_records.listed(AGENTS, "token", "project")["agents"][1] == ["cmp1", answers[-1]]
    assert next(pages, None) is None
