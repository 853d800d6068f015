"""The health endpoint: which members it passes, and that it responds when mariadbd does not."""

from __future__ import annotations

import http.client
import json
import os
import threading
import time
from dataclasses import replace
from pathlib import Path

import pytest

from fournines.on_node.mariadb import galera_health
from fournines.on_node.mariadb.galera_health import Observation, Observer, Settings, verdict

SETTINGS = Settings("ctl1", "127.0.0.1", 0, "/nowhere/mysqld.sock", "fournines-health", poll_s=0.01,
                    stale_after_s=0.2, frozen_s=1.5, serve_as_donor=True)
SYNCED = {"wsrep_cluster_status": "Primary", "wsrep_ready": "ON", "wsrep_local_state": "4",
          "wsrep_local_state_comment": "Synced", "wsrep_cluster_size": "3", "read_only": "OFF"}


@pytest.mark.parametrize(("difference", "serves"), [
    ({}, True),
    ({"wsrep_local_state": "2", "wsrep_local_state_comment": "Donor/Desynced"}, True),
    ({"wsrep_local_state": "3", "wsrep_local_state_comment": "Joined"}, False),
    ({"wsrep_cluster_status": "non-Primary"}, False),
    ({"wsrep_ready": "OFF"}, False),
    ({"read_only": "ON"}, False),
])
def test_only_a_synced_member_gets_clients(difference: dict[str, str], serves: bool) -> None:
    assert verdict(Observation(0.0, SYNCED | difference), 0.1, SETTINGS)[0] is serves


def test_a_donor_is_spared_where_the_settings_say_so() -> None:
    donor = Observation(0.0, {**SYNCED, "wsrep_local_state": "2"})
    assert not verdict(donor, 0.1, replace(SETTINGS, serve_as_donor=False))[0]


def test_no_wsrep_at_all_is_no_member() -> None:
    assert verdict(Observation(0.0, {"read_only": "OFF"}), 0.1, SETTINGS) == (
        False, "in no primary component (no wsrep)")


def test_a_stale_result_fails_the_check() -> None:
    serves, reason = verdict(Observation(0.0, SYNCED), 0.7, SETTINGS)
    assert not serves
    assert reason == "mariadbd has not answered for 0.7 s"


def test_only_a_member_that_last_served_is_merely_late() -> None:
    assert galera_health.is_only_late(Observation(0.0, SYNCED, unproven=2), SETTINGS)
    assert not galera_health.is_only_late(Observation(0.0, SYNCED | {"wsrep_ready": "OFF"}), SETTINGS)
    assert not galera_health.is_only_late(Observation(0.0, {}, "mariadbd does not answer"), SETTINGS)


class Steps:
    """A connection whose answers come at times that the test sets; ``heard`` is what the group answers."""

    def __init__(self, clock: list[float], answers: list[float], heard: list[bool]) -> None:
        self._clock, self._answers, self.heard = clock, answers, heard

    def status(self) -> dict[str, str]:
        self._clock[0] = self._answers.pop(0)
        return SYNCED

    def is_heard(self) -> bool:
        return self.heard.pop(0)


def served(answers: list[float], heard: list[bool]) -> list[bool]:
    """What the endpoint says after each of ``answers``."""
    clock = [0.0]
    connection = Steps(clock, list(answers), heard)
    observer = Observer(SETTINGS, lambda _: connection, lambda: clock[0])
    said = []
    for _ in answers:
        observer.observe()
        said.append(verdict(observer.latest, clock[0], SETTINGS)[0])
    assert not heard, "the group was asked less often than this test says"
    return said


def test_a_member_that_was_frozen_serves_once_the_group_has_answered_it_twice() -> None:
    assert served([0.1, 5.0, 5.1, 5.2, 5.3], [True, True]) == [True, False, False, True, True]


def test_a_member_that_the_group_left_behind_does_not_serve() -> None:
    """Its own status still says Synced: it has not missed the others yet."""
    assert served([0.1, 5.0, 5.1, 5.2, 5.3], [True, False, False]) == [True, False, False, False, False]


def test_an_answer_that_took_as_long_as_a_silence_proves_nothing() -> None:
    assert served([0.1, 5.0, 5.1, 9.0, 9.1, 9.2], [True, True, True, True]) == [
        True, False, False, False, False, True]


def test_the_endpoint_answers_while_mariadbd_hangs() -> None:
    settings = replace(SETTINGS, stale_after_s=0.0)
    observer = Observer(settings)   # polled at most once, with no response since
    with galera_health.Server(("127.0.0.1", 0), galera_health.handler(observer, settings)) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            port = int(server.server_address[1])
            status, body = _get(port, "/")
            assert status == 503
            assert body.startswith("mariadbd has not answered for")
            status, body = _get(port, "/state")
            assert status == 200
            assert json.loads(body)["serving"] is False
            assert _get(port, "/elsewhere")[0] == 404
        finally:
            server.shutdown()
            thread.join()


def _get(port: int, path: str) -> tuple[int, str]:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
    try:
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


def test_a_restarted_endpoint_reports_a_serving_member_at_once() -> None:
    """Otherwise a rolling restart of three would mark all members down."""
    def connect(_: Settings) -> galera_health.Connection:
        time.sleep(0.05)
        return Steps([0.0], [0.0] * 1000, [])

    stop = threading.Event()
    settings = replace(SETTINGS, stale_after_s=5.0)
    observer = Observer(settings, connect)
    try:
        observer.begin(stop)
        assert verdict(observer.latest, observer.latest.at, settings)[0]
    finally:
        stop.set()


def test_an_endpoint_waits_for_no_mariadbd_that_hangs() -> None:
    answering, stop = threading.Event(), threading.Event()

    def connect(_: Settings) -> galera_health.Connection:
        answering.wait(30.0)
        raise OSError("given up")

    observer = Observer(SETTINGS, connect)
    try:
        observer.begin(stop)
        assert not observer.latest.status
        assert not answering.is_set()
    finally:
        stop.set()
        answering.set()


def test_a_stopped_mariadbd_is_named() -> None:
    def refused(_: Settings) -> galera_health.Connection:
        raise OSError(2003, "Can't connect to MySQL server on 'localhost'")

    observer = Observer(SETTINGS, refused)
    observer.observe()
    assert verdict(observer.latest, observer.latest.at, SETTINGS) == (
        False, "mariadbd does not answer: Can't connect to MySQL server on 'localhost'")


def test_the_file_of_a_killed_starter_is_ignored(tmp_path: Path) -> None:
    path = tmp_path / "waiting.json"
    alive = {"pid": os.getpid(), "pid_started": galera_health.process_started(os.getpid()), "why": "ctl2"}
    path.write_text(json.dumps(alive), encoding="utf-8")
    assert galera_health.waiting(str(path)) == alive
    path.write_text(json.dumps({**alive, "pid_started": "1"}), encoding="utf-8")
    assert galera_health.waiting(str(path)) is None
    path.write_text("{", encoding="utf-8")
    assert galera_health.waiting(str(path)) is None
    assert galera_health.waiting(str(tmp_path / "none")) is None
