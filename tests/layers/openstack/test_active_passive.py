"""The active-passive APIs: their Pacemaker resources, and the steps before the first start."""

from __future__ import annotations

import json
from dataclasses import replace
from ipaddress import IPv4Address

import pytest

from fournines.blueprint.boot_disabled import Boot, parse_boot
from fournines.blueprint.requests import Run, RunInUnit
from fournines.blueprint.resources import LOAD_SERVICES, RESOURCES, Placed, Placements
from fournines.blueprint.snapshot import Snapshot
from fournines.cluster.notation import Wrong
from fournines.cluster.topology import Recovery, Vip
from fournines.errors import ClusterFileError
from fournines.formats import cib, systemd
from fournines.formats.pacemaker import Configuration
from fournines.layers.common.layer import Site
from fournines.layers.openstack import LAYER, health, procedures
from fournines.layers.openstack.services import chosen
from fournines.layers.openstack.services.keystone import records
from fournines.layers.openstack.spec import ApiSpec

from .sites import make_cluster, make_site

ALL = ("keystone", "glance", "cinder", "neutron", "ceilometer-central")
API_VIP = IPv4Address("192.168.42.103")
PATIENT = Recovery(30.0)   # long enough for fencing
NODES = ("ctl1", "ctl2", "ctl3")


class OneAtATime:
    """Settings of another layer whose pattern is active-passive."""

    pattern = "active-passive"
    max_connections = 0

    def __init__(self, vip: str) -> None:
        self.vip = vip
    rpc_virtual_host: str = "/"


def make_group(services: tuple[str, ...] = ALL, *, one_database: bool = False) -> Site:
    spec = ApiSpec(services=services, pattern="active-passive")   # type: ignore[arg-type]
    cluster = make_cluster(spec, ("host", "membership", "database", "messaging", "loadbalancer"))
    vips = {**cluster.vips, "api": Vip("api", API_VIP, "management"),
            "mysql": Vip("mysql", IPv4Address("192.168.42.104"), "management"),
            "rabbitmq": Vip("rabbitmq", IPv4Address("192.168.42.102"), "management")}
    others = {"database": OneAtATime("mysql"), "messaging": OneAtATime("rabbitmq")} if one_database else {}
    return make_site(replace(cluster, vips=vips, layers={**cluster.layers, **others}, recovery=PATIENT))


@pytest.fixture
def site() -> Site:
    return make_group()


def text(site: Site, path: str, node: str = "ctl2") -> str:
    (found,) = [item for item in LAYER.contribute(site).files[node] if item.path == path]
    return found.content.decode()


def test_the_resources_match_the_ha_guide_without_retired_services(site: Site) -> None:
    resources = site.exchange.service_resources
    assert [item.id for item in resources.primitives] == [
        "p_ip_api", "p_keystone", "p_glance-api", "p_cinder-api", "p_neutron-server",
        "p_ceilometer-agent-central"]
    assert [item.agent for item in resources.primitives[1:]] == [
        "ocf:openstack:keystone", "ocf:openstack:glance-api", "ocf:openstack:cinder-api",
        "ocf:openstack:neutron-server", "ocf:openstack:ceilometer-agent-central"]


def test_services_follow_the_vip_and_keystone_starts_first(site: Site) -> None:
    resources = site.exchange.service_resources
    services = [item.id for item in resources.primitives[1:]]
    assert resources.groups == ()
    assert [(each.resource, each.with_resource, each.score) for each in resources.colocations] == [
        (name, "p_ip_api", "INFINITY") for name in services]
    orders = {(each.first, each.then): each.kind for each in resources.orders}
    assert orders == {**{("p_ip_api", name): "Mandatory" for name in services},
                      **{("p_keystone", name): "Optional" for name in services[1:]}}


def test_no_service_is_load_balanced_or_started_by_systemd(site: Site) -> None:
    assert site.exchange.listeners == ()
    assert LAYER.contribute(site).services == ()
    for service in chosen(site.cluster):
        for unit in service.units:
            document = systemd.parse(text(site, f"/etc/systemd/system/{unit}"))
            assert [section.name for section in document.sections] == ["Unit", "Service"]
            assert "Restart" not in {entry.key for entry in document.sections[1].entries}


