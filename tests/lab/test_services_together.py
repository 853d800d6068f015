"""The APIs with their VIP, and on Zed the network controller, as Pacemaker groups."""

from __future__ import annotations

import pytest

from fournines.engine.compile import exchange
from fournines.layers import LAYERS
from fournines.layers.linuxbridge.artifacts import AGENTS as NETWORK_AGENTS
from fournines.layers.linuxbridge.artifacts import CONFIG
from fournines.operations.context import open_cluster
from lab.agents_on_node import given, in_maintenance, runs_the_real_service
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.router import make_router

pytestmark = [pytest.mark.on_lab("groups"), pytest.mark.only_on("2026.2", "zed")]
on_zed = pytest.mark.only_on("zed")

NODES = ("node1", "node2", "node3")
API = ("p_ip_api", "p_keystone", "p_glance-api", "p_cinder-api")
ZED_API = (*API, "p_neutron-server", "p_ceilometer-agent-central")
NETWORK = tuple(agent.resource for agent in NETWORK_AGENTS)
AGENTS = {"keystone": API, "glance-api": API, "cinder-api": API,
          "neutron-server": ZED_API, "ceilometer-agent-central": ZED_API,
          "neutron-linuxbridge-agent": NETWORK, "neutron-agent-l3": NETWORK, "neutron-agent-dhcp": NETWORK,
          "neutron-metadata-agent": NETWORK}

TAKEOVER_S = 300.0


def case(group: tuple[str, ...], *values: object, name: str | None = None):
    """The parameters of a test of that group. Zed runs only the groups that no other release has."""
    return pytest.param(*values, id=name, marks=pytest.mark.only_on("2026.2") if group == API else on_zed)


def where(plane: ControlPlane, together: tuple[str, ...], survivor: str = NODES[0]) -> str:
    """The node that runs all of these resources, or empty if no single node does."""
    told = on(plane.lab, survivor, "sh", "-c",
              'for each; do crm_resource --resource "$each" --locate; done',
              "sh", *together)
    nodes = [line.rpartition(": ")[2].split()[0] for line in told.splitlines() if " is running on: " in line]
    return nodes[0] if len(nodes) == len(together) and len({*nodes}) == 1 else ""


def taken_over(plane: ControlPlane, together: tuple[str, ...], lost: str) -> str:
    """Wait until another node than ``lost`` runs all of them, and return it."""
    (survivor, *_) = [name for name in NODES if name != lost]
    eventually(lambda: where(plane, together, survivor) not in ("", lost),
               f"another node has {', '.join(together)}", TAKEOVER_S)
    return where(plane, together, survivor)


def test_every_invariant_holds_and_a_second_apply_changes_nothing(plane: ControlPlane, release: str) -> None:
    assert "invariants hold" in plane.wait_healthy().out
    plane.assert_no_plan()
    for group in (ZED_API, NETWORK) if release == "zed" else (API,):
        assert where(plane, group)


def test_pacemaker_finds_nothing_wrong(plane: ControlPlane) -> None:
    assert on(plane.lab, "node1", "sh", "-c", "crm_verify --live-check --verbose 2>&1") == ""


@pytest.mark.only_on("2026.2")
def test_a_plan_names_only_the_resources_that_change(plane: ControlPlane) -> None:
    on(plane.lab, "node1", "crm_resource", "--resource", "p_keystone", "--meta",
       "--set-parameter", "priority", "--parameter-value", "1")
    plan = plane.run("plan")
    assert plane.run("apply").code == 0
    assert "differs" in plan.out
    assert "left over" not in plan.out
    plane.wait_healthy()
    plane.assert_no_plan()


@pytest.mark.parametrize("agent", [case(group, agent) for agent, group in AGENTS.items()])
def test_an_agent_runs_the_real_service(plane: ControlPlane, agent: str) -> None:
    node = where(plane, AGENTS[agent])
    with in_maintenance(plane, node):
        runs_the_real_service(plane.lab, node, agent, given(plane, agent))
    plane.wait_healthy()


@pytest.mark.parametrize(("agent", "resource", "key", "file", "other"), [
    case(API, "cinder-api", "p_cinder-api", "transport_url", "/etc/cinder/cinder.conf", "p_keystone"),
    case(ZED_API, "neutron-server", "p_neutron-server", "state_path", "/etc/neutron/neutron.conf",
         "p_keystone"),
    case(NETWORK, "neutron-agent-dhcp", "p_neutron-dhcp-agent", "enable_isolated_metadata",
         "/etc/neutron/dhcp_agent.ini", "p_neutron-l3-agent")])
