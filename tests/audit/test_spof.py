"""Single and double points of failure, and their remedies."""

from __future__ import annotations

import json
from dataclasses import replace
from itertools import combinations
from pathlib import Path
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from fournines import cli
from fournines.audit.spof.analysis import WeakPoints, weak_points
from fournines.audit.spof.cuts import cuts
from fournines.audit.spof.model import HYPERVISORS, VIP, Component, model_of
from fournines.audit.spof.state import Impact, outcomes
from fournines.audit.views.spof_picture import picture
from fournines.cluster.specs import Database, Membership
from fournines.cluster.topology import Cluster
from fournines.operations.context import open_cluster

EXAMPLE = Path(__file__).parents[2] / "examples" / "three-controllers.yaml"
EVERY = ("the database", "messaging", "the cache", "the address of clients", "images", "keystone", "glance")
CLUSTERED = ("the database", "messaging", "images", "keystone", "glance")


@pytest.fixture
def cluster() -> Cluster:
    return open_cluster(EXAMPLE).cluster


def placed(cluster: Cluster, **domains: str) -> Cluster:
    """``ctl1="rack=r9 power=a+b"`` changes domains of a node."""
    nodes = tuple(replace(node, domains={**node.domains, **dict(
        pair.split("=") for pair in domains.get(node.name, "").split())}) for node in cluster.nodes)
    return replace(cluster, nodes=nodes)


def passive(cluster: Cluster, *agents: str) -> Cluster:
    fencing = tuple(SimpleNamespace(agent=agent, nodes={}, acts_within="") for agent in agents)
    layers = {**cluster.layers, "database": Database(pattern="active-passive"),
              "membership": Membership(fencing=fencing)}
    return replace(cluster, layers=layers)


def singles(found: WeakPoints) -> dict[str, tuple[str, tuple[str, ...], str]]:
    return {str(single.cut.components[0]): (single.cut.outcome.name, single.cut.services,
                                            single.remedy.what if single.remedy else "")
            for single in found.singles}


def test_the_examples_only_single_points_are_its_switches(cluster: Cluster) -> None:
    found = weak_points(cluster)
    assert {name: each[:2] for name, each in singles(found).items()} == {
        "switch sw-a": ("DOWN", EVERY), "switch sw-b": ("DOWN", CLUSTERED)}
    assert "add a second switch to network management" in singles(found)["switch sw-a"][2]
    (pairs,) = found.pairs
    assert [line[-1].name for line in pairs.lines] == ["r1", "r2", "r3"]
    assert pairs.services == CLUSTERED


def test_a_domain_with_two_of_three_voters_is_a_single_point(cluster: Cluster) -> None:
    found = singles(weak_points(placed(cluster, ctl2="rack=r1 power=pdu-a")))
    assert found["rack r1"] == ("DOWN", CLUSTERED, "move ctl1 from r1 to another rack")
    assert found["power pdu-a"] == ("DOWN", CLUSTERED, "give ctl1 a second power feed (power: pdu-a+OTHER)")
    two_feeds = singles(weak_points(placed(cluster, ctl1="power=a+b", ctl2="power=a+b", ctl3="power=a+b")))
    assert not any(name.startswith("power") for name in two_feeds)


def test_a_failed_inter_switch_link_gives_two_vip_holders(cluster: Cluster) -> None:
    parted = placed(cluster, ctl1="switch=t1", ctl2="switch=t1", ctl3="switch=t2")
    found = singles(weak_points(parted))
    assert found["the connection between t1 and t2"] == (
        "TWICE", ("the address of clients",), "connect every node to all of these switches (switch: t1+t2)")


@pytest.mark.parametrize(("agents", "stuck"), [
    (("fence_redfish",),
     {"the power supply of ctl1", "the power supply of ctl2", "power pdu-a", "power pdu-b",
                          "rack r1", "rack r2"}),
    (("fence_redfish", "fence_apc"), {"power pdu-a", "power pdu-b", "rack r1", "rack r2"}),
    (("fence_redfish", "fence_sbd"), set()),
    ((),
     {"ctl1", "ctl2", "the power supply of ctl1", "the power supply of ctl2", "power pdu-a", "power pdu-b",
          "rack r1", "rack r2"}),
])
def test_fencing_that_fails_with_its_node_needs_manual_recovery(
    cluster: Cluster, agents: tuple[str, ...], stuck: set[str],
) -> None:
    found = singles(weak_points(passive(cluster, *agents)))
    assert {name for name, each in found.items() if each[0] == "STUCK"} == stuck


