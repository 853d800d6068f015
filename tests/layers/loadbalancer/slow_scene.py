"""Slows down simulated Keystones and databases behind HAProxy in a network namespace, for
test_slow_servers.py. Argument: the configuration. Prints what clients saw in each phase."""

from __future__ import annotations

import json
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from stage import MEMBERS, VIP, Player, connect_database, haproxy, is_ended, listen, request, serve_database

SLOW_S, HUNG_S = 4.0, 100.0
delays_s = dict.fromkeys(MEMBERS, 0.0)
late_databases: set[str] = set()


class Service(Player):
    """Keystone, or the database's health endpoint."""

    def do_GET(self) -> None:
        address, port = self.server.server_address
        if port == 9200 and address in late_databases:
            self.send_error(503, "Late")
            return
        time.sleep(delays_s[address])
        self.say(200)

    do_DELETE = do_GET


def statuses(count: int) -> list[int]:
    """Of overlapping requests that HAProxy does not send twice. For one that it cuts, version 2.6 sends 502
    and version 3.0 nothing."""
    with ThreadPoolExecutor(count) as pool:
        responses = []
        for _ in range(count):
            responses.append(pool.submit(request, "DELETE", "/v3/users/1"))
            time.sleep(0.15)
    return sorted({502 if response.exception() else response.result().status for response in responses})


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    keystones = {member: listen(member, 5000, Service) for member in MEMBERS}
    for member in MEMBERS:
        listen(member, 9200, Service)
        serve_database(member)
    seen = {}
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