def test_one_apply_rewrites_a_file_and_restarts_its_service(
        plane: ControlPlane, agent: str, resource: str, key: str, file: str, other: str) -> None:
    node = where(plane, AGENTS[agent])
    (unit, *_) = given(plane, agent)["unit"].split()
    running = ("systemctl", "show", "--property=MainPID", "--value", unit)
    before = on(plane.lab, node, *running)
    on(plane.lab, node, "sed", "-i", f"s/^{key}/# by hand\\n{key}/", file)
    plan = plane.run("plan")
    assert "write files" in plan.out
    assert f"restart {resource}" in plan.out
    assert f"restart {other}" not in plan.out
    assert plane.run("apply").code == 0
    assert on(plane.lab, node, *running) not in ("0", before)
    plane.wait_healthy()
    plane.assert_no_plan()


@pytest.mark.parametrize(("agent", "signal"), [case(API, "keystone", "KILL"), case(API, "glance-api", "STOP"),
                                               case(NETWORK, "neutron-linuxbridge-agent", "STOP")])
def test_only_the_service_that_hangs_or_dies_is_restarted(plane: ControlPlane, agent: str,
                                                          signal: str) -> None:
    def processes() -> dict[str, str]:
        told = on(plane.lab, node, "systemctl", "show", "--property=MainPID", "--value", *units)
        return dict(zip(units, told.split(), strict=True))

    together = AGENTS[agent]
    node = where(plane, together)
    opened = open_cluster(plane.file)
    primitives = exchange(opened.cluster, opened.timers, LAYERS).service_resources.primitives
    units = [unit for each in primitives if each.id in together
             for unit in each.parameters.get("unit", "").split()]
    (unit, *_) = given(plane, agent)["unit"].split()
    before = processes()
    on(plane.lab, node, "systemctl", "kill", f"--signal={signal}", unit)
    eventually(lambda: processes()[unit] not in ("0", before[unit]), "another process has taken its place",
               TAKEOVER_S)
    plane.wait_healthy()
    after = processes()
    assert {name for name in units if after[name] != before[name]} == {unit}


@pytest.mark.parametrize("together", [case(API, API, name="api"), case(ZED_API, ZED_API, name="all-apis"),
                                      case(NETWORK, NETWORK, name="network")])
def test_a_group_fails_over_when_its_node_loses_power(plane: ControlPlane,
                                                      together: tuple[str, ...]) -> None:
    lost = where(plane, together)
    before = len(plane.lab.bmc.actions())
    plane.lab.machine(lost).power_off()
    taken_over(plane, together, lost)
    assert {action.node for action in plane.lab.bmc.actions()[before:]} == {lost}   # and was fenced first
    plane.wait_healthy()
    plane.assert_no_plan()


@on_zed
def test_new_settings_keep_routers_running(plane: ControlPlane) -> None:
    """All agents restart, and their namespaces stay."""
    def seen(*what: str) -> str:
        return on(plane.lab, node, *what)

    units = (agent.unit for agent in NETWORK_AGENTS)
    processes = ("systemctl", "show", "--property=MainPID", "--value", *units)
    made = ("sh", "-c", "stat --format='%n %i' /run/netns/*")
    router = make_router(plane, str(open_cluster(plane.file).cluster.vips["api"].address))
    node = where(plane, NETWORK)
    eventually(lambda: router.answers(plane.lab, node), "the router answers", TAKEOVER_S)
    before, namespaces = seen(*processes).split(), seen(*made)
    seen("sed", "-i", "1i # by hand", CONFIG)
    assert plane.run("apply").code == 0
    assert not {"0", *before} & {*seen(*processes).split()}
    assert router.answers(plane.lab, node)
    assert (where(plane, NETWORK), seen(*made)) == (node, namespaces)
    plane.wait_healthy()


@on_zed
def test_a_router_fails_over_with_the_network_controller(plane: ControlPlane) -> None:
    """Nothing stays on the old node, where it would answer for addresses in use elsewhere."""
    def answers(node: str) -> None:
        eventually(lambda: router.answers(plane.lab, node), f"the router answers on {node}", TAKEOVER_S)

    router = make_router(plane, str(open_cluster(plane.file).cluster.vips["api"].address))
    first = where(plane, NETWORK)
    answers(first)

    on(plane.lab, first, "crm_standby", "--node", first, "--update", "on")
    second = taken_over(plane, NETWORK, first)
    answers(second)
    assert not router.namespaces(plane.lab, first)
    on(plane.lab, first, "crm_standby", "--node", first, "--delete")
    plane.wait_healthy()

    plane.lab.machine(second).power_off()
    answers(taken_over(plane, NETWORK, second))
    plane.wait_healthy()


@pytest.mark.only_on("2026.2")
def test_the_passwords_of_a_group_are_rotated(plane: ControlPlane) -> None:
    before = plane.secrets()["api.glance.database"]
    plane.under_load("fournines rotate passwords")
    assert plane.secrets()["api.glance.database"] != before
    plane.assert_no_plan()
