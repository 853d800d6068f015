"""recovery_records.py: which requests it sends to Masakari and Nova."""

from __future__ import annotations

import pytest

from fournines.on_node.lib.rest import ApiError
from fournines.on_node.pacemaker_remote import recovery_records

REASON, FENCED_AT = "evacuated", 1_700_000_000   # 2023-11-14T22:13:20


class Apis:
    """Answers every GET from its lists, and notes the other requests."""

    def __init__(self) -> None:
        self.lists = {
            "segments": [{"name": "other", "uuid": "o"}, {"name": "fournines", "uuid": "s"}],
            "hosts": [{"name": name, "uuid": f"h-{name}", "on_maintenance": False}
                      for name in ("cmp1", "cmp2")],
            "services": [{"host": name, "id": name, "forced_down": False, "disabled_reason": None}
                         for name in ("cmp1", "cmp2", "cmp3")],
            "notifications": []}
        self.sent, self.refusals = [], []

    def ask(self, method, url, body, headers):
        if method == "GET":
            key = url.partition("?")[0].rpartition("/")[2].removeprefix("os-")
            return {key: self.lists[key]}, {}
        if self.refusals:
            raise ApiError(self.refusals.pop(0), "refused")
        self.sent.append((method, url, body))
        return {}, {}

    def records(self, *computes: str):
        return recovery_records.Records({"masakari": "", "nova": "", "reason": REASON,
                                         "computes": computes or ("cmp1", "cmp2")}, "token")

    def notified(self, at: str, status: str) -> None:
        self.lists["notifications"].append({"source_host_uuid": "h-cmp1", "generated_time": at,
                                            "status": status})


@pytest.fixture
def apis(monkeypatch):
    made = Apis()
    monkeypatch.setattr(recovery_records, "ask", made.ask)
    monkeypatch.setattr(recovery_records, "POLL_S", 0)
    return made


def test_a_compute_is_forced_down_and_reported_once_for_each_fencing(apis):
    apis.notified("2023-11-14T22:13:19.000000", "finished")
    apis.records().report(f"cmp1={FENCED_AT}")
    forced, (_, path, body) = apis.sent
    assert forced == ("PUT", "/os-services/cmp1", {"forced_down": True})
    assert (path, body["notification"]["hostname"]) == ("/notifications", "cmp1")
    apis.notified(body["notification"]["generated_time"], "new")
    apis.records().report(f"cmp1={FENCED_AT}")
    assert len(apis.sent) == 2


def test_a_refused_compute_does_not_hold_up_another(apis):
    apis.refusals = [409]
    with pytest.raises(ApiError):
        apis.records().report(f"cmp1={FENCED_AT}", f"cmp2={FENCED_AT}")
    assert apis.sent[-1][2]["notification"]["hostname"] == "cmp2"


def test_the_segment_follows_the_computes_that_nova_knows(apis):
    apis.records("cmp1", "cmp3", "cmp4").register()
    assert [(method, path, body and body["host"]["name"]) for method, path, body in apis.sent] == [
        ("POST", "/segments/s/hosts", "cmp3"), ("DELETE", "/segments/s/hosts/h-cmp2", None)]


def test_the_facts_have_the_latest_notification(apis):
    apis.notified("2023-11-14T22:13:20.000000", "running")
    apis.notified("2023-11-01T00:00:00.000000", "finished")
    facts = apis.records().facts()
    assert (facts["cmp1"]["recovery"], facts["cmp1"]["notified_at"]) == ("running", FENCED_AT)
    assert (facts["cmp2"]["recovery"], facts["cmp2"]["busy"]) == ("", True)


@pytest.mark.parametrize(("reason", "more"), [(REASON, {"status": "enabled"}), ("a broken fan", {})])
def test_enabling_waits_for_nova_and_keeps_an_operators_decision(apis, reason, more):
    apis.lists["services"][0]["disabled_reason"] = reason
    apis.refusals = [400, 400]
    apis.records().enable("cmp1")
    assert apis.sent == [("PUT", "/os-services/cmp1", {"forced_down": False, **more})]


def test_only_the_evacuations_that_nova_will_clean_up_count(apis):
    apis.lists["migrations"] = [{"status": each} for each in ("done", "accepted", "completed", "error")]
    assert apis.records().evacuations("cmp1") == 2
