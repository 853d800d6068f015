"""Every drill in the catalog has an undo, an observable effect and a valid chain."""

from __future__ import annotations

from dataclasses import asdict, replace
from pathlib import Path

import pytest

from fournines.blueprint.requests import Run
from fournines.cluster.file import load
from fournines.cluster.timers import derive
from fournines.cluster.timers.chains import ACTIVE_PASSIVE
from fournines.cluster.topology import Cluster
from fournines.drills.analysis.prediction import predicted
from fournines.drills.catalog import DRILLS, FAMILIES
from fournines.drills.faults import node_requests
from fournines.drills.faults.injection import Intervention, injection, undoing
from fournines.drills.faults.kinds import unreach_fencing, wrong_fencing_password
from fournines.drills.model.drill import SILENCING, Act, Drill, Effect, Target
from fournines.drills.model.settings import AMQP, KEYSTONE, SQL_NEW, SQL_STANDING, TCP
from fournines.drills.model.stored import parse
from fournines.drills.observe.roles import SINGLETONS
from fournines.drills.run import actions
from fournines.drills.run.preflight import why_not_of
from fournines.drills.run.retarget import ROLES
from fournines.errors import Refused
from fournines.layers import SPECS
from fournines.layers.drbd.spec import StorageSpec
from fournines.layers.openstack.services import SERVICES, chosen
from fournines.layers.pacemaker.spec import FencingDevice, MembershipSpec
from fournines.operations.context import open_cluster

EXAMPLES = Path(__file__).parents[3] / "examples"
CLUSTER, GUIDE, GROUPS, ARBITRATED = (
    load(EXAMPLES / f"{name}.yaml", SPECS)
    for name in ("three-controllers", "guide-two-node-zed", "three-node-active-passive-zed",
                 "two-node-arbitrator"))
WATCHED = replace(ARBITRATED, layers={**ARBITRATED.layers, "membership": MembershipSpec(
    fencing=(FencingDevice("fence_watchdog", level=2),))})
CLOUD = load(EXAMPLES / "cloud.yaml", SPECS)
EVERY = (CLUSTER, GUIDE, GROUPS, ARBITRATED, WATCHED, CLOUD, load(EXAMPLES / "everything.yaml", SPECS))
TIMERS = derive(CLUSTER)
UNDO = {Act.POWER_OFF: Act.POWER_ON, Act.FREEZE: Act.THAW, Act.THROTTLE: Act.UNTHROTTLE,
        Act.CUT: Act.PLUG_IN, Act.KILL: Act.START, Act.HANG: Act.CONTINUE, Act.STOP: Act.START,
        Act.RESTART: Act.START, Act.DROP: Act.ACCEPT, Act.BLACKHOLE: Act.ACCEPT, Act.LOSE: Act.ACCEPT,
        Act.DELAY: Act.HURRY, Act.LIMIT: Act.RELEASE, Act.MISCONFIGURE: Act.RESTORE,
        Act.EXPIRE_CERTIFICATE: Act.RESTORE, Act.FILL: Act.EMPTY,
        Act.SET_CLOCK: Act.CORRECT_CLOCK, Act.STANDBY: Act.ONLINE, Act.DETACH: Act.ATTACH,
        Act.SUSPEND: Act.RESUME, Act.UNREACH: Act.REACH, Act.UNMANAGE: Act.MANAGE,
        Act.FALSIFY: Act.RECTIFY, Act.RAISE_ALARM: Act.CLEAR_ALARM}
every = pytest.mark.parametrize("drill", DRILLS.values(), ids=DRILLS.keys())


def runs_in(drill: Drill, cluster: Cluster) -> bool:
    return not why_not_of(drill, cluster)


def injections(drill: Drill) -> list[tuple[Intervention, Intervention]]:
    """The injection and the undo of each of its faults."""
    cluster = next(each for each in EVERY if runs_in(drill, each))
    node = cluster.controllers[0].name
    made = [(fault, injection(fault, cluster, node)) for fault in drill.faults]
    return [(injected, undoing(fault, injected, "fournines-drill-x")) for fault, injected in made]


@every
def test_every_fault_has_an_undo_and_a_capability(drill: Drill) -> None:
    assert drill.fault.undo is UNDO[drill.fault.inject]
    assert drill.fault.needs
    assert all(fault.undo is UNDO[fault.inject] for fault in drill.faults)


@every
def test_an_undo_survives_serialization(drill: Drill) -> None:
    for _, undo in injections(drill):
        assert parse(Intervention, asdict(undo)) == undo


@every
def test_a_fault_inside_a_node_can_be_armed_there(drill: Drill) -> None:
    for injected, undo in injections(drill):
        if actions.is_outside(injected.act):
            continue
        assert node_requests.requests(injected)
        assert node_requests.requests(undo)
        assert node_requests.by_itself(undo)
        assert "{" not in injected.setting


