"""Whether the OSDs that stay can take the data of those that leave."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.layers.ceph.topology import REPLICAS

USAGE = "ceph.usage"
NEARFULL = 0.85   # Ceph's default. It stops backfilling at 0.90
_KIB_PER_GIB = 1 << 20
# The whole output for a large cluster is longer than a reply may be.
_FILTER = ("import json, sys; keys = 'id type name children kb kb_used status reweight'.split(); "
           "print(json.dumps({'nodes': [{key: item[key] for key in keys if key in item} "
           "for item in json.load(sys.stdin)['nodes']]}, separators=(',', ':')))")
_DF = ("sh", "-c", 'tree=$(ceph --connect-timeout=5 --rados-mon-op-timeout=10 osd df tree --format=json) && '
                   f'printf %s "$tree" | {" ".join(NODE_PYTHON)} -c "$0"', _FILTER)


@dataclass(frozen=True, slots=True)
class Usage:
    """In KiB."""

    used: int
    """On all OSDs, so with every replica."""
    sizes: Mapping[str, int]
    """Of each host's OSDs that are up and in."""
    fullest: float = 0.0
    """The highest utilisation of an OSD, from 0 to 1."""


@replies.json_text("not the output of ceph osd df tree")
def parse_usage(tree: Any) -> Usage:
    """From ``ceph osd df tree``."""
    osds = [item for item in tree["nodes"] if item["type"] == "osd"]
    usable = {osd["id"]: osd["kb"] for osd in osds if osd["status"] == "up" and osd["reweight"]}
    sizes = {host["name"]: sum(usable.get(child, 0) for child in host["children"])
             for host in tree["nodes"] if host["type"] == "host"}
    used = {osd["id"]: osd["kb_used"] for osd in osds}
    fullest = max((osd["kb_used"] / osd["kb"] for osd in osds if osd["kb"]), default=0.0)
    return Usage(sum(used.values()), sizes, fullest)


def probe(monitors: tuple[str, ...]) -> Probe:
    """The probe for ``HasRoom``."""
    return Probe(USAGE, dict.fromkeys(monitors, Run(_DF)), parse_usage, costly=True)


@dataclass(frozen=True, slots=True)
class HasRoom:
    """All replicas fit on these hosts. A failure domain takes at most one replica of each object."""

    domains: Mapping[str, str]
    """The failure domain of each host."""
    lost: str = ""
    """The host that is left out, if the explanation should name it."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        usage = snapshot.value(node, USAGE)
        if not isinstance(usage, Usage):
            return Evaluation(None, f"{node}: {USAGE}: {usage}", ((node, USAGE, str(usage)),))
        sizes: Counter[str] = Counter()
        for host, domain in self.domains.items():
            sizes[domain] += usage.sizes.get(host, 0)
        replica = usage.used // REPLICAS
        fits = sum(min(int(NEARFULL * size), replica) for size in sizes.values())
        because = (f"of {usage.used / _KIB_PER_GIB:.1f} GiB, the other OSDs can take "
                   f"{fits / _KIB_PER_GIB:.1f} GiB before they are {NEARFULL:.0%} full")
        because = f"without {self.lost}: {because}" if self.lost else because
        return Evaluation(fits >= REPLICAS * replica, because, ((node, USAGE, because),))

    def __str__(self) -> str:
        return "the other OSDs have room for all replicas"
