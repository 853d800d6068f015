"""The decisions about tenants' work. Its statements run against the real schemas in tests/lab/cloud_work."""

from __future__ import annotations

import json
import os
import socket
from datetime import datetime, timedelta
from types import SimpleNamespace

import pytest

from fournines.api.operations.repair import Seen, choose
from fournines.blueprint.contribution import StuckResource
from fournines.blueprint.snapshot import Unreadable
from fournines.layers.api.node import work_watchdog
from fournines.layers.api.services.work import cinder, nova
from fournines.layers.api.tenant_work import facts, watchdog
from fournines.layers.api.tenant_work.pauses import Idle
from fournines.layers.compute.restore.domains import Domain
from fournines.layers.node import crashes, database_outages, rbd_watchers
from fournines.layers.node.heartbeats import Heartbeats

from .optional import cloud, content

START = datetime(2026, 1, 1)
END = '["end"]\n'


@pytest.fixture(scope="module")
def blueprint(tmp_path_factory):
    return cloud(tmp_path_factory.mktemp("work"), "heat, octavia").blueprint_with_placeholders()


def silences(readings):
    heartbeats = Heartbeats()
    for reading in readings:
        heartbeats.observe({daemon: (beat, 10) for daemon, beat in reading.items()})
    return heartbeats.silent_s()


def test_silence_is_counted_in_the_heartbeats_of_a_peer():
    assert silences({"a": beat, "b": 0} for beat in range(4)) == {"a": 0, "b": 30}


def test_an_outage_of_the_database_makes_no_daemon_silent():
    assert silences([{"a": 1, "b": 1}] * 50) == {"a": 0, "b": 0}


def test_a_backdated_heartbeat_is_no_sign_of_life():
    assert silences([{"a": 1, "b": 5}, {"a": 2, "b": 0}, {"a": 3, "b": 0}])["b"] == 20


class Scripted(work_watchdog.Watchdog):
    """ctl1 records heartbeats, and so do the daemons of ctl2 that are in ``alive``."""

    def __init__(self, settings, alive):
        super().__init__(settings)
        self.alive, self.polls, self.settled = alive, 0, []

    def query(self, sql, arguments=None):
        self.polls += 1
        now = START + timedelta(seconds=10 * self.polls)
        return [("peer", "ctl1", now, 10),
                *((name, "ctl2", now if name in self.alive else START, 10) for name in ("volume", "backup"))]

    def settle(self, host, silent_s, last_beat):
        self.settled.append((host, last_beat))


@pytest.mark.parametrize(("alive", "answers", "is_dead"), [((), False, True), ((), True, False),
                                                           (("volume",), False, False)])
def test_a_controller_is_dead_only_if_all_its_daemons_are_silent_and_it_does_not_answer(
        blueprint, monkeypatch, tmp_path, alive, answers, is_dead):
    given = json.loads(content(blueprint, "ctl1", watchdog.SETTINGS))
    given |= {"heartbeats": ["one"], "divert_unit": "", "has_heat": False, "cinder_work": [],
              "marker": str(tmp_path / "m")}
    monkeypatch.setattr(crashes, "restart_counts", lambda units: {})
    settings = work_watchdog.Settings(**given)
    monkeypatch.setattr(work_watchdog, "answers", lambda address, port: answers)
    watching = Scripted(settings, alive)
    for _ in range(12):
        watching.poll()
    assert set(watching.settled) == ({("ctl2", START)} if is_dead else set())


def test_a_deletion_is_resumed_when_two_checks_find_it_unclaimed(blueprint, tmp_path):
    given = json.loads(content(blueprint, "ctl1", watchdog.SETTINGS)) | {"marker": str(tmp_path / "m")}
    watching, resumed = work_watchdog.Watchdog(work_watchdog.Settings(**given)), []
    checks = iter([[("lost",), ("quick",)], [("lost",), ("late",)], [("lost",), ("late",)], [("lost",)]])
    watching.query = lambda sql: next(checks)
    watching.run = lambda argv: resumed.append(argv[len(given["cinder_work"]):])
    for _ in range(4):
        watching.resume_deletions()
    assert resumed == [("resume", "lost"), ("resume", "late"), ("resume", "lost")]


def test_a_crash_counts_but_neither_an_operator_s_restart_nor_a_crash_loop(tmp_path, monkeypatch):
    counts = iter([2, 0, 1, 1, 2])   # systemctl restart sets the count to 0
    monkeypatch.setattr(crashes, "restart_counts", lambda units: {"a.service": next(counts)})
    watching = crashes.Crashes(("a.service",), tmp_path / "marker")
    assert [len(watching.poll()) for _ in range(5)] == [0, 0, 1, 0, 0]


def test_the_marker_of_an_earlier_boot_dates_a_power_loss(tmp_path, monkeypatch):
    monkeypatch.setattr(crashes, "restart_counts", lambda units: {})
    marker = tmp_path / "marker"
    marker.write_text("another boot")
    os.utime(marker, (60, 60))
    watching = crashes.Crashes(("a.service",), marker)
    assert [crash.at for crash in watching.poll()] == [datetime(1970, 1, 1, 0, 1)]
    assert watching.poll() == []


@pytest.mark.parametrize(("polls", "due_at_s"), [
    ("+---+", [130]), ("+--+", []), ("+vvvvv+", []), ("+---vv+", [130]), ("+---+++-+", [170])])
