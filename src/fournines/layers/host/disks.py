"""The warning that a local file system is nearly full."""

from __future__ import annotations

import re

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Fact, OnEvery
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.findings import Severity

PROBE = "host.nearly_full"
FULL_PERCENT = 85
# By type, because df would hang on a network file system whose server is away.
_TYPES = ("btrfs", "ext2", "ext3", "ext4", "overlay", "tmpfs", "xfs", "zfs")
_DF = Run(("df", "--output=pcent,ipcent,target", *(f"--type={each}" for each in _TYPES)), check=False,
          timeout_s=10.0)
_ROW = re.compile(r"^ *(?:(\d+)%|-) +(?:(\d+)%|-) +(/.*)$", re.MULTILINE)


def parse_full(reply: JsonValue) -> tuple[str, ...]:
    """The mount points that are short of space or of inodes."""
    if not (rows := _ROW.findall(replies.stripped(reply))):
        raise Unreadable("df lists no local file system")
    return tuple(target for *used, target in rows if any(int(each or 0) >= FULL_PERCENT for each in used))


def probe(nodes: tuple[str, ...]) -> Probe:
    """It covers whatever is mounted: the system, /run, /tmp, databases, volumes, bricks, Swift's disks."""
    return Probe(PROBE, dict.fromkeys(nodes, _DF), parse_full)


def invariant(nodes: tuple[str, ...]) -> Invariant:
    """A warning, because the cluster works until one is full."""
    return Invariant(f"every local file system is less than {FULL_PERCENT}% full",
                     OnEvery(nodes, Fact(PROBE, desired=())),
                     "see df -h and df -i on that node, then delete files or enlarge the file system",
                     Severity.WARNING)
