"""The decisions about tenants' work. Its statements run against the real schemas in tests/upstream."""

from __future__ import annotations

import json
import socket
from datetime import datetime, timedelta
from types import SimpleNamespace

import pytest

from fournines.blueprint.snapshot import Snapshot, Unreadable
from fournines.layers.openstack.services.cinder import work as cinder
from fournines.layers.openstack.tenant_work import facts, watchdog
from fournines.layers.openstack.tenant_work.description import CUT_OFF_S
from fournines.layers.openstack.tenant_work.pauses import idle
from fournines.on_node.ceph import rbd_watchers
from fournines.on_node.openstack import cut_off, work_watchdog
from fournines.on_node.openstack.heartbeats import Heartbeats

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
    """ctl1 records a heartbeat at each poll, and so do the daemons of ctl2 that are in ``alive``."""

    def __init__(self, settings, alive):
        super().__init__(settings)
        self.alive, self.polls, self.settled_at = alive, 0, []

    def query(self, sql):
        self.polls += 1
        now = START + timedelta(seconds=10 * self.polls)
        return [("peer", "ctl1", now, 10),
                *((name, "ctl2", now if name in self.alive else START, 10) for name in ("volume", "backup"))]

    def settle(self, host):
        self.settled_at.append((host, self.polls))


def settings_of(blueprint, **changes):
    return work_watchdog.Settings(**json.loads(content(blueprint, "ctl1", watchdog.SETTINGS)) | changes)


@pytest.mark.parametrize(("alive", "answers_until", "first"), [
    ((), 0, [("ctl2", 13)]), ((), 10, [("ctl2", 22)]), ((), 99, []), (("volume",), 0, [])])
def test_a_controller_is_gone_after_two_minutes_without_a_heartbeat_or_an_answer(
        blueprint, monkeypatch, alive, answers_until, first):
    settings = settings_of(blueprint, heartbeats=["one"], when_silent=[], divert_unit="", has_heat=False,
                           cinder_work=[], nova_work=[], abandoned=[])
    watching = Scripted(settings, alive)
    monkeypatch.setattr(cut_off, "answers", lambda address, port: watching.polls <= answers_until)
    for _ in range(30):
        watching.poll()
    assert watching.settled_at[:1] == first


@pytest.mark.parametrize(("checks", "killed_at_s"), [
    ("+" + "-" * 7 + "+++", [80]), ("+" + "-" * 6 + "+---", []), ("++F+", [120])])
def test_a_node_that_is_cut_off_or_frozen_for_too_long_ends_its_jobs(monkeypatch, checks, killed_at_s):
    """A check every 10 s: the node is in touch (+), is not (-), or is and then freezes for 100 s (F)."""
    now, killed = SimpleNamespace(seconds=0, place=0), []

    def sleep(seconds):
        now.seconds += 100 if checks[now.place] == "F" else 10
        now.place += 1
        if now.place == len(checks):
            raise KeyboardInterrupt

    monkeypatch.setattr(cut_off, "time", SimpleNamespace(monotonic=lambda: now.seconds, sleep=sleep))
    monkeypatch.setattr(cut_off.daemon, "systemctl", lambda *_, **__: killed.append(now.seconds))
    with pytest.raises(KeyboardInterrupt):
        cut_off.watch(lambda: checks[now.place] != "-", CUT_OFF_S, ["a.service"])
    assert killed == killed_at_s


def test_an_outage_of_the_database_alone_is_no_reason_to_end_jobs():
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        assert cut_off.is_in_touch(refusing.getsockname(), [refusing.getsockname()])


def test_a_controller_that_is_known_to_be_off_need_not_answer_in_such_an_outage(blueprint, monkeypatch):
    settings = settings_of(blueprint, heartbeats=["one"], when_silent=[], divert_unit="", has_heat=False,
                           cinder_work=[])
    watching = Scripted(settings, ())
    monkeypatch.setattr(cut_off, "answers", lambda address, port: address != settings.controllers["ctl2"])
    monkeypatch.setattr(cut_off, "greets", lambda address, port: False)
    assert not watching.is_in_touch()
    for _ in range(4):
        watching.poll()
    assert watching.is_in_touch()


def test_a_deletion_is_resumed_when_two_checks_find_it_unclaimed(blueprint):
    watching, resumed = work_watchdog.Watchdog(settings_of(blueprint, cinder_work=[])), []
    checks = iter([[("lost",), ("quick",)], [("lost",), ("late",)], [("lost",), ("late",)], [("lost",)]])
    watching.query = lambda sql: next(checks)
    watching.run = lambda argv: resumed.append(argv) or True
    for _ in range(4):
        watching.resume_deletions()
    assert resumed == [("resume", "lost"), ("resume", "late"), ("resume", "lost")]


def test_an_accepted_connection_is_not_yet_a_database(monkeypatch):
    monkeypatch.setattr(cut_off, "CONNECT_S", 0.05)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        assert not cut_off.greets(*listener.getsockname())


def test_a_refused_connection_is_an_answer():
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        assert cut_off.answers(*bound.getsockname())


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
    found = facts.parse({"rc": 1, "stdout": "".join(f"{json.dumps(row)}\n" for row in rows) + END,
                         "stderr": "ERROR 1146 (42S02) at line 9: Table 'heat.stack' doesn't exist\n"})
    seen = Snapshot({"ctl1": {facts.PROBE: found}}, {})
    stuck, busy = facts.nothing_stuck(), idle((cinder.BACKUP_UNIT,), "ctl2")
    assert stuck.evaluate(seen, "ctl1").because == "volume v1 of project p1: deleting for 25 min"
    assert busy.evaluate(seen, "ctl1").because == "ctl2 is working on 2 backups"
    assert idle((cinder.BACKUP_UNIT,), "ctl1").evaluate(seen, "ctl1").truth is True


@pytest.mark.parametrize("reply", [
    {"rc": 1, "stdout": "", "stderr": "ERROR 1047 (08S01): WSREP has not yet prepared"},
    {"rc": 1, "stdout": END, "stderr": "ERROR 1054 (42S22): Unknown column"}])
def test_a_failed_query_is_not_taken_for_an_idle_cloud(reply):
    with pytest.raises(Unreadable):
        facts.parse(reply)
