"""A dump that is cut short, and what verify says of rehearsals. tests/lab/test_rehearsal.py runs one."""

from __future__ import annotations

import gzip
from types import SimpleNamespace

import pytest

from fournines.blueprint.snapshot import Snapshot
from fournines.layers.backup.rehearsals import PROBE, LastPassed, Rehearsals
from fournines.layers.mariadb.backup import is_complete
from fournines.operations.backup import rehearsing

ROWS = b"".join(b"INSERT INTO t VALUES (%d);\n" % number ** 5 for number in range(5000))
DUMP = ROWS + b"\0" * (3 << 20) + b"\n-- Dump completed on 2027-01-09 12:00:00\n"
DAY_S = 86400


def in_pieces(data: bytes) -> list[bytes]:
    return [data[start:start + 4096] for start in range(0, len(data), 4096)]


def test_only_a_whole_dump_is_complete():
    whole = gzip.compress(DUMP)
    assert is_complete(in_pieces(whole))
    assert not is_complete(in_pieces(whole[:-4]))
    assert not is_complete(in_pieces(gzip.compress(ROWS)))
    assert not is_complete(in_pieces(gzip.compress(ROWS + b"INSERT INTO t VALUES ('-- Dump completed');\n")))
    assert not is_complete([b"not gzip"])


@pytest.mark.parametrize(("days", "holds", "because"), [
    ([(None, None)], True, "none has passed"),
    ([(90, None), (None, None)], True, "one last passed on 1970-04-01"),
    ([(60, None)], False, "one last passed on 1970-03-02"),
    ([(90, None), (80, 95)], False, "the one of 1970-04-06 failed, and one last passed on 1970-04-01"),
    ([(96, None), (80, 95)], True, "one last passed on 1970-04-07")])
def test_the_latest_rehearsal_on_any_controller_counts(days, holds, because):
    values = {f"ctl{number}": {PROBE: Rehearsals(100 * DAY_S, *(day and day * DAY_S for day in pair))}
              for number, pair in enumerate(days)}
    found = LastPassed(tuple(values)).evaluate(Snapshot(values, {}), "")
    assert (found.truth, found.because) == (holds, because)


@pytest.mark.parametrize(("services", "datasets"), [
    (("keystone", "placement"), ()),
    ((*rehearsing.STARTED, "heat"), ("ovn-northbound.db.gz",))])
def test_the_lab_of_a_rehearsal_is_a_valid_cluster(services, datasets, tmp_path):
    header = SimpleNamespace(cluster="c" * 32, release="2026.1", services=services, datasets=datasets,
                             secret_store="store")
    opened = rehearsing._small_cloud(SimpleNamespace(header=header, files={"store": b""}), tmp_path)
    assert set(opened.cluster.specs.api.services) == set(services) - {"heat"}