@every
def test_its_chain_exists(drill: Drill) -> None:
    cluster = GUIDE if drill.pattern == ACTIVE_PASSIVE or drill.layer == "membership" else CLUSTER
    bounds = predicted(derive(cluster).chains, drill.chain, lower_holds=drill.lower_holds)
    assert bool(bounds) is bool(drill.chain)
    assert all(0 <= each.lower_s <= each.upper_s <= cluster.recovery.recover_within_s
               for each in bounds.values())


@every
def test_it_applies_to_an_example_cluster(drill: Drill) -> None:
    assert any(runs_in(drill, each) for each in EVERY)
    assert drill.fault.target is not Target.DATABASE_WRITER or drill.layer == "database"
    assert (drill.fault.effect in SILENCING) is (drill.fault.inject in (Act.POWER_OFF, Act.FREEZE))


def test_every_fault_target_and_effect_is_used() -> None:
    faults = [fault for drill in DRILLS.values() for fault in drill.faults]
    assert {fault.inject for fault in faults} == set(UNDO)
    assert {fault.target for fault in faults} | set(ROLES) == set(Target)
    assert {fault.effect for fault in faults} == set(Effect) - {Effect.NONE}


def test_two_nodes_have_active_passive_chains() -> None:
    """They include detection and fencing, and no election."""
    timers = derive(GUIDE)
    lost = predicted(timers.chains, DRILLS["power-off-vip-holder"].chain, lower_holds=True)
    assert set(lost) == {SQL_STANDING, SQL_NEW, AMQP}
    for bounds in lost.values():
        assert timers.seconds("corosync.token") <= bounds.lower_s < bounds.upper_s <= 30.0
    crashed = predicted(timers.chains, DRILLS["kill-database-writer"].chain, lower_holds=True)
    assert set(crashed) == {SQL_STANDING, SQL_NEW}
    assert all(each.lower_s == 0.0 for each in crashed.values())
    assert predicted(timers.chains, DRILLS["hang-broker"].chain, lower_holds=True) == {}
    components = {term.component for chain in timers.chains if chain.layer == "database"
                  for term in chain.terms}
    assert components == {"corosync", "pacemaker"}


def test_an_api_group_has_pacemaker_chains() -> None:
    """The APIs may run on another node, so there is no lower bound.

    Only the group's first service has a chain.
    """
    timers = derive(GROUPS)
    lost = predicted(timers.chains, DRILLS["power-off-vip-holder"].chain, lower_holds=True)
    assert set(lost) == {SQL_STANDING, SQL_NEW, AMQP, KEYSTONE, TCP}
    assert lost[KEYSTONE].lower_s == 0.0 < timers.seconds("corosync.token") < lost[KEYSTONE].upper_s <= 20.0
    assert predicted(timers.chains, DRILLS["kill-cinder"].chain, lower_holds=True) == {}
    assert predicted(timers.chains, DRILLS["hang-keystone"].chain, lower_holds=True) == {}
    everywhere = predicted(TIMERS.chains, DRILLS["kill-keystone"].chain, lower_holds=True)
    assert set(everywhere) == {KEYSTONE, *(f"{each.title} list" for each in SERVICES if each.listing)}


def test_drills_need_their_layers_and_services() -> None:
    def broken(cluster: Cluster) -> set[str]:
        return {name for name, drill in DRILLS.items() if runs_in(drill, cluster)}

    assert {"kill-cinder", "hang-neutron-l3", "stop-corosync-on-vip-holder"} <= broken(GROUPS)
    assert "swallow-keystone" in broken(CLUSTER)
    assert why_not_of(DRILLS["swallow-keystone"], GROUPS) == "needs an active-active api layer"
    assert not {"kill-cinder", "kill-ceilometer-central", "kill-neutron-l3"} & broken(CLUSTER)
    assert "kill-glance" in broken(CLUSTER)
    assert not {"kill-glance", "power-off-then-kill-haproxy", "kill-qdevice"} & broken(GUIDE)
    assert {"kill-qnetd", "hang-qdevice", "power-off-arbitrator"} <= broken(ARBITRATED)
    assert broken(WATCHED) - broken(ARBITRATED) == {"kill-sbd-on-vip-holder", "hang-sbd-on-vip-holder"}


def test_a_link_fault_involves_only_the_timers_of_that_network() -> None:
    def components(drill: str) -> set[str]:
        return {term.component for chain in TIMERS.chains if chain.fault == DRILLS[drill].chain
                for branch in chain.branches for term in branch.terms}

    management, replication = map(components, ("cut-management-of-vip-holder", "cut-replication-of-writer"))
    assert (management - replication, replication - management) == ({"vrrp"}, {"galera", "rabbitmq", "amqp"})


def test_fencing_is_blocked_at_the_devices_addresses() -> None:
    made = injection(DRILLS["power-off-with-fencing-unreachable"].beside, GUIDE, "node2")  # type: ignore[arg-type]
    assert str(made) == "block route to 192.168.42.254"
    (asked,) = node_requests.requests(made)
    assert isinstance(asked, Run)
    assert asked.argv[-1] == "192.168.42.254"
    with pytest.raises(Refused, match="no fencing device"):
        injection(unreach_fencing(Target.OTHER), CLUSTER, "ctl1")


