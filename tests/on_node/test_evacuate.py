"""``evacuate.py`` asks Nova only for what is safe at that moment."""

from __future__ import annotations

from dataclasses import dataclass, field

import pytest

from fournines.on_node.lib.errors import Refused
from fournines.on_node.lib.rest import ApiError
from fournines.on_node.openstack import evacuate, nova_host


def shown(state="active", task=None, host="cmp2"):
    return {"OS-EXT-STS:vm_state": state, "OS-EXT-STS:task_state": task, "OS-EXT-SRV-ATTR:host": host}


@dataclass
class Nova:
    """Each read of the server takes the next of ``views``, and the last one stays."""

    views: list = field(default_factory=list)
    migration: str = "accepted"
    reason: str | None = None
    refusal: ApiError | None = None
    changes: list = field(default_factory=list)
    change_takes_s: float = 0.0

    def ask(self, method, url, body, _headers, timeout_s):
        if method != "GET":
            self.changes.append(body)
            if self.change_takes_s > timeout_s:
                raise ApiError(0, "timed out")
            if self.refusal:
                raise self.refusal
            return {}, None
        if "os-services" in url:
            return {"services": [{"id": "s", "host": "cmp2", "disabled_reason": self.reason,
                                  "status": "disabled" if self.reason else "enabled"}]}, None
        if "os-migrations" in url:
            return {"migrations": [{"status": self.migration}]}, None
        if not self.views:
            raise ApiError(404, "it was deleted")
        return {"server": self.views.pop(0) if self.views[1:] else self.views[0]}, None


@pytest.fixture
def nova(monkeypatch):
    made = Nova()
    monkeypatch.setattr(nova_host, "ask", made.ask)
    monkeypatch.setattr(evacuate, "POLL_S", 0.0)
    return made


def host():
    return evacuate.DeadHost("http://nova", "token", "cmp2")


@pytest.mark.parametrize("views", [[], [shown(host="cmp1")], [shown("error")],
                                   [shown("stopped", "powering-on")], [shown(task="rebuilding")]])
def test_a_server_that_has_changed_since_the_plan_is_not_evacuated(nova, views):
    nova.views = views
    host().evacuate("a")
    assert nova.changes == []


def test_it_waits_until_nova_has_given_up(nova):
    nova.views = [shown(), shown(task="rebuilding"), shown(task="rebuilding"), shown("error")]
    host().evacuate("a")
    assert (nova.changes, nova.views) == ([{"evacuate": {}}], [shown("error")])


def test_it_waits_for_a_claim_but_not_for_the_rebuild(nova, monkeypatch):
    monkeypatch.setattr(evacuate, "SCHEDULED_S", 0.0)
    nova.views = [shown(), shown(task="rebuilding")]
    with pytest.raises(Refused, match="no compute has taken or refused"):
        host().evacuate("a")
    nova.views, nova.migration = [shown(), shown(task="rebuilding")], "pre-migrating"
    host().evacuate("a")
    assert len(nova.changes) == 2


def test_a_refusal_is_no_failure_but_silence_is(nova):
    nova.views, nova.refusal = [shown()], ApiError(409, "it has a share")
    host().evacuate("a")
    nova.refusal = ApiError(0, "timed out")
    with pytest.raises(ApiError, match="timed out"):
        host().evacuate("a")


@pytest.mark.parametrize(("view", "reboots"), [(shown("error"), 1), (shown(), 0), (shown("stopped"), 0),
                                               (shown("error", host="cmp1"), 0)])
def test_only_a_server_in_error_on_that_compute_is_rebooted(nova, view, reboots):
    nova.views = [view]
    host().reboot("a")
    assert nova.changes == [{"reboot": {"type": "HARD"}}] * reboots


def test_an_operators_own_reason_is_kept(nova):
    nova.reason = "bad memory"
    host().disable()
    host().enable()
    assert nova.changes == []


def test_a_release_outlasts_novas_wait_for_a_compute_that_is_still_starting(nova):
    nova.reason, nova.change_takes_s = nova_host.HELD, 70.0
    host().release()
    assert nova.changes == [{"status": "enabled"}]
