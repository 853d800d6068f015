"""While the database's writer is killed again and again, Nova never answers 200 with a wrong list."""

from __future__ import annotations

import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from fournines.errors import CommandFailed
from lab.cloud_work.owner import owner_of_project
from lab.cloud_work.tenant import CONTROLLERS, PATIENCE_S, sql
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.rest import NOVA

pytestmark = pytest.mark.on_lab("cloud", area="cloud-live-work")
KILLS, LISTINGS_PER_S = 20, 10


def all_synced(plane: ControlPlane) -> bool:
    try:
        states = [sql(plane, "SHOW STATUS LIKE 'wsrep_local_state_comment'", node) for node in CONTROLLERS]
    except CommandFailed:
        return False
    return states == [["wsrep_local_state_comment\tSynced"]] * len(CONTROLLERS)


def writer(plane: ControlPlane) -> str:
    sessions = "SELECT COUNT(*) FROM information_schema.processlist WHERE user LIKE 'nova%'"
    return max(CONTROLLERS, key=lambda node: int(sql(plane, sessions, node)[0]))


def test_no_list_lacks_a_server(plane: ControlPlane) -> None:
    replies, stop = [], threading.Event()

    def list_once() -> None:
        try:
            response = owner.user.send("GET", NOVA, "/v2.1/servers")
        except OSError as error:
            replies.append(type(error).__name__)
            return
        if response.status != 200:
            replies.append(str(response.status))
        else:
            listed = [each["id"] for each in response.ok()["servers"]]
            replies.append("right" if listed == [server] else "wrong")

    def keep_listing() -> None:
        with ThreadPoolExecutor(100) as clients:
            while not stop.wait(1 / LISTINGS_PER_S):
                clients.submit(list_once)

    with owner_of_project(plane) as owner:
        server = owner.start_build(*owner.volumes(1))
        owner.wait_for("server", "ACTIVE", server)
        owner.act("server", server, "pause")   # it has nothing to boot, and would only take CPU time
        load = threading.Thread(target=keep_listing)
        load.start()
        try:
            for _ in range(KILLS):
                time.sleep(5)
                on(plane.lab, writer(plane), "systemctl", "kill", "--signal=KILL", "mariadb")
                eventually(lambda: all_synced(plane), "the member has rejoined", PATIENCE_S)
        finally:
            stop.set()
            load.join()

    counts = Counter(replies)
    print(dict(counts))
    assert counts["wrong"] == 0
    assert counts["right"] > len(replies) / 2
