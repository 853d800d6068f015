"""Which racks the recovery target covers, which one a drill fails, and the round trips between them."""

from __future__ import annotations

import pytest

from fournines.drills.catalog import DRILLS
from fournines.drills.model.extent import Extent
from fournines.drills.run import racks
from fournines.drills.run.preflight import why_not_of
from fournines.drills.run.retarget import refuse_what_makes_no_sense
from fournines.errors import Refused
from fournines.layers.host import latency
from fournines.operations.context import open_cluster
from two_sites import CLOUD, ROOT, two_sites

DRILL = DRILLS["power-off-rack"]


def cloud(folder, *changes):
    return two_sites(folder, *changes, text=CLOUD)


@pytest.mark.parametrize(("change", "warning"), [
    (("[compute], rack: r2", "[compute], rack: r1"), "rack r1: it has every compute"),
    (("[compute], rack: r1", "[compute, storage], rack: r1"), ""),
    (("gateway], rack: r3,", "gateway],"), "")])
def test_check_names_a_rack_that_the_target_does_not_cover(tmp_path, change, warning):
    found = [each.summary for each in cloud(tmp_path, change).warnings if "recovery target" in each.summary]
    assert found == ([f"the recovery target does not cover {warning}"] if warning else [])


def test_two_storage_nodes_of_a_rack_need_replicas_by_rack(tmp_path):
    opened = cloud(tmp_path, ("[compute], rack: r1", "[compute, storage], rack: r1"),
                   ("gateway], rack: r3,", "gateway],"))
    assert any("rack r1: it may hold two of the three replicas" in each.summary for each in opened.warnings)
    with pytest.raises(Refused, match="rack r1 is no target: it may hold two"):
        refuse_what_makes_no_sense(DRILL, "r1", opened.cluster)


def test_a_drill_fails_a_rack_that_does_not_run_its_instance(tmp_path):
    cluster = cloud(tmp_path).cluster
    for seed in range(5):
        assert racks.choose(cluster, "", seed, ("cmp1",)) == ("ctl2", "cmp2")
    assert racks.choose(cluster, "r1", 0, ()) == ("ctl1", "cmp1")
    with pytest.raises(Refused, match="runs on cmp1"):
        racks.choose(cluster, "r1", 0, ("cmp1",))
    with pytest.raises(Refused, match="ctl1 is not a rack"):
        refuse_what_makes_no_sense(DRILL, "ctl1", cluster)


def test_a_rack_is_one_failure_and_needs_several_nodes():
    extent = Extent(DRILL, 12, 3)
    assert not extent.is_beyond
    assert not extent.blocks
    one_in_each = open_cluster(ROOT / "examples" / "three-controllers.yaml").cluster
    assert "needs a rack" in why_not_of(DRILL, one_in_each)


def test_the_shortest_round_trip_to_each_controller_counts():
    printed = ("0 0 10.0.0.1:44674 10.0.0.2:25672 cubic rtt:16.2/16.7 minrtt:12.5 snd_wnd:1\n"
               "0 0 10.0.0.1:3306 10.0.0.2:41000 cubic rtt:30.1/1.7 minrtt:12.1\n"
               "0 0 [::ffff:10.0.0.1]:2380 [::ffff:10.0.0.3]:5000 cubic rtt:9/1 minrtt:0.031\n"
               "0 0 10.0.0.1:22 10.0.0.3:5001 cubic\n")
    names = {"10.0.0.1": "ctl1", "10.0.0.2": "ctl2", "10.0.0.3": "ctl3"}
    assert latency.parse(printed, names) == {"ctl2": 12.1, "ctl3": 0.031}
