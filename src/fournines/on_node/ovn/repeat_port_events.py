#!/usr/bin/python3
"""Repeat the event that says that an instance's port is up, if Neutron or Nova has missed it.

Each Neutron worker handles a share of OVN's events. A dead worker keeps its share for up to three minutes,
and nothing sends those events again. The port then stays DOWN, and Nova waits for it in vain. A failover
can also lose Neutron's message to Nova.

So if a port stays up in OVN while it is DOWN in Neutron or its instance has not started, this clears its
column ``up``, which ovn-northd sets again. That column only reports the port's state. Neutron then updates
the port and tells Nova. If ovsdb-server merges the two changes, Neutron sees none, and the next poll repeats
them.

Installed as /usr/lib/fournines/repeat_port_events.py. Standard library only.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Collection
from functools import partial
from typing import Any

from fournines.on_node.lib import commands, daemon
from fournines.on_node.lib.daemon import UnitStatus, log

POLL_S, TIMEOUT_S = 10.0, 20.0
PATIENT_POLLS = 2   # they may only be slow
LAST_POLL = 30      # by then Nova has given up, and something else keeps the port down
NORTHBOUND = "unix:/var/run/ovn/ovnnb_db.sock"
TABLE, MARK = "Logical_Switch_Port", ["map", [["fournines:repeating", "up"]]]
# Nova plugs an instance's ports at the very end of these tasks.
AWAITED = """
SELECT id FROM neutron.ports WHERE admin_state_up AND device_owner LIKE 'compute:%'
AND (status = 'DOWN' OR device_id IN (SELECT uuid FROM nova.instances WHERE deleted = 0
                                      AND task_state IN ('spawning', 'rebuild_spawning', 'resize_finish')))
"""
DATABASE, OVN = "the ports in the database", "the ports in OVN"
UNITS = {DATABASE: "mariadb.service", OVN: "ovn-ovsdb-server-nb.service"}


class NoAnswer(Exception):
    """Its arguments are the subject and the reason."""


def output(subject: str, *argv: str) -> str:
    """Raises NoAnswer."""
    try:
        done = commands.attempt(*argv, timeout_s=TIMEOUT_S)
    except (commands.TimedOut, OSError) as error:
        raise NoAnswer(subject, error) from None
    if done.returncode:   # the client of MariaDB first repeats the statement
        raise NoAnswer(subject, done.stderr.strip().rpartition("\n")[2])
    return done.stdout


def transact(*operations: dict[str, Any]) -> list[dict[str, Any]]:
    """The results of one transaction on the table of ports (RFC 7047). Raises NoAnswer."""
    request = ["OVN_Northbound", *({"table": TABLE, **operation} for operation in operations)]
    results: list[dict[str, Any]] = json.loads(
        output(OVN, "ovsdb-client", "--no-leader-only", "transact", NORTHBOUND, json.dumps(request)))
    for result in results:
        if result and "error" in result:
            raise NoAnswer(OVN, result.get("details", result["error"]))
    return results


def missed_ports(status: UnitStatus) -> set[str]:
    """The ports that are up in OVN, and still awaited. Raises NoAnswer."""
    [found] = transact({"op": "select", "where": [["up", "==", True]], "columns": ["name"]})
    status.answered(OVN)
    up = {row["name"] for row in found["rows"]}
    # A new cloud has no ports, and may have no tables yet.
    awaited = output(DATABASE, "mariadb", "--batch", "--skip-column-names", "-e", AWAITED) if up else ""
    status.answered(DATABASE)
    return up & set(awaited.split())


def repeat_event(port: str) -> None:
    """ovn-northd sets ``up`` again, if the port is still bound. It looks at a port only when another of its
    columns changes, so a mark is added and removed. Raises NoAnswer."""
    where = [["name", "==", port]]
    transact({"op": "update", "where": where, "row": {"up": False}},
             {"op": "mutate", "where": where, "mutations": [["external_ids", "insert", MARK]]})
    transact({"op": "mutate", "where": where, "mutations": [["external_ids", "delete", MARK]]})


def due(polls: Counter[str], missed: Collection[str]) -> list[str]:
    """Count for how many polls in a row each port was missed. Returns those whose event is due again."""
    for port in polls.keys() - set(missed):
        del polls[port]
    polls.update(missed)
    return sorted(port for port, count in polls.items() if PATIENT_POLLS < count <= LAST_POLL)


def poll(polls: Counter[str], status: UnitStatus) -> None:
    """Poll once."""
    try:
        for port in due(polls, missed_ports(status)):
            log.warning(f"port {port} is up in OVN, but still awaited: repeating its event")
            daemon.allow(2 * TIMEOUT_S)
            repeat_event(port)
    except NoAnswer as error:
        subject, reason = error.args
        status.failed(subject, reason, UNITS[subject])


if __name__ == "__main__":
    daemon.run(partial(poll, Counter(), UnitStatus()), POLL_S)
