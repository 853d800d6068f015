"""Ask Ceph whether a client has one of Cinder's volumes open. A dead client's watch expires after 30 s."""

from __future__ import annotations

import errno
import json
from collections.abc import Mapping, Sequence

from fournines.on_node.lib import commands

TIMEOUT_S = 20.0


def rbd_command(backends: Mapping[str, Sequence[str]], place: str, action: str, name_id: str) -> list[str]:
    """The rbd command for a volume whose host is ``HOST@BACKEND#POOL``. Empty if that is not in Ceph. A
    volume that has migrated has another ``name_id`` than its ID."""
    start = backends.get(place.partition("@")[2].partition("#")[0])
    return [*start, action, "--format=json", f"volume-{name_id}"] if start else []


def has_no_watchers(exit_code: int, output: str) -> bool:
    """From the result of ``rbd status``. False if Ceph did not answer."""
    return exit_code == errno.ENOENT or (exit_code == 0 and not json.loads(output)["watchers"])


def may_be_open(backends: Mapping[str, Sequence[str]], place: str, name_id: str) -> bool:
    """Whether Ceph lists a client, or does not answer. Other back ends keep no such list."""
    argv = rbd_command(backends, place, "status", name_id)
    if not argv:
        return False
    try:
        done = commands.attempt(*argv, timeout_s=TIMEOUT_S)
    except commands.TimedOut:
        return True
    return not has_no_watchers(done.returncode, done.stdout)
