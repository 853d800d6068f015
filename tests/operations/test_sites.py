"""The decisions of a promotion: what was lost, whether the primary is off, and who may serve."""

from __future__ import annotations

import asyncio
from contextlib import contextmanager
from dataclasses import asdict, replace
from types import SimpleNamespace

import pytest

from fournines.errors import DrillError, Refused
from fournines.layers.nova_compute.restore.reconcile import Record as Server
from fournines.on_node.ceph import site_gate, site_record
from fournines.on_node.ceph.site_record import HAS_STANDBY, PRIMARY, SUPERSEDED, Record, Settings
from fournines.on_node.lib import errors
from fournines.operations.connection import Machines
from fournines.operations.record import primary_site
from fournines.operations.sites import drill, losses, primary_off
from fournines.operations.sites.roles import OtherSite
from two_sites import CLOUD, SECTION, two_sites

GIB = 1 << 30


def disk(*snapshots: str, gib: int = 1) -> dict:
    return {"bytes": gib * GIB, "snapshots": list(snapshots)}


def test_records_without_data_are_lost_and_disks_without_records_are_listed(tmp_path):
    copy = losses.Copy(
        disks={"images/i1": disk("snap"), "images/half": disk(), "vms/s1_disk": disk(), "vms/s3_disk": disk(),
               "vms/s1_disk.config": disk(), "vms/new_disk": disk(), "volumes/volume-v1": disk("snapshot-p1"),
               "volumes/volume-moved": disk(gib=3), "volumes/volume-new": disk(),
               "volumes/volume-old.deleted": disk(), "backups/volume-v1.backup.b": disk()},
        servers=[Server("s1", "whole", "cmp1", "active", 1, volumes=frozenset({"v1"})),
                 Server("s2", "no root disk", "cmp1", "active", 1),
                 Server("s3", "no volume", "cmp2", "stopped", 4, volumes=frozenset({"v3"})),
                 Server("s4", "from a volume", "cmp2", "paused", 3, volumes=frozenset({"v2"})),
                 Server("s5", "shelved", "", "shelved_offloaded", 4)],
        with_own_disk={"s1", "s2", "s3", "s5"},
        images=[["i1", "kept", "rbd://old/images/i1/snap"], ["half", "cut", "rbd://old/images/half/snap"]],
        volumes=[["v1", "a", "v1", 1, "in-use", "ceph"], ["v2", "b", "moved", 2, "in-use", "ceph"],
                 ["v3", None, "v3", 1, "in-use", "ceph"], ["v4", "c", "v4", 1, "creating", "ceph"],
                 ["v5", "d", "v5", 1, "available", "nfs"]],
        snapshots=[["p1", "kept", "v1"], ["p2", "late", "v1"], ["p3", "elsewhere", "v5"]])
    found = losses.compare(two_sites(tmp_path).cluster, copy)
    assert found == losses.Losses({"half": "cut"}, {"v3": ""}, {"p2": "late"},
                                  {"s2": "no root disk", "s3": "no volume"}, {"v2": 3},
                                  ["vms/new_disk", "volumes/volume-new"])
    sql = losses.correcting(copy, found, "new-fsid", ["cmp1", "cmp2"])
    changed = {server.uuid: state for server in copy.servers for state in ("error", "active", "stopped")
               for line in sql.splitlines()
               if f"vm_state = _utf8mb4 x'{state.encode().hex()}'" in line
               and line.endswith(f"x'{server.uuid.encode().hex()}';")}
    assert changed == {"s2": "error", "s3": "error", "s4": "active"}


@pytest.mark.parametrize("saved", [str.encode, lambda text: text.replace("\n", "\r\n").encode("utf-8-sig")])
def test_only_the_primary_changes_in_the_file(tmp_path, saved):
    file, link = tmp_path / "real.yaml", tmp_path / "cluster.yaml"
    text = "# first of all, primary: first is a comment here\n" + CLOUD + SECTION
    file.write_bytes(saved(text))
    link.symlink_to(file)
    for _ in range(2):
        primary_site.write_to_file(link, "second")
        assert file.read_bytes() == saved(text.replace("  primary: first ", "  primary: second "))
    assert link.is_symlink()


