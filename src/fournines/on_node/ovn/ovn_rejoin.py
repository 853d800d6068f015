#!/usr/bin/python3
"""Give a member of a clustered OVN database another Raft address.

    ovn_rejoin.py UNIT CONTROL_SOCKET SCHEMA FILE NEW_ADDRESS PEER_ADDRESS...

A member's address is fixed when it joins. So it leaves the cluster and joins again with an empty file, while
the others keep their majority. The old file is kept as FILE.left. Source: ovsdb(7), Clustered Database
Service Model.
"""

from __future__ import annotations

import sys
from pathlib import Path

from fournines.on_node.lib import commands, polling
from fournines.on_node.lib.errors import Refused, reported

LEAVE_WITHIN_S = 120


def run(*argv: str) -> str:
    """The output of a command, which may have to start a large database."""
    return commands.run(*argv, timeout_s=None).strip()


def leave(control: str, schema: str) -> None:
    """Return once the cluster has removed this member. ovsdb-server then closes the database."""
    appctl = ("ovn-appctl", "--timeout=10", "-t", control)
    run(*appctl, "cluster/leave", schema)
    for _ in polling.attempts(LEAVE_WITHIN_S, 0.5):
        if schema not in run(*appctl, "ovsdb-server/list-dbs").split():
            return
        status = commands.attempt(*appctl, "cluster/status", schema)
        if "Status: left cluster" in status.stdout or "unknown cluster" in status.stderr:
            return
    raise Refused(f"this member has not left {schema} after {LEAVE_WITHIN_S} s:\n{status.stdout}")


def main(unit: str, control: str, schema: str, path: str, *addresses: str) -> None:
    """The cluster's ID keeps the new file from joining any other cluster."""
    cluster_id = run("ovsdb-tool", "db-cid", path)
    leave(control, schema)
    run("systemctl", "stop", unit)
    Path(path).replace(f"{path}.left")
    run("ovsdb-tool", f"--cid={cluster_id}", "join-cluster", path, schema, *addresses)
    run("systemctl", "start", unit)


if __name__ == "__main__":
    with reported():
        main(*sys.argv[1:])