def test_the_cib_contains_no_secret(site: Site) -> None:
    written = cib.emit(Configuration(resources=site.exchange.service_resources))
    assert "p_keystone" in written
    assert not [name for name, value in site.secrets.items() if value in written]


def test_every_service_listens_on_the_vip_and_reaches_the_others_there(site: Site) -> None:
    assert f"http-socket = {API_VIP}:5000" in text(site, "/etc/keystone/fournines-uwsgi.ini")
    assert f"http-socket = {API_VIP}:8776" in text(site, "/etc/cinder/fournines-uwsgi.ini")
    assert f"http-socket = {API_VIP}:9696" in text(site, "/etc/neutron/fournines-uwsgi.ini")
    assert f"bind_host = {API_VIP}" in text(site, "/etc/glance/glance-api.conf")
    for path in ("/etc/glance/glance-api.conf", "/etc/cinder/cinder.conf", "/etc/neutron/neutron.conf",
                 "/etc/ceilometer/ceilometer.conf"):
        assert f"auth_url = http://{API_VIP}:5000/v3" in text(site, path)
    assert text(site, "/etc/neutron/neutron.conf", "ctl1") == text(site, "/etc/neutron/neutron.conf", "ctl2")


def test_of_the_services_only_ceilometer_has_the_admin_role(site: Site) -> None:
    """Cinder lists the volumes of every project to an administrator only."""
    desired = json.loads(records.apply_request(site, site.cluster.node("ctl1")).stdin)
    roles = {user["name"]: user["role"] for user in desired["users"]}
    assert roles == {"glance": "service", "cinder": "service", "neutron": "service", "ceilometer": "admin",
                     "drills": "member", "fournines": "admin"}
    assert set(desired["roles"]) == set(roles.values())


@pytest.mark.parametrize(("service", "processes"), [("keystone", 8), ("cinder", 4), ("neutron", 4)])
def test_each_process_serves_one_request_at_a_time(site: Site, service: str, processes: int) -> None:
    """eventlet's locks can deadlock two threads."""
    told = text(site, f"/etc/{service}/fournines-uwsgi.ini").splitlines()
    assert {"threads = 1", f"processes = {processes}"} <= {*told}


def test_an_active_passive_database_and_broker_use_their_own_vips() -> None:
    site = make_group(one_database=True)
    config = text(site, "/etc/cinder/cinder.conf")
    assert "@192.168.42.104:3306/cinder" in config
    assert "wsrep" not in config
    assert "@192.168.42.102:5672/" in config
    assert "rabbit_quorum_queue" not in config
    assert "rabbit_interval_max = 1\n" in config   # there is no other broker to try
    (migrate,) = [step for step in procedures.steps(site) if step.name == "api: migrate the schema of cinder"]
    (command,) = migrate.do["ctl1"]
    assert isinstance(command, RunInUnit)
    assert "@192.168.42.104:3306/cinder" in command.env["OS_DATABASE__CONNECTION"]


def test_the_agents_are_shipped_for_the_services_that_run(site: Site) -> None:
    paths = {item.path for item in LAYER.contribute(make_group(("keystone",))).files["ctl1"]}
    agents = {path for path in paths if path.startswith("/usr/lib/ocf/resource.d/")}
    assert agents == {"/usr/lib/ocf/resource.d/openstack/keystone"}
    assert "/usr/lib/ocf/lib/openstack/fournines/on_node/ocf/agents/keystone.py" in paths
    every = {item.path for item in LAYER.contribute(site).files["ctl1"]}
    assert {f"/usr/lib/ocf/resource.d/openstack/{service.agent}" for service in chosen(site.cluster)} <= every


def test_tables_and_the_administrator_come_before_the_first_start(site: Site) -> None:
    steps = {step.name: step for step in procedures.steps(site)}
    assert set(site.exchange.before_service_resources) == {
        "api: leave the services to Pacemaker", procedures.BOOTSTRAP,
        *(f"api: migrate the schema of {name}" for name in ("keystone", "glance", "cinder", "neutron"))}
    assert set(site.exchange.before_service_resources) <= set(steps)


