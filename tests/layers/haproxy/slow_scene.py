"""Slows down simulated Keystones and databases behind HAProxy in a network namespace, for
test_slow_servers.py. Argument: the configuration. Prints what clients saw in each phase."""

from __future__ import annotations

import json
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from stage import MEMBERS, VIP, Player, connect_database, haproxy, is_ended, listen, request, serve_database

SLOW_S, HUNG_S, SLOTS = 4.0, 100.0, 18
HARD_WORK = "/v3/domains/1"
delays_s = dict.fromkeys(MEMBERS, 0.0)
late_databases: set[str] = set()
late_keystones: set[str] = set()


class Service(Player):
    """Keystone, or the database's health endpoint."""

    def do_GET(self) -> None:
        address, port = self.server.server_address
        if port == 9200 and address in late_databases:
            self.send_error(503, "Late")
            return
        time.sleep(SLOW_S if port == 5000 and address in late_keystones else delays_s[address])
        self.say(200)

    def do_DELETE(self) -> None:
        if self.path != HARD_WORK:
            self.do_GET()
            return
        time.sleep(2 * SLOW_S)
        self.say(200)


def statuses(count: int, path: str = "/v3/users/1", pause_s: float = 0.15) -> list[int]:
    """Of overlapping requests that HAProxy does not send twice. For one that it cuts, version 2.6 sends 502
    and version 3.0 nothing."""
    with ThreadPoolExecutor(count) as pool:
        responses = []
        for _ in range(count):
            responses.append(pool.submit(request, "DELETE", path))
            time.sleep(pause_s)
    return sorted({502 if response.exception() else response.result().status for response in responses})


def check_of_a_full_server_is_late() -> list[int]:
    """All slots have slow requests, and the peers' checks stay fast."""
    with haproxy(3.0):
        late_keystones.add(MEMBERS[0])
        found = statuses(SLOTS, HARD_WORK, 0.0)
    late_keystones.clear()
    return found


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    keystones = {member: listen(member, 5000, Service) for member in MEMBERS}
    for member in MEMBERS:
        listen(member, 9200, Service)
        serve_database(member)
    seen = {"all are full": {"statuses": check_of_a_full_server_is_late()}}
    with haproxy(3.0):
        session, writer = connect_database(VIP)
        late_databases.update(MEMBERS)
        seen["all databases are late"] = {"session ended": is_ended(session, 2.0)}
        delays_s.update(dict.fromkeys(MEMBERS, SLOW_S))
        late_databases.clear()
        seen["all are slow"] = {"statuses": statuses(27), "session ended": is_ended(session, 0.1),
                                "writer moved": connect_database(VIP)[1] != writer}
        delays_s.update({**dict.fromkeys(MEMBERS, 0.0), writer: HUNG_S})
        seen["one stays silent"] = {"statuses": statuses(6), "session ended": is_ended(session, 30.0)}
        delays_s[writer] = SLOW_S
        for member in {*MEMBERS} - {writer}:
            keystones[member].shutdown()
            keystones[member].server_close()
        time.sleep(3.0)
        seen["only a slow one is left"] = {"statuses": statuses(1)}
    print(json.dumps(seen))


main()
