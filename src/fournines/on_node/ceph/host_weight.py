#!/usr/bin/python3
"""Set the CRUSH weights of a host's OSDs to 0, or back. Ceph's key store has the former ones meanwhile.

    host_weight.py empty|restore HOST
"""

from __future__ import annotations

import json
import sys

from fournines.on_node.lib.commands import run
from fournines.on_node.lib.errors import reported


def ceph(*words: str) -> str:
    """The output of a command that must succeed."""
    return run("ceph", *words)


def main(verb: str, host: str) -> None:
    """Both are safe to repeat."""
    key = f"fournines/weights/{host}"
    saved = json.loads(json.loads(ceph("config-key", "dump", key)).get(key, "{}"))
    items = json.loads(ceph("osd", "tree-from", host, "--format=json"))["nodes"]
    now = {item["name"]: item["crush_weight"] for item in items if item["type"] == "osd"}
    if verb == "empty":
        ceph("config-key", "set", key, json.dumps({osd: now[osd] or saved.get(osd, 0) for osd in now}))
        ceph("osd", "crush", "reweight-subtree", host, "0")
        return
    for osd, weight in now.items():
        if not weight and saved.get(osd):
            ceph("osd", "crush", "reweight", osd, str(saved[osd]))
    ceph("config-key", "rm", key)


if __name__ == "__main__":
    with reported():
        main(*sys.argv[1:])
