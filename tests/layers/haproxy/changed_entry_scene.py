"""Runs two HAProxies that choose different databases in a network namespace, for test_one_member.py. The
second cannot reach the first one's database and shares its own choice, as after a partition. Arguments: both
configurations. Prints which database each connection got, and whether the old and the new connection were
closed."""

from __future__ import annotations

import json
import subprocess
import sys
import time

from stage import MEMBERS, Player, connect_database, haproxy, is_ended, listen, serve_database

HERE, THERE = "127.42.0.101", "127.42.0.102"
TOLD_S, ENDED_S, STAYS_S = 10.0, 10.0, 4.0


class Health(Player):
    """Every database is healthy."""

    def do_GET(self) -> None:
        self.say(200)


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for member in MEMBERS:
        listen(member, 9200, Health)
        serve_database(member)
    with haproxy(2.0):
        before, first = connect_database(HERE)
        with haproxy(2.0, sys.argv[2]):
            _, other = connect_database(THERE)
            end = time.monotonic() + TOLD_S
            after, second = connect_database(HERE)
            while second == first and time.monotonic() < end:
                after.close()
                time.sleep(0.1)   # the databases keep each connection, and HAProxy has a limit
                # The peers connect after a random delay, and the older one's table overrides a choice made
                # before that. The next client makes the second one choose again.
                connect_database(THERE)[0].close()
                after, second = connect_database(HERE)
            print(json.dumps({"first": first, "other": other, "second": second,
                              "before_ended": is_ended(before, ENDED_S),
                              "after_ended": is_ended(after, STAYS_S)}))


main()
