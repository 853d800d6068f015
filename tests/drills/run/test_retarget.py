"""Redirecting drills with ``--on``, and the targets that are refused."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from fournines.cluster.file import load
from fournines.cluster.topology import Cluster
from fournines.drills.catalog import DRILLS
from fournines.drills.model.drill import Target
from fournines.drills.model.extent import Extent
from fournines.drills.run.retarget import ROLES, redirected, refuse_what_makes_no_sense, target_of
from fournines.drills.run.series import Planned, seeds
from fournines.errors import Refused
from fournines.layers import SPECS

EXAMPLES = Path(__file__).parents[3] / "examples"
THREE, PAIR, GROUPS, ARBITRATED = (
    load(EXAMPLES / f"{name}.yaml", SPECS)
    for name in ("three-controllers", "guide-two-node-zed", "three-node-active-passive-zed",
                 "two-node-arbitrator"))


@pytest.mark.parametrize(("target", "counts"), [
    (Target.MINORITY, [0, 0, 1, 1, 2]), (Target.MAJORITY, [1, 2, 2, 3, 3]), (Target.ALL, [1, 2, 3, 4, 5]),
    (Target.ONE, [1, 1, 1, 1, 1])])
def test_a_majority_is_more_than_half(target: Target, counts: list[int]) -> None:
    assert [target.how_many(controllers) for controllers in range(1, 6)] == counts


def test_active_active_drills_accept_every_role() -> None:
    for name in ("kill-keystone", "kill-broker", "power-off-vip-holder", "partition-halves",
                 "wrong-password-of-keystone"):
        for role in ROLES.keys() - {"gateway"}:   # it needs the ovn layer
            refuse_what_makes_no_sense(DRILLS[name], role, THREE)


def test_a_redirected_drill_has_its_own_name_and_prediction() -> None:
    drill = DRILLS["power-off-vip-holder"]
    some = {named: redirected(drill, named, THREE)
            for named in ("minority", "majority", "vip-holder", "ctl2", "")}
    assert (some["majority"].name, some["majority"].chain) == ("power-off-vip-holder-on-majority", "")
    assert (some["minority"].chain, some["minority"].lower_holds) == (drill.chain, False)
    assert some["vip-holder"] == some["ctl2"] == some[""] == drill
    assert target_of(drill, "ctl2") is None


def test_a_seed_is_shown_only_if_it_matters() -> None:
    drill = DRILLS["power-off-vip-holder"]
    assert [seeds([Planned(drill, named, 7)]) for named in ("", "ctl1", "all", "majority", "one")] == [
        "", "", "", "7", "7"]


@pytest.mark.parametrize(("name", "named", "cluster", "why", "hint"), [
    ("kill-keystone", "ctl9", THREE, "ctl9 is not a controller", "a role: writer"),
    ("kill-database-writer", "all", PAIR, "active-passive service", "leave --on out"),
    ("full-disk-of-broker", "majority", PAIR, "active-passive service", "leave --on out"),
    ("hang-disk-of-broker", "all", PAIR, "active-passive service", "leave --on out"),
    ("kill-glance", "all", GROUPS, "active-passive service", "leave --on out"),
    ("kill-neutron-l3", "one", GROUPS, "active-passive service", "leave --on out"),
    ("kill-qnetd", "all", ARBITRATED, "targets the arbitrator", "leave --on out"),
    ("power-off-vip-holder", "minority", PAIR, "2 controllers have no minority", "--on one"),
    ("power-off-vip-holder", "leader", ARBITRATED, "it has no layer messaging", "node1, node2"),
    ("power-off-two", "all", THREE, "already has more than one fault", "--on one"),
    ("rolling-restart-of-keystone", "majority", THREE, "already has more than one fault", "ctl1"),
    ("partial-partition", "majority", THREE, "separates one controller from one other", "ctl1"),
    ("detach-disks-of-other-side", "all", PAIR, "detaches the disks of one node", "--on one")])
def test_an_invalid_target_is_refused_with_a_remedy(name: str, named: str, cluster: Cluster, why: str,
                                                    hint: str) -> None:
    with pytest.raises(Refused, match=why) as refusal:
        refuse_what_makes_no_sense(DRILLS[name], named, cluster)
    assert hint in refusal.value.hint


def test_a_controller_named_like_a_role_is_refused() -> None:
    odd = replace(THREE, nodes=(replace(THREE.nodes[0], name="writer"), *THREE.nodes[1:]))
    with pytest.raises(Refused, match="writer is a role, and the name of a controller"):
        refuse_what_makes_no_sense(DRILLS["kill-keystone"], "writer", odd)


def test_both_machines_of_a_pair_can_be_targets() -> None:
    refuse_what_makes_no_sense(DRILLS["power-off-database-writer"], "all", PAIR)


@pytest.mark.parametrize(("name", "targets", "controllers", "beyond", "blocks"), [
    ("power-off-all", 1, 3, False, False), ("power-off-all", 1, 2, False, False),
    ("power-off-all", 2, 3, True, True), ("power-off-all", 2, 2, True, True),
    ("power-off-all", 2, 5, True, False), ("power-off-all", 2, 4, True, True),
    ("power-off-two", 1, 3, True, True), ("power-off-two", 1, 5, True, False),
    ("kill-keystone", 1, 3, False, False), ("kill-keystone", 3, 3, True, False),
    ("power-off-with-fencing-unreachable", 1, 2, False, True)])
def test_the_recovery_target_applies_to_one_failure(name: str, targets: int, controllers: int, beyond: bool,
                                                    blocks: bool) -> None:
    """Crashed processes are restarted, but too many machines may be off.

    A different second fault is no second loss.
    """
    extent = Extent(DRILLS[name], targets, controllers)
    assert (extent.is_beyond, extent.blocks) == (beyond, blocks)
