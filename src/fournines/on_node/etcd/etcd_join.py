#!/usr/bin/python3
"""Add this node, which has no data, to a running etcd cluster, and start it. May be repeated.

    etcd_join.py NAME PEER_URL ETCDCTL...

etcd reads the initial cluster only at its first start, and it must list the members of that moment. So it
goes into a drop-in below /run, and not into the installed settings. Standard library only.
"""

from __future__ import annotations

import json
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

DROP_IN = Path("/run/systemd/system/etcd.service.d/join.conf")
RETRY_S = 60.0   # etcd refuses a change until all its members have been connected for 5 s


def members(etcdctl: list[str]) -> list[dict[str, Any]]:
    """A member that has never started has no name."""
    listed = subprocess.run([*etcdctl, "--write-out=json", "member", "list"], capture_output=True, text=True,
                            check=True)
    return list(json.loads(listed.stdout)["members"])


def announce(name: str, url: str, etcdctl: list[str]) -> str:
    """Make this node a member that has never started. Return the initial cluster."""
    while True:
        listed = members(etcdctl)
        own = next((each for each in listed if each.get("name") == name or url in each["peerURLs"]), None)
        if own is not None and not own.get("name"):
            return ",".join(f"{name if each is own else each.get('name', each['ID'])}={peer}"
                            for each in listed for peer in each["peerURLs"])
        # A member that has lost its log has also forgotten its votes, so it needs a new identity.
        change = ["add", name, f"--peer-urls={url}"] if own is None else ["remove", f"{own['ID']:x}"]
        subprocess.run([*etcdctl, "member", *change], capture_output=True, text=True, check=True)


def main(name: str, url: str, *etcdctl: str) -> None:
    deadline = time.monotonic() + RETRY_S
    while True:
        try:
            cluster = announce(name, url, list(etcdctl))
            break
        except subprocess.CalledProcessError as error:
            if time.monotonic() > deadline:
                sys.exit(error.stderr.strip().rpartition("\n")[2])
            time.sleep(1)
    settings = DROP_IN.with_suffix(".env")
    DROP_IN.parent.mkdir(parents=True, exist_ok=True)
    settings.write_text(f"ETCD_INITIAL_CLUSTER={cluster}\nETCD_INITIAL_CLUSTER_STATE=existing\n")
    DROP_IN.write_text(f"[Service]\nEnvironmentFile={settings}\n")
    subprocess.run(["systemctl", "daemon-reload"], check=True)
    subprocess.run(["systemctl", "restart", "etcd.service"], check=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
