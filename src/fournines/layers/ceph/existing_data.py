"""Finds Ceph data on a node before the layer replaces its ceph.conf and keyrings."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.predicate import Fact, Predicate
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe

DATA, CHECK = "ceph.data", "ceph: check for another cluster"
CONFIG, MONITOR, OSD, CEPHADM = "configuration", "monitor", "OSD", "cephadm"
HAS_STORE = Fact(DATA, "has_monitor_store")

# Prints KIND PATH [FSID] for each find. A shell script, because the layer's own are not installed yet.
# $1 is the root directory.
_LIST = rf"""
sed -n "s|^[[:blank:]]*fsid[[:blank:]]*=[[:blank:]]*\([0-9a-fA-F-]*\).*|{CONFIG} /etc/ceph/ceph.conf \1|p" \
    "$1/etc/ceph/ceph.conf" 2>/dev/null
for each in "$1"/var/lib/ceph/mon/*; do
    [ ! -d "$each/store.db" ] || echo "{MONITOR} ${{each#"$1"}} $(cat "$each/ceph_fsid" 2>/dev/null)"
done
for each in "$1"/var/lib/ceph/osd/*; do
    [ ! -f "$each/ceph_fsid" ] || echo "{OSD} ${{each#"$1"}} $(cat "$each/ceph_fsid")"
done
for each in "$1"/var/lib/ceph/????????-????-????-????-????????????; do
    [ ! -d "$each" ] || echo "{CEPHADM} ${{each#"$1"}} ${{each##*/}}"
done
"""


@dataclass(frozen=True, slots=True)
class CephData:
    """What a node holds of any Ceph cluster."""

    found: tuple[tuple[str, str, str], ...] = ()
    """The kind, path and fsid of each find. The fsid is empty if it is unknown."""

    @property
    def has_monitor_store(self) -> bool:
        return any(kind == MONITOR for kind, _, _ in self.found)

    @property
    def has_daemon(self) -> bool:
        return any(kind in (MONITOR, OSD) for kind, _, _ in self.found)


@replies.text
def parse_data(printed: str) -> CephData:
    """Ceph records no fsid beside a monitor's store. Unless Fournines did, that of ceph.conf applies."""
    rows = [(*line.split(), "", "")[:3] for line in printed.splitlines() if line.strip()]
    configured = next((row[2] for row in rows if row[0] == CONFIG), "")
    return CephData(tuple((row[0], row[1], (row[2] or configured).lower()) for row in rows))


def probe(nodes: Iterable[str], root: str = "") -> Probe:
    """Its value is a ``CephData``."""
    return Probe(DATA, dict.fromkeys(nodes, Run(("sh", "-c", _LIST, "sh", root))), parse_data)


def no_other_cluster(own_fsid: str | None) -> Predicate:
    """The node has nothing of another Ceph cluster.

    ``own_fsid`` is None for clients of an external cluster, where only daemons that read /etc/ceph/ceph.conf
    object."""
    text = "the node holds no data of another Ceph cluster"

    def judge(data: CephData, _node: str) -> Judgement:
        foreign = []
        for kind, path, fsid in data.found:
            if fsid != own_fsid and (own_fsid is not None or kind in (MONITOR, OSD)):
                owner = f"Ceph cluster {fsid}" if fsid else "an unknown Ceph cluster"
                foreign.append(f"{path} belongs to {owner}")
        return Judgement(not foreign, "; ".join(foreign) or text, seen=str(data))

    return Check(DATA, CephData, text, judge)
