"""Print one of Ceph's reports as JSON. The ceph command needs four times the CPU time for the same.

    ceph_report.py health | pools | osds

These are ``ceph health``, ``ceph df detail`` and ``ceph osd df tree``. Each probe sends the script on stdin.
"""

from __future__ import annotations

import importlib
import json
import sys
from typing import Any

from fournines.on_node.ceph.ceph_query import commands_of, connected

# The whole tree of a large cluster is longer than a reply may be.
_OSD_KEYS = ("id", "type", "name", "children", "kb", "kb_used", "status", "reweight")


def osd_tree(cluster: Any) -> dict[str, object]:
    """Only a manager has it."""
    command = json.dumps({"prefix": "osd df", "output_method": "tree", "format": "json"})
    code, output, message = cluster.mgr_command(command, b"")
    if code:
        raise OSError(-code, f"ceph osd df: {message or 'no manager answers'}")
    return {"nodes": [{key: item[key] for key in _OSD_KEYS if key in item}
                      for item in json.loads(output)["nodes"]]}


def report(cluster: Any, name: str) -> object:
    if name == "osds":
        return osd_tree(cluster)
    run = commands_of(cluster)
    return run("health") if name == "health" else run("df", detail="detail")


def main(name: str) -> None:
    try:
        with connected("admin") as cluster:
            print(json.dumps(report(cluster, name), separators=(",", ":")))
    except (importlib.import_module("rados").Error, OSError) as problem:
        sys.exit(str(problem))


if __name__ == "__main__":
    main(*sys.argv[1:])
