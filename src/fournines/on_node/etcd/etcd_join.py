#!/usr/bin/python3
"""Add this node, which has no data, to a running etcd cluster, and start it. May be repeated.

    etcd_join.py NAME PEER_URL ETCDCTL...

etcd reads the initial cluster only at its first start, and it must list the members of that moment. So it
goes into a drop-in below /run, and not into the installed settings. Standard library only.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

from fournines.on_node.lib import polling
from fournines.on_node.lib.commands import run
from fournines.on_node.lib.errors import reported

DROP_IN = Path("/run/systemd/system/etcd.service.d/join.conf")
RETRY_S = 60.0   # etcd refuses a change until all its members have been connected for 5 s


def members(etcdctl: list[str]) -> list[dict[str, Any]]:
    """A member that has never started has no name."""
    return list(json.loads(run(*etcdctl, "--write-out=json", "member", "list"))["members"])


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
        run(*etcdctl, "member", *change)


def main(name: str, url: str, *etcdctl: str) -> None:
    cluster = polling.retried(lambda: announce(name, url, list(etcdctl)), RETRY_S, 1)
    settings = DROP_IN.with_suffix(".env")
    DROP_IN.parent.mkdir(parents=True, exist_ok=True)
    settings.write_text(f"ETCD_INITIAL_CLUSTER={cluster}\nETCD_INITIAL_CLUSTER_STATE=existing\n")
    DROP_IN.write_text(f"[Service]\nEnvironmentFile={settings}\n")
    run("systemctl", "daemon-reload", timeout_s=None)
    run("systemctl", "restart", "etcd.service", timeout_s=None)


if __name__ == "__main__":
    with reported():
        main(*sys.argv[1:])
