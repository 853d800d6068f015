"""Ceilometer, Gnocchi and Aodh: what they share, and where samples and events go."""

from __future__ import annotations

import shlex
import subprocess

import pytest
from ruamel.yaml import YAML

from fournines.engine.environment import install
from fournines.errors import ClusterFileError
from fournines.lab.image.recipe import on_demand_packages
from fournines.layers.nova_compute import telemetry
from fournines.layers.openstack.services import aodh, gnocchi
from fournines.layers.openstack.services.ceilometer import agents as ceilometer_agents
from fournines.on_node.openstack.alarm_guard import is_allowed

from .optional import cloud, content, options

ALL = "gnocchi, aodh, ceilometer"
NOTIFYING = ("    workers: 1", "    notifications: true\n    workers: 1")


@pytest.fixture(scope="module")
def opened(tmp_path_factory):
    debug = ("tls: {}", "tls: {}\nconfig: {ceilometer: {DEFAULT: {debug: true}}}\n")
    return cloud(tmp_path_factory.mktemp("telemetry"), ALL, NOTIFYING, debug)


@pytest.fixture(scope="module")
def blueprint(opened):
    return opened.blueprint_with_placeholders()


def receivers(listed):
    return "    workers: 1", f"    alarm_receivers: [{listed}]\n    workers: 1"


def may_connect(blueprint, host, port):
    """It only evaluates the rules of the notifier's unit."""
    unit = content(blueprint, "ctl1", "/etc/systemd/system/aodh-notifier.service")
    return is_allowed(host, port, unit.partition("ALARM_RULES=")[2].partition('"')[0])


@pytest.mark.parametrize(("host", "port", "expected"), [
    ("192.168.52.101", 5671, True), ("192.168.52.101", 5000, True), ("192.168.52.101", 8004, True),
    ("172.24.4.150", 80, True), ("192.168.52.101", 2379, False), ("192.168.52.12", 8004, False),
    ("172.24.4.11", 80, False), ("127.0.0.1", 80, False), ("0.0.0.0", 80, False), ("::1", 80, False),  # noqa: S104
    ("::ffff:192.168.52.12", 80, False), ("169.254.0.1", 80, False), ("10.9.0.1", 443, False),
    ("100.128.0.1", 443, True)])
def test_alarms_reach_heat_floating_ips_and_public_addresses_only(blueprint, host, port, expected):
    assert may_connect(blueprint, host, port) is expected


def test_the_file_can_name_further_receivers(tmp_path):
    named = cloud(tmp_path, "gnocchi, aodh", receivers("10.9.0.0/24, 192.168.52.250"))
    blueprint = named.blueprint_with_placeholders()
    assert [may_connect(blueprint, host, 443) for host in ("10.9.0.1", "192.168.52.250", "192.168.52.12")
            ] == [True, True, False]


def publishers(blueprint):
    pipeline = YAML(typ="safe").load(content(blueprint, "ctl1", ceilometer_agents.EVENT_PIPELINE))
    return pipeline["sinks"][0]["publishers"]


@pytest.mark.parametrize(("path", "option"), [
    (gnocchi.CONFIG, ("DEFAULT", "coordination_url")), (aodh.CONFIG, ("coordination", "backend_url")),
    (ceilometer_agents.CONFIG, ("coordination", "backend_url"))])
def test_work_is_shared_through_etcd_with_a_certificate_that_is_installed(blueprint, path, option):
    url = options(blueprint, "ctl2", path)[option]
    assert url.startswith("etcd3+https://192.168.52.101:2379?")
    assert url.rpartition("cert_key=")[2] in {item.path for item in blueprint.files["ctl2"]}


def test_each_compute_polls_its_own_instances(opened, blueprint):
    config = options(blueprint, "cmp1", telemetry.CONFIG)
    assert (config["DEFAULT", "host"], config["DEFAULT", "debug"]) == ("cmp1", "true")
    assert ("coordination", "backend_url") not in config
    assert "ceilometer-compute" in blueprint.step(install.STEP).do["cmp1"][-1].argv
    assert "part:ceilometer-compute" in on_demand_packages(opened.cluster)


def test_events_go_only_where_something_reads_them(blueprint, tmp_path):
    assert publishers(blueprint) == ["gnocchi://", "notifier://?topic=alarm.all"]
    without_aodh = cloud(tmp_path, "gnocchi, ceilometer", NOTIFYING).blueprint_with_placeholders()
    assert publishers(without_aodh) == ["gnocchi://"]


def test_the_role_service_gives_a_compute_no_measures(blueprint):
    rules = YAML(typ="safe").load(content(blueprint, "ctl1", f"{gnocchi.POLICY_DIRECTORY}/fournines.yaml"))
    assert rules["admin_or_service"] == "role:admin or (role:service and not role:compute-host)"


def test_a_purge_deletes_more_alarm_history_than_one_default_batch(blueprint):
    assert int(options(blueprint, "ctl1", aodh.CONFIG)["database", "alarm_histories_delete_batch_size"]) > 100


def test_the_agents_are_watched_but_have_no_listener(blueprint):
    assert "ceilometer" not in content(blueprint, "ctl1", "/etc/haproxy/haproxy.cfg")
    names = str(blueprint.invariants)
    for unit in (ceilometer_agents.UNIT, ceilometer_agents.CENTRAL_UNIT):
        assert f"{unit} runs on every controller" in names


@pytest.mark.parametrize(("services", "changes", "message"), [
    (ALL, (), "has ceilometer without notifications"),
    ("ceilometer", (NOTIFYING,), "the service ceilometer needs the service gnocchi"),
    ("aodh", (), "the service aodh needs the service gnocchi"),
    ("gnocchi, aodh", (receivers("hooks.example.org"),), "under alarm_receivers"),
    ("gnocchi", (receivers("10.0.0.1"),), "has alarm_receivers without the service aodh"),
])
def test_an_incomplete_selection_is_refused(tmp_path, services, changes, message):
    with pytest.raises(ClusterFileError) as refused:
        cloud(tmp_path, services, *changes).blueprint_with_placeholders()
    assert message in refused.value.findings[0].summary


def test_controllers_take_turns_to_create_the_resource_types(blueprint):
    unit = content(blueprint, "ctl2", f"/etc/systemd/system/{ceilometer_agents.UNIT}")
    (line,) = (line for line in unit.splitlines() if line.startswith("ExecStartPre=/usr/bin/etcdctl "))
    assert "/bin/ceilometer-upgrade " in line.partition(" lock --ttl=60 ceilometer-upgrade -- ")[2]


def test_the_group_s_own_key_is_no_member():
    group = ceilometer_agents.GROUP
    assert ceilometer_agents.count_members({"stdout": f"{group}\n\n{group}a\n\n{group}b\n\n"}) == 2
    assert ceilometer_agents.count_members({"stdout": ""}) == 0


def test_the_watchdog_restarts_the_agent_for_a_new_lease_only(blueprint, tmp_path):
    journal = ("WARNING tooz.coordination [-] Retrying heartbeat",
               "DEBUG tooz.drivers.etcd3gw [-] Created new lease 2 after previous lease 1 expired.")
    programs = {"guard": content(blueprint, "ctl1", ceilometer_agents.WATCHDOG),
                "journalctl": f"#!/bin/sh\nprintf '%s\\n' {shlex.join(journal)}",
                "systemctl": '#!/bin/sh\necho systemctl "$@"'}
    for name, text in programs.items():
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    said = subprocess.check_output([tmp_path / "guard", "a.service"], env={"PATH": str(tmp_path)}, text=True)
    assert said.splitlines()[1:] == ["systemctl try-restart --no-block -- a.service"]