def test_a_wrong_password_needs_a_fence_device() -> None:
    with pytest.raises(Refused, match="no fencing device with a password"):
        injection(wrong_fencing_password(Target.OTHER), CLUSTER, "ctl1")


def test_a_cut_without_names_affects_every_network() -> None:
    made = injection(DRILLS["cut-all-links-of-vip-holder"].fault, CLUSTER, "ctl2")
    assert made.networks == ("management", "replication")
    assert str(made) == "cut management and replication"


def test_a_partition_is_from_the_other_controllers_only() -> None:
    made = injection(DRILLS["asymmetric-partition"].fault, CLUSTER, "ctl1")
    assert made.peers == ("192.168.42.12", "192.168.42.13")
    both = injection(DRILLS["partition-halves"].fault, CLUSTER, "ctl1")
    assert both.peers == ("192.168.42.12", "192.168.42.13", "10.0.42.12", "10.0.42.13")


def test_a_partial_partition_is_from_one_of_the_others() -> None:
    made = injection(DRILLS["partial-partition"].fault, CLUSTER, "ctl2")
    assert made.peers == ("192.168.42.11", "10.0.42.11")


def test_every_process_fails_in_every_way() -> None:
    names = [drill.name.partition("-") for family in ("processes", "auxiliary", "pacemaker", "arbitrator")
             for drill in FAMILIES[family] if drill.fault.unit and not drill.beside]
    ways: dict[str, set[str]] = {}
    for way, _, process in names:
        ways.setdefault(process, set()).add(way)
    # Neither is stopped or started alone: glusterd runs one, and the other starts with Corosync.
    assert ways.pop("brick") == ways.pop("sbd-on-vip-holder") == {"kill", "hang"}
    assert all(found == {"kill", "hang", "stop", "restart"} for found in ways.values())
    assert {each.name for each in SERVICES} <= ways.keys()
    assert len(ways) >= 30


def test_injections_are_described_with_their_amounts() -> None:
    told = {name: str(injections(DRILLS[name])[0][0]) for name in (
        "lose-packets-of-vip-holder", "delay-packets-of-vip-holder", "starve-database-writer",
        "full-disk-of-broker", "clock-jumps-ahead", "full-disk-of-images", "kill-brick")}
    assert told == {
        "lose-packets-of-vip-holder": "lose (20 % of the packets to and from 192.168.42.12, "
                                      "192.168.42.13, 10.0.42.12, 10.0.42.13)",
        "delay-packets-of-vip-holder": "delay (by 200 ms, packets from 192.168.42.11)",
        "starve-database-writer": "limit mariadb.service (CPUQuota=2%)",
        "full-disk-of-broker": "fill /var/lib/rabbitmq/mnesia", "clock-jumps-ahead": "set clock (by 120 s)",
        "full-disk-of-images": "fill /srv/fournines/images",
        "kill-brick": "kill glusterfsd of glusterd.service"}


def test_disk_faults_target_the_drbd_mount() -> None:
    """Not a parent directory, which is on the root file system."""
    storage = GUIDE.spec(StorageSpec)
    assert storage is not None
    mounts = {volume.mount for volume in storage.resources}
    for name in ("full-disk-of-broker", "full-disk-of-database-writer", "hang-disk-of-broker",
                 "hang-disk-of-database-writer"):
        assert injection(DRILLS[name].fault, GUIDE, "node1").setting in mounts


def test_a_missing_network_is_refused() -> None:
    single = replace(CLUSTER, networks={"management": CLUSTER.networks["management"]})
    with pytest.raises(Refused, match="no network replication"):
        injection(DRILLS["cut-replication-of-writer"].fault, single, "ctl1")
    assert "needs the network replication" in why_not_of(DRILLS["cut-replication-of-writer"], single)
    cut = DRILLS["cut-management-of-vip-holder"]   # its only network
    assert not predicted(derive(single).chains, cut.chain, lower_holds=True)


@pytest.mark.parametrize("data", [{"act": "explode", "target": "ctl1"}, {"target": "ctl1"},
                                  {"act": "heal", "target": "ctl1", "networks": 5}])
def test_an_invalid_undo_is_refused(data: dict[str, object]) -> None:
    with pytest.raises(ValueError, match="act"):
        parse(Intervention, data)


def test_every_unit_and_role_of_the_cloud_has_a_drill() -> None:
    drills = [drill for drill in DRILLS.values() if runs_in(drill, CLOUD)]
    blueprint = open_cluster(EXAMPLES / "cloud.yaml").blueprint_with_placeholders()
    units = {unit for service in chosen(CLOUD) for unit in service.units}
    assert units <= {drill.fault.unit for drill in drills}
    assert not runs_in(DRILLS["kill-neutron-rpc"], CLOUD)
    singletons = {singleton.name for singleton in blueprint.singletons}
    for target in {drill.fault.target for drill in FAMILIES["cloud"]} - {Target.ONE}:
        assert SINGLETONS[target][0] in singletons
