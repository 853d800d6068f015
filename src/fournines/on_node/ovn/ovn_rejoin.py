#!/usr/bin/python3
"""Give a member of a clustered OVN database another Raft address.

    ovn_rejoin.py UNIT CONTROL_SOCKET SCHEMA FILE NEW_ADDRESS PEER_ADDRESS...

A member's address is fixed when it joins. So it leaves the cluster and joins again with an empty file, while
the others keep their majority. The old file is kept as FILE.left. Source: ovsdb(7), Clustered Database
Service Model.
"""

from __future__ import annotations

import subprocess
import sys
import time
from pathlib import Path

LEAVE_WITHIN_S = 120


def run(*argv: str) -> str:
    """The output of a command. Ends the script with the command's own error if it fails."""
    done = subprocess.run(argv, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"{' '.join(argv)}: {done.stderr.strip()}")
    return done.stdout.strip()


def leave(control: str, schema: str) -> None:
    """Return once the cluster has removed this member. ovsdb-server then closes the database."""
    appctl = ("ovn-appctl", "--timeout=10", "-t", control)
    run(*appctl, "cluster/leave", schema)
    deadline = time.monotonic() + LEAVE_WITHIN_S
    while schema in run(*appctl, "ovsdb-server/list-dbs").split():
        status = subprocess.run((*appctl, "cluster/status", schema), capture_output=True, text=True,
                                check=False)
        if "Status: left cluster" in status.stdout or "unknown cluster" in status.stderr:
            return
        if time.monotonic() > deadline:
            sys.exit(f"this member has not left {schema} after {LEAVE_WITHIN_S} s:\n{status.stdout}")
        time.sleep(0.5)


def main(unit: str, control: str, schema: str, path: str, *addresses: str) -> None:
    """The cluster's ID keeps the new file from joining any other cluster."""
    cluster_id = run("ovsdb-tool", "db-cid", path)
    leave(control, schema)
    run("systemctl", "stop", unit)
    Path(path).replace(f"{path}.left")
    run("ovsdb-tool", f"--cid={cluster_id}", "join-cluster", path, schema, *addresses)
    run("systemctl", "start", unit)


if __name__ == "__main__":
    main(*sys.argv[1:])