def test_a_resource_leaves_a_node_without_a_client_link(cluster: Cluster) -> None:
    """It moves if another member reaches a peer. Two failed links of three are too many."""
    found = weak_points(passive(cluster, "fence_sbd"))
    assert {name for name, each in singles(found).items() if "the database" in each[1]} == {"switch sw-a"}
    links = {str(component) for pair in found.pairs if pair.outcome is Impact.DOWN for line in pair.lines
             for component in line if component.kind == "link"}
    assert {"the link of ctl1 to management", "the link of ctl2 to management"} <= links


def test_of_two_nodes_each_goes_on_alone_if_it_can_fence_the_other(cluster: Cluster) -> None:
    two = replace(passive(cluster, "fence_sbd"), nodes=cluster.nodes[:2],
                  layers={key: value for key, value in passive(cluster, "fence_sbd").layers.items()
                          if key in ("database", "membership")})
    found = singles(weak_points(two))
    links = {"the link of ctl1 to management", "the link of ctl2 to management"}
    assert set(found) == {"switch sw-a", *links}
    assert {found[link][2] for link in links} == {
        "name the management network's gateway, so that nodes can detect their own link failure "
        "(gateway: ADDRESS)"}
    unfenced = replace(two, layers={**two.layers, "membership": Membership(fencing=())})
    parted = placed(unfenced, ctl1="switch=a", ctl2="switch=b")
    assert singles(weak_points(parted))["the connection between a and b"][0] == "TWICE"


def test_with_a_gateway_one_link_of_two_nodes_may_fail(cluster: Cluster) -> None:
    asking = open_cluster(EXAMPLE.with_name("guide-two-node.yaml")).cluster
    assert set(singles(weak_points(asking))) == {"switch sw-a"}
    of_two = [{*map(str, cut.components)} for cut in cuts(model_of(asking)) if len(cut.components) == 2]
    assert {"gateway 192.168.42.1", "the link of node1 to management"} in of_two


def test_a_remedy_is_one_after_which_the_cut_is_gone(cluster: Cluster) -> None:
    found = singles(weak_points(passive(cluster, "fence_redfish")))
    assert "a switched PDU" in found["the power supply of ctl1"][2]
    assert found["power pdu-a"][2] == "give ctl1 a second power feed (power: pdu-a+OTHER)"
    assert "SBD" in found["rack r1"][2]


def test_all_replicas_in_one_room_can_be_lost(cluster: Cluster) -> None:
    one_room = placed(cluster, ctl1="room=a", ctl2="room=a", ctl3="room=a")
    lost = [single.cut for single in weak_points(one_room).singles if single.cut.outcome is Impact.LOST]
    assert [(str(cut.components[0]), cut.services) for cut in lost] == [
        ("room a", ("the database", "messaging", "images"))]


@pytest.mark.parametrize("changed", [{}, {"ctl2": "rack=r1"}, {"ctl3": "switch=x power=pdu-a+pdu-b"}])
def test_cuts_are_minimal_and_complete(cluster: Cluster, changed: dict[str, str]) -> None:
    """Compare with brute force over every set of up to three failures."""
    model = model_of(placed(cluster, **changed))
    found = cuts(model, 3)
    for size in (1, 2, 3):
        for chosen in combinations(model.components, size):
            harmed = {service: outcome for service, outcome in outcomes(model, frozenset(chosen)).items()
                      if outcome is not Impact.UP}
            for service, outcome in harmed.items():
                assert any(cut.key <= {*chosen} and service in cut.services
                           and cut.outcome.rank >= outcome.rank
                           for cut in found)
    for cut in found:
        for service in cut.services:
            assert outcomes(model, cut.key)[service] is cut.outcome
            for component in cut.components:
                assert outcomes(model, cut.key - {component})[service].rank < cut.outcome.rank