class Bmc:
    def __init__(self, power: str) -> None:
        self._power = power

    @property
    def power(self) -> str:
        if not self._power:
            raise DrillError("no answer")
        return self._power


def to_switch_off(tmp_path, answering: set[str], powers: dict[str, str], *, is_stated: bool = False):
    opened = two_sites(tmp_path)
    machines = Machines({node.name: Bmc(powers.get(node.name, "")) for node in opened.cluster.nodes})
    gone = {name: "no route" for name in machines.controls if name not in answering}
    primary = OtherSite(opened, SimpleNamespace(machines=lambda cluster: machines), gone, None)
    return list(asyncio.run(primary_off.to_switch_off(primary, is_stated=is_stated)))


def test_a_promotion_needs_proof_or_the_operators_word(tmp_path):
    off = dict.fromkeys(("ctl1", "ctl2", "ctl3", "cmp1", "cmp2"), "off")
    assert to_switch_off(tmp_path, set(), off) == []
    assert to_switch_off(tmp_path, {"cmp1"}, off | {"cmp1": "on", "ctl1": "on"}) == ["ctl1", "cmp1"]
    with pytest.raises(Refused, match="nothing shows that these nodes of the primary are off: cmp2"):
        to_switch_off(tmp_path, set(), off | {"cmp2": ""})
    assert to_switch_off(tmp_path, set(), {}, is_stated=True) == []


@pytest.mark.parametrize(("answering", "refusal"), [({"cmp1"}, "still run"), ({"ctl1", "ctl2"}, "still up")])
def test_the_operators_word_does_not_outweigh_a_node_that_answers(tmp_path, answering, refusal):
    with pytest.raises(Refused, match=refusal):
        to_switch_off(tmp_path, answering, {}, is_stated=True)


@pytest.fixture
def decide(tmp_path, monkeypatch):
    """The gate of the first site, with each reachable Ceph's objects in a table."""
    monkeypatch.setattr(site_record, "RECORD", str(tmp_path / "record.json"))
    monkeypatch.setattr(site_record, "get", dict.get)

    def run(own: Record, cephs: dict[str, dict], *, peer_serves: bool = False) -> Record:
        @contextmanager
        def connected(cluster: str = "ceph"):
            if cluster not in cephs:
                raise errors.Refused(f"{cluster}: timed out")
            yield cephs[cluster]

        monkeypatch.setattr(site_gate, "connected", connected)
        monkeypatch.setattr(site_gate, "is_open", lambda peer: peer_serves)
        return site_gate.valid_record(Settings("first", "second", [], 60), own, ["192.0.2.1:9200"])

    return run


def test_a_returning_primary_learns_of_the_promotion_and_remembers_it(decide):
    promoted = Record("second", 1)
    found = decide(Record("first"), {"second": {PRIMARY: asdict(promoted)}})
    assert found == site_record.on_this_node() == replace(promoted, phase=SUPERSEDED)
    assert decide(found, {}, peer_serves=True).primary == "second"


def test_a_former_primary_with_an_older_record_does_not_stop_the_new_one(decide):
    assert decide(Record("first", 2), {"second": {PRIMARY: asdict(Record("second", 1))}}).primary == "first"


def test_a_lost_standby_holds_up_only_a_site_that_was_off_as_a_whole(decide):
    has_standby = {"ceph": {HAS_STANDBY: True}}
    assert decide(Record("first"), has_standby, peer_serves=True).primary == "first"
    assert decide(Record("first"), {"ceph": {}}).primary == "first"
    for cephs in (has_standby, {}):
        with pytest.raises(errors.Refused, match="timed out"):
            decide(Record("first"), cephs)


@pytest.mark.parametrize(("on_disk", "lost_s"), [(13, 0), (12, 0), (11, 2), (10, 3), (4, 3)])
def test_the_drill_counts_from_the_newest_write_on_a_disk(on_disk, lost_s):
    """13 was written but not acknowledged, and 4 is from an earlier drill."""
    written = [{"written": value, "at_s": at_s} for value, at_s in ((10, 100), (11, 101), (12, 103))]
    assert drill.lost_s(written, {"root_disk": on_disk, "volume": 12}) == {"root_disk": lost_s, "volume": 0}
