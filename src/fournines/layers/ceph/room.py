"""Whether the OSDs that stay can take the data of those that leave."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.predicate import Predicate
from fournines.blueprint.snapshot import Probe
from fournines.layers.ceph import reports
from fournines.layers.ceph.topology import REPLICAS

USAGE = "ceph.usage"
NEARFULL = 0.85   # Ceph's default. It stops backfilling at 0.90
_KIB_PER_GIB = 1 << 20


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
    """The probe for ``has_room``."""
    return Probe(USAGE, dict.fromkeys(monitors, reports.request("osds")), parse_usage, costly=True)


def has_room(domains: Mapping[str, str], lost: str = "") -> Predicate:
    """All replicas fit on these hosts. A failure domain takes at most one replica of each object.

    ``domains`` has each host's failure domain. The explanation names ``lost`` as the host that is left out.
    """
    def judge(usage: Usage, _node: str) -> Judgement:
        sizes: Counter[str] = Counter()
        for host, domain in domains.items():
            sizes[domain] += usage.sizes.get(host, 0)
        replica = usage.used // REPLICAS
        fits = sum(min(int(NEARFULL * size), replica) for size in sizes.values())
        because = (f"of {usage.used / _KIB_PER_GIB:.1f} GiB, the other OSDs can take "
                   f"{fits / _KIB_PER_GIB:.1f} GiB before they are {NEARFULL:.0%} full")
        return Judgement(fits >= REPLICAS * replica, f"without {lost}: {because}" if lost else because)

    return Check(USAGE, Usage, "the other OSDs have room for all replicas", judge, names_node=False)