def test_records_are_created_after_keystone_restarts_and_before_the_others(site: Site) -> None:
    steps = {step.name: step for step in procedures.steps(site)}
    restarts = {name: step.needs for name, step in steps.items() if name.startswith("api: restart ")}
    keystone = "api: restart p_keystone"
    assert restarts.pop(keystone) == (LOAD_SERVICES,)
    assert steps[procedures.RECORD].needs == (keystone, "api: create the administrator")
    assert len(restarts) == 4
    assert set(restarts.values()) == {(procedures.RECORD,)}


def placed(**where: str) -> Snapshot:
    """A snapshot in which each node reports where p_keystone runs."""
    nodes = {node: Placements(**{name: value for name, value in {
        "node": node, "quorate": True, "dc": "ctl1", "online": NODES, "offline": (),
        "placed": tuple(Placed("p_keystone", holder, "Started") for holder in said.split())}.items()
        if name in Placements.__dataclass_fields__}) for node, said in where.items()}
    return Snapshot({node: {RESOURCES: value} for node, value in nodes.items()}, {})


@pytest.mark.parametrize(("holders", "holds"), [("ctl2", True), ("", False), ("ctl1 ctl2", False)])
def test_a_service_that_runs_nowhere_or_twice_is_found(site: Site, holders: str, holds: bool) -> None:
    (once,) = [item for item in health.invariants(site) if item.name == "exactly one node runs keystone"]
    assert once.holds.evaluate(placed(ctl1=holders, ctl2=holders, ctl3=holders), "ctl1").truth is holds


def test_each_service_is_restarted_when_any_of_its_files_changes(site: Site) -> None:
    steps = {step.name: step for step in procedures.steps(site)}
    probes = {probe.name: probe for probe in health.probes(site)}
    for service in chosen(site.cluster):
        assert f"api: restart p_{service.agent}" in steps
        asked = probes[f"api.configuration.{service.name}"].requests["ctl2"]
        assert isinstance(asked, Run)
        units, *files = asked.argv[4:]
        assert units.split() == list(service.units)
        assert files == [item.path for item in service.files(site, site.cluster.node("ctl2"))]


def test_the_boot_probe_is_parsed() -> None:
    states = {"a.service": "enabled", "b.service": "static", "c.service": "disabled"}
    reply = {unit: {"enabled": state, "active": "inactive"} for unit, state in states.items()}
    assert parse_boot(reply) == Boot(("a.service",))


def test_invalid_combinations_are_refused() -> None:
    with pytest.raises(Wrong, match="may run on one node only"):
        ApiSpec(services=("keystone", "ceilometer-central"))
    spec = ApiSpec(pattern="active-passive")
    without = make_cluster(spec, ("database", "loadbalancer"))
    lost = make_cluster(ApiSpec(pattern="active-passive", vip="public"),
                        ("database", "loadbalancer", "membership"))
    several = make_cluster(spec, ("database", "membership"))
    for cluster, said in ((without, "needs the layer membership"), (lost, "no such VIP"),
                          (several, "needs the layer loadbalancer")):
        with pytest.raises(ClusterFileError) as refused:
            make_site(replace(cluster, recovery=PATIENT))
        assert [said in finding.summary for finding in refused.value.findings] == [True]


@pytest.mark.parametrize(("service", "said"), [
    ("heat", "the service heat has no resource agent"),
    ("neutron", "the service neutron with the layer ovn has no resource agent")])
def test_a_service_without_a_resource_agent_is_refused(service: str, said: str) -> None:
    site = make_group(("keystone",))
    spec = ApiSpec(services=("keystone", service), pattern="active-passive")
    cluster = replace(site.cluster, release="2025.1", distro="debian13",
                      layers={**site.cluster.layers, "api": spec})
    with pytest.raises(ClusterFileError) as refused:
        LAYER.exchange(cluster, site.timers)
    (finding,) = refused.value.findings
    assert finding.summary.startswith(said)