def test_the_picture_marks_single_points(cluster: Cluster) -> None:
    drawn = picture("a<b", weak_points(cluster))
    root = ElementTree.fromstring(drawn)   # noqa: S314  our own
    titles = [element.text or "" for element in root.iter("{http://www.w3.org/2000/svg}title")]
    assert len(titles) == len([each for each in model_of(cluster).components if each.kind != "link"])
    assert [title for title in titles if ": alone: " in title] == [
        f"switch {name}: alone: outage until repaired ({', '.join(services)})".replace(VIP, "the VIP")
        for name, services in (("sw-a", EVERY), ("sw-b", CLUSTERED))]


def test_the_command_prints_single_points_and_fails(
    capsys: pytest.CaptureFixture[str], tmp_path: Path,
) -> None:
    drawn = tmp_path / "a.svg"
    assert cli.run(["audit", str(EXAMPLE), "--spof", "--picture", str(drawn)]) == 1
    out = capsys.readouterr().out
    assert out.startswith("switch sw-a fails: outage until repaired (all services)\n  cheapest remedy: add")
    assert drawn.read_text(encoding="utf-8").startswith("<svg")
    assert cli.run(["audit", str(EXAMPLE), "--spof", "--json"]) == 1
    assert len(json.loads(capsys.readouterr().out)["one"]) == 2
    assert cli.run(["audit", "/etc", "--spof"]) == 1
    assert "needs exactly one cluster file" in capsys.readouterr().err


def test_undeclared_domains_are_reported(cluster: Cluster) -> None:
    bare = replace(cluster, nodes=tuple(replace(node, domains={}) for node in cluster.nodes))
    assert weak_points(bare).unsaid == ("rack", "power")
    assert Component("rack", "r1") not in model_of(bare).components


@pytest.fixture
def cloud() -> Cluster:
    return open_cluster(EXAMPLE.with_name("cloud.yaml")).cluster


def affected(cluster: Cluster, *nodes: str) -> set[str]:
    failed = frozenset(Component("node", name) for name in nodes)
    return {name for name, impact in outcomes(model_of(cluster), failed).items() if impact is not Impact.UP}


def test_a_cloud_survives_any_node_and_computes_have_no_vote(cloud: Cluster) -> None:
    assert all(name.startswith("switch of ") for name in singles(weak_points(cloud)))
    assert affected(cloud, "cmp1", "cmp2") == {HYPERVISORS}
    assert affected(cloud, "ctl1", "cmp1") == set()
    without_quorum = affected(cloud, "ctl1", "ctl2")
    assert without_quorum >= {"etcd", "the OVN databases", "the Ceph monitors", "ceph", "cinder", HYPERVISORS}
    assert "floating IPs" not in without_quorum


def test_ceph_survives_storage_nodes_of_one_rack_but_not_of_two(cloud: Cluster) -> None:
    like = cloud.node("cmp1")
    added = [replace(like, name=f"osd{rack}{number}", roles=("storage",), domains={"rack": f"r{rack}"})
             for rack in (1, 2) for number in (1, 2)]
    larger = replace(cloud, nodes=(*cloud.nodes, *added))
    assert affected(larger, "osd11", "osd12") == set()
    assert affected(larger, "osd11", "osd21") == {"ceph", "glance", "nova", "cinder", HYPERVISORS}


def test_gnocchi_and_what_calls_it_need_ceph() -> None:
    everything = open_cluster(EXAMPLE.with_name("everything.yaml")).cluster
    down = affected(everything, "sto1", "sto2")
    assert down >= {"ceph", "gnocchi", "aodh", "ceilometer"}
    assert not down & {"keystone", "neutron"}


@pytest.mark.parametrize(("racks", "expected"), [(1, {("row a",), ("rack c0",)}),
                                                 (2, {("row a",), ("rack c0", "rack c1")}),
                                                 (50, {("row a",)})])
def test_a_thousand_computes_are_represented_by_a_few(cloud: Cluster, racks: int,
                                                      expected: set[tuple[str, ...]]) -> None:
    like = cloud.node("cmp1")
    computes = [replace(like, name=f"cmp{number}", domains={"rack": f"c{number % racks}", "row": "a"})
                for number in range(1000)]
    model = model_of(replace(cloud, nodes=(*cloud.controllers, *computes)))
    assert len(model.nodes) < 20
    assert {tuple(map(str, cut.components)) for cut in cuts(model)
            if cut.services == (HYPERVISORS,)} == expected