def test_an_outage_of_the_database_is_reported_once_after_a_grace_period(monkeypatch, polls, due_at_s):
    """A poll every 10 s: the node's member works (+), only the VIP does (v), or neither (-)."""
    now = SimpleNamespace(seconds=0, state="")
    monkeypatch.setattr(database_outages, "time", SimpleNamespace(monotonic=lambda: now.seconds))
    monkeypatch.setattr(database_outages, "greets", lambda address, port: now.state == "v")
    outages, reported_at_s = database_outages.Outages("127.0.0.1", 3306), []
    for number, state in enumerate(polls.ljust(30, "+")):
        now.seconds, now.state = 10 * number, state
        if outages.take_ended():
            reported_at_s.append(now.seconds)
        outages.observe(member_works=state == "+")
    assert reported_at_s == due_at_s


def test_an_accepted_connection_is_not_yet_a_database(monkeypatch):
    monkeypatch.setattr(database_outages, "CONNECT_S", 0.05)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        assert not database_outages.greets(*listener.getsockname())


def test_the_rules_for_crashes_name_real_units_and_no_host(blueprint):
    rules = json.loads(content(blueprint, "ctl1", watchdog.SETTINGS))["rules"]
    for rule in filter(lambda rule: rule["lost_with"], rules):
        assert set(rule["lost_with"]) <= {step.unit for step in blueprint.steps}
        assert "%(host)s" not in rule["condition"]


def test_a_refused_connection_is_an_answer():
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        assert work_watchdog.answers(*bound.getsockname())


def test_no_rule_deletes_a_row_and_the_settings_hold_no_password(blueprint):
    given = json.loads(content(blueprint, "ctl1", watchdog.SETTINGS))
    assert {rule["table"].partition(".")[0] for rule in given["rules"]} == {
        "cinder", "nova", "nova_api", "neutron", "octavia"}
    assert not [rule for rule in given["rules"] if "deleted" in rule["change"]]
    assert set(given["database"]) == {"unix_socket", "user"}


@pytest.mark.parametrize(("exit_code", "output", "is_unused"), [
    (0, '{"watchers": []}', True), (0, '{"watchers": [{"address": "192.0.2.1:0/1"}]}', False),
    (2, "", True), (110, "", False)])
def test_a_volume_counts_as_unused_only_if_ceph_says_so(exit_code, output, is_unused):
    assert rbd_watchers.has_no_watchers(exit_code, output) is is_unused


def test_the_restarts_of_daemons_with_jobs_have_a_pause(blueprint):
    assert {step.unit: sorted(step.pause) for step in blueprint.steps if step.pause} == {
        "glance-api.service": ["ctl1", "ctl2", "ctl3"], "cinder-volume.service": ["ctl1", "ctl2", "ctl3"],
        "cinder-backup.service": ["ctl1", "ctl2", "ctl3"], "nova-compute.service": ["cmp1", "cmp2"]}


def test_the_probe_names_stuck_resources_and_busy_daemons():
    rows = [["stuck", "volume", "v1", "p1", None, "deleting", 1500, "ctl1@ceph#ceph 1", 1],
            ["running", cinder.BACKUP_UNIT, "ctl2", "backup", 2]]
    found = facts.parse({"stdout": "".join(f"{json.dumps(row)}\n" for row in rows) + END,
                         "stderr": "ERROR 1146 (42S02) at line 9: Table 'heat.stack' doesn't exist\n"})
    assert facts.NothingStuck().problem(found) == "volume v1 of project p1: deleting for 25 min"
    assert Idle((cinder.BACKUP_UNIT,), "ctl2").problem(found) == "ctl2 is working on 2 backups"
    assert Idle((cinder.BACKUP_UNIT,), "ctl1").problem(found) == ""


@pytest.mark.parametrize("reply", [{"stdout": "", "stderr": "ERROR 1047 (08S01): WSREP has not yet prepared"},
                                   {"stdout": END, "stderr": "ERROR 1054 (42S22): Unknown column"}])
def test_a_failed_query_is_not_taken_for_an_idle_cloud(reply):
    with pytest.raises(Unreadable):
        facts.parse(reply)


def outcome(listing, status, domains=(), unused=True, resource_id="r1"):
    resource = StuckResource(listing.kind, resource_id, "p1", "cmp1", status, 1000, "ctl1@ceph#ceph 1")
    remedy, reason = choose(listing, resource, Seen(domains, {"r1": unused}, {"r1": 2.0}))
    return remedy.outcome if remedy else f"left: {reason}"


VOLUMES, SERVERS = cinder.WORK.listings[0], nova.WORK.listings[0]
WITH_VOLUME = Domain("i1", "cmp1", "active", frozenset({"r1"}))


@pytest.mark.parametrize(("given", "expected"), [
    ((VOLUMES, "restoring-backup"), "mark as error_restoring"),
    ((VOLUMES, "restoring-backup", (), False), "left: it is not known that no client has the volume open"),
    ((VOLUMES, "extending"), "left: it is not known that the back end has the size"),
    ((VOLUMES, "detaching", (WITH_VOLUME,)), "mark as in-use"),
    ((VOLUMES, "detaching"), "delete its attachments"),
    ((VOLUMES, "detaching", None), "left: it is not known"),
    ((VOLUMES, "deleting", (), True, "x'; DROP"), "left: its ID"),
    ((SERVERS, "migrating", (Domain("r1", "cmp1", "active"),)), "end its task"),
    ((SERVERS, "migrating", (Domain("r1", "cmp2", "active"),)), "left: it is not known"),
    ((SERVERS, "migrating", (Domain("r1", "cmp1", "active"), Domain("r1", "cmp2", "paused"))), "left:"),
    ((SERVERS, "migrating"), "mark as error"),
])
def test_repair_acts_only_on_what_libvirt_and_ceph_show(given, expected):
    assert outcome(*given).startswith(expected)
