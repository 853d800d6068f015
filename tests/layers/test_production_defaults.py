"""Defaults and checks that only matter on real hosts, or after months."""

import base64
import json
import os
import re
import subprocess
from datetime import UTC, datetime, timedelta
from pathlib import Path
from xml.etree import ElementTree

import pytest

from fournines.blueprint import replies
from fournines.blueprint.snapshot import Snapshot, Unreadable
from fournines.cluster.rules import advice
from fournines.engine import graph
from fournines.engine.planner import make_plan
from fournines.engine.steps.desired_state import PACKAGES
from fournines.errors import ClusterFileError
from fournines.formats import ini
from fournines.layers.common.config import replaced_options
from fournines.layers.common.retired_units import parse_running
from fournines.layers.host import disks
from fournines.layers.openstack.housekeeping import purge
from fournines.layers.openstack.services.neutron import name_servers
from fournines.layers.ovn import uplinks
from fournines.operations.context import open_cluster

EXAMPLE = Path(__file__).parents[2] / "examples" / "cloud.yaml"
CONTROLLERS = ("ctl1", "ctl2", "ctl3")
COMPUTE_CONFIG = "/etc/nova/nova-compute.conf"
REAL = (("hypervisor: qemu", "hypervisor: kvm"), ("file_size: 10GiB", "devices: [/dev/vdb, /dev/vdc]"))


def opened(folder, *changes):
    text = EXAMPLE.read_text()
    for old, new in changes:
        assert old in text
        text = text.replace(old, new)
    (folder / "cloud.yaml").write_text(text)
    return open_cluster(folder / "cloud.yaml")


def compiled(folder, *changes):
    return opened(folder, *changes).blueprint_with_placeholders()


def with_config(text):
    return "\nlayers:", f"\nconfig: {text}\nlayers:"


def warnings(folder, *changes):
    return [f"{each.summary}; {each.remedy}" for each in advice(opened(folder, *changes).cluster)]


@pytest.fixture(scope="module")
def blueprint(tmp_path_factory):
    return compiled(tmp_path_factory.mktemp("cloud"), *REAL,
                    ("ctl1, roles: [controller,", "ctl1, roles: [compute, controller,"),
                    ("cmp2, roles: [compute]", "cmp2, roles: [compute, storage]"))


def content(blueprint, node, path):
    return next(item.content for item in blueprint.files[node] if item.path == path).decode()


def option(blueprint, node, name):
    document = ini.parse(content(blueprint, node, COMPUTE_CONFIG), ini.Dialect.OSLO)
    return next(entry.value for section in document.sections for entry in section.entries
                if entry.key == name)


def evaluated(blueprint, words, values):
    (invariant,) = [each for each in blueprint.invariants if words in each.name]
    return invariant.holds.evaluate(Snapshot(values, {}), "")


def test_the_memory_reserve_grows_with_roles_and_osds(blueprint):
    alone, with_osds, with_all = (int(option(blueprint, node, "reserved_host_memory_mb"))
                                  for node in ("cmp1", "cmp2", "ctl1"))
    assert alone == 2048
    assert with_osds >= alone + 2 * 4096
    assert with_all >= with_osds + 8000


def test_a_lab_compute_keeps_the_small_reserve(tmp_path):
    assert option(compiled(tmp_path), "cmp1", "reserved_host_memory_mb") == "512"


@pytest.mark.parametrize("name", ["skip_cpu_compare_on_dest", "ensure_libvirt_rbd_instance_dir_cleanup",
                                  "live_migration_permit_auto_converge"])
def test_migrations_are_not_refused_or_endless(blueprint, name):
    assert option(blueprint, "cmp1", name).lower() == "true"


def test_many_guests_can_resume_at_boot(blueprint):
    text = content(blueprint, "cmp1", "/etc/dbus-1/system.d/fournines-libvirt.conf")
    limit = ElementTree.fromstring(text).find("limit[@name='max_replies_per_connection']")  # noqa: S314
    assert int(limit.text) > 128


def test_config_replaces_a_default_without_a_warning(tmp_path, blueprint):
    own = opened(tmp_path, with_config("{nova: {DEFAULT: {reserved_host_memory_mb: 777}}}"))
    assert option(own.blueprint_with_placeholders(), "cmp1", "reserved_host_memory_mb") == "777"
    assert not list(replaced_options(own.cluster, blueprint.files))


def test_each_controller_purges_in_its_own_hours(blueprint):
    timers = [content(blueprint, node, f"/etc/systemd/system/{purge.TIMER}") for node in CONTROLLERS]
    assert [text.split("*-*-* ")[1][:5] for text in timers] == ["00:30", "02:30", "04:30"]
    unit = content(blueprint, "ctl2", f"/etc/systemd/system/{purge.UNIT}")
    assert "purge_deleted_rows keystone glance cinder nova\n" in unit
    assert "TimeoutStartSec=6600\n" in unit


def test_nova_is_purged_last():
    assert list(purge.PURGES)[-1] == "nova"


def test_a_failed_purge_is_reported(blueprint):
    values = {node: {purge.RESULT: replies.stripped({"stdout": f"{result}\n"})}
              for node, result in zip(CONTROLLERS, ("success", "timeout", "success"), strict=True)}
    found = evaluated(blueprint, "last purge", values)
    assert found.truth is False
    assert "ctl2" in found.because


def run_purge(folder, *services, **env):
    """With a runuser that records its arguments, and exits as the variables say."""
    (folder / "runuser").write_text(
        '#!/bin/sh\necho "$*" >> calls\ncase $* in *archive*) exit ${ARCHIVE:-0};; '
        '*nova*) exit ${PURGE:-0};; *glance*) exit ${GLANCE:-0};; esac\n')
    (folder / "runuser").chmod(0o755)
    (folder / "calls").touch()
    done = subprocess.run(["sh", "-s", *(services or ("glance", "nova"))],
                          input=purge.program(tuple(purge.PURGES)).content,
                          cwd=folder, env={"PATH": f"{folder}:{os.defpath}", **env}, check=False)
    return done.returncode, (folder / "calls").read_text().splitlines()


@pytest.mark.parametrize(("env", "code", "calls"), [
    ({}, 0, 3), ({"ARCHIVE": "1"}, 0, 3), ({"PURGE": "3"}, 0, 3),
    ({"ARCHIVE": "3"}, 1, 2), ({"ARCHIVE": "255"}, 1, 2), ({"PURGE": "1"}, 1, 3), ({"GLANCE": "1"}, 1, 3),
    ({"KEEP_DAYS": "0"}, 2, 0), ({"KEEP_DAYS": "-5"}, 2, 0), ({"KEEP_DAYS": "1 week"}, 2, 0)])
def test_the_purge_tells_failures_from_novas_other_exit_codes(tmp_path, env, code, calls):
    status, made = run_purge(tmp_path, **{"KEEP_DAYS": "90", **env})
    assert (status, len(made)) == (code, calls)


def test_aodh_expires_its_history_with_its_own_command(tmp_path):
    assert run_purge(tmp_path, "aodh") == (0, ["-u aodh -- aodh-expirer"])


def test_without_a_period_no_deleted_row_is_purged(tmp_path):
    services = ("keystone", "glance", "cinder", "heat", "masakari", "barbican", "nova")
    assert run_purge(tmp_path, *services) == (0, ["-u keystone -- keystone-manage trust_flush"])


def keeping(days):
    return "keep_deleted_days: 90", f"keep_deleted_days: {days}"


def own_period(text):
    return purge.parse_own_period(text and {"content": base64.b64encode(text.encode()).decode()})


def test_every_controller_gets_the_period_of_the_cluster_file(tmp_path):
    blueprint = compiled(tmp_path, keeping(400))
    for node in CONTROLLERS:
        unit = content(blueprint, node, f"/etc/systemd/system/{purge.UNIT}")
        assert "\nEnvironment=KEEP_DAYS=400\n" in unit
        assert purge.OWN_FILE not in unit


def test_a_controllers_own_period_counts_and_is_reported_until_the_cluster_file_has_one(tmp_path):
    blueprint = compiled(tmp_path, ("keep_deleted_days: 90", ""))
    unit = content(blueprint, "ctl1", f"/etc/systemd/system/{purge.UNIT}")
    assert f"\nEnvironmentFile=-{purge.OWN_FILE}\n" in unit
    values = {node: {purge.OWN_PERIOD: own_period("KEEP_DAYS=400" if node == "ctl2" else None)}
              for node in CONTROLLERS}
    found = evaluated(blueprint, "period of its own", values)
    assert (found.truth, found.because.partition(":")[0]) == (False, "ctl2")


def test_the_key_never_shortens_a_controllers_own_period(tmp_path):
    blueprint = compiled(tmp_path, keeping(400))
    check = blueprint.step("api: check that the purge's period gets no shorter")
    allowed = {None: True, "KEEP_DAYS=400\n": True, "#KEEP_DAYS=900\nKEEP_DAYS=30\n": True,
               "KEEP_DAYS=401": False, 'KEEP_DAYS=30\n  KEEP_DAYS = "900"\n': False}
    assert {text: check.only_if.evaluate(Snapshot({"ctl1": {purge.OWN_PERIOD: own_period(text)}}, {}),
                                         "ctl1").truth for text in allowed} == allowed
    writing = [step.name for step in blueprint.steps if any(
        getattr(each, "path", "").endswith((purge.UNIT, purge.OWN_FILE)) for each in step.do.get("ctl1", ()))]
    assert {check.name in graph.ancestors(blueprint.needs, name) for name in writing} == {True}


@pytest.mark.parametrize("days", [-1, 100_000])
def test_an_impossible_period_is_refused(tmp_path, days):
    with pytest.raises(ClusterFileError) as refusal:
        opened(tmp_path, keeping(days))
    assert f"keep_deleted_days {days}" in refusal.value.findings[0].summary


def test_a_release_without_a_purge_refuses_a_period(tmp_path):
    text = EXAMPLE.with_name("three-controllers-zed.yaml").read_text()
    (tmp_path / "zed.yaml").write_text(text.replace("{services: ", "{keep_deleted_days: 90, services: "))
    with pytest.raises(ClusterFileError) as refusal:
        open_cluster(tmp_path / "zed.yaml")
    assert "has no purge" in refusal.value.findings[0].summary


def test_recent_rows_are_kept(tmp_path):
    first = datetime.now(UTC)
    _, (glance, *nova) = run_purge(tmp_path, KEEP_DAYS="400")
    days = {f"{each - timedelta(days=400):%F}" for each in (first, datetime.now(UTC))}
    assert "--age_in_days=400" in glance
    assert {call.partition("--before=")[2] for call in nova} <= days


@pytest.mark.parametrize(("changes", "units"), [
    ((), {"nova-serialproxy.service", "nova-spicehtml5proxy.service"}),
    ((("hypervisor: qemu", "consoles: [spice]"),), {"nova-serialproxy.service", "nova-novncproxy.service"}),
    ((with_config("{nova: {serial_console: {enabled: true}}}"),), {"nova-spicehtml5proxy.service"})])
def test_unused_console_proxies_are_disabled_and_stopped(tmp_path, changes, units):
    requests = compiled(tmp_path, *changes).step("api: disable the unused console proxies").do["ctl1"]
    for act in ("disable", "stop"):
        assert {each.unit for each in requests if each.act == act} == units


def test_a_proxy_that_would_start_at_boot_counts():
    assert parse_running({"a": {"active": "inactive", "enabled": "enabled"},
                                    "b": {"active": "active", "enabled": "disabled"},
                                    "c": {"active": "inactive", "enabled": "disabled"}}) == ("a", "b")


def test_a_loopback_name_server_is_reported_unless_config_names_others(tmp_path, blueprint):
    stub = name_servers.parse_loopback({"stdout": "#nameserver ::1\nnameserver 127.0.0.53\nsearch .\n"})
    assert stub == ("127.0.0.53",)
    values = {node: {name_servers.PROBE: stub} for node in CONTROLLERS}
    assert evaluated(blueprint, "name server", values).truth is False
    own = compiled(tmp_path, with_config("{neutron: {ovn: {dns_servers: [192.0.2.53]}}}"))
    assert not [each for each in own.invariants if "name server" in each.name]


def test_file_systems_short_of_space_or_inodes_are_named():
    printed = "Use% IUse% Mounted on\n 84%   3% /\n100%   1% /var/lib/mysql\n  2%  91% /srv/a b\n  5%    - /b"
    assert disks.parse_full({"stdout": printed}) == ("/var/lib/mysql", "/srv/a b")
    with pytest.raises(Unreadable):
        disks.parse_full({"stdout": ""})


@pytest.mark.parametrize(("links", "passes"), [
    ({"eno1": ["192.168.52.11", "192.168.52.101"], "eno2": ["172.24.4.11"]}, True),
    ({"eno1": ["192.168.52.11", "172.24.4.11"]}, False),
    ({"eno1": ["192.168.52.11"], "eno2": ["198.51.100.11", "172.24.4.11"]}, False),
    ({"br-ex": ["192.168.52.11", "172.24.4.11"]}, True)])
def test_a_bridge_does_not_take_over_a_shared_interface(blueprint, links, passes):
    printed = json.dumps([{"ifname": name, "addr_info": [{"local": each} for each in addresses]}
                          for name, addresses in links.items()])
    snapshot = Snapshot({"ctl1": {uplinks.PROBE: uplinks.parse_interfaces({"stdout": printed})}}, {})
    step = blueprint.step("ovn: check that bridged networks have their own interfaces")
    assert step.only_if.evaluate(snapshot, "ctl1").truth is passes


def test_the_example_has_no_warning(tmp_path):
    assert not warnings(tmp_path, *REAL)


def test_a_login_through_the_external_interface_gets_a_warning(tmp_path):
    (said,) = warnings(tmp_path, ("172.24.4.12}", "172.24.4.12, reach: {host: 172.24.4.12}}"))
    assert "node ctl2 is reached through its interface in network external" in said


def test_a_small_rack_gets_a_warning(tmp_path):
    devices = "devices: [/dev/vdb, /dev/vdc, /dev/vdd]\n    node_devices: {ctl2: [/dev/vdb]}"
    (said,) = warnings(tmp_path, ("file_size: 10GiB", devices))
    assert "rack r2 must hold a copy of all data on 1 of the 7 OSDs" in said
    assert "43%" in said


def limits(blueprint):
    """Of MariaDB, HAProxy and memcached."""
    return [int(re.search(pattern, content(blueprint, "ctl1", path))[1]) for path, pattern in (
        ("/etc/mysql/mariadb.conf.d/99-fournines.cnf", r"max_connections = (\d+)"),
        ("/etc/haproxy/haproxy.cfg", r"maxconn (\d+)"),
        ("/etc/systemd/system/memcached.service.d/fournines.conf", r" -c (\d+)"))]


def test_connection_limits_grow_with_the_workers(tmp_path, blueprint):
    more = ("workers: 1 ", "workers: 10 ")
    assert limits(blueprint) == [2000, 4000, 4096]
    assert limits(compiled(tmp_path, more)) == [6000] * 3
    assert not warnings(tmp_path, more)


def test_a_limit_in_the_file_is_used_and_gets_a_warning_if_too_low(tmp_path):
    own = ("database: {}", "database: {max_connections: 200}")
    assert limits(compiled(tmp_path, own))[0] == 200
    (said,) = warnings(tmp_path, own)
    assert "about 270 connections open, but layer database allows 200; remove max_connections" in said


@pytest.mark.parametrize(("servers", "configured", "passes"), [
    ((), False, True), (("127.0.0.53",), False, False), (("127.0.0.53",), True, True)])
def test_only_a_new_cloud_is_refused_for_a_loopback_name_server(blueprint, servers, configured, passes):
    values = {node: {name_servers.PROBE: servers, name_servers.CONFIGURED: configured and node == "ctl2"}
              for node in CONTROLLERS}
    assert blueprint.step(name_servers.CHECK).only_if.evaluate(Snapshot(values, {}), "ctl1").truth is passes


@pytest.mark.parametrize(("version", "planned"), [(None, True), ("1.0", False)])
def test_proxies_are_disabled_by_the_apply_that_installs_them(blueprint, version, planned):
    snapshot = Snapshot({node: {PACKAGES: dict.fromkeys(blueprint.packages[node], version),
                                "api.unused_proxies": ()} for node in CONTROLLERS}, {})
    steps = {action.step for action in make_plan(blueprint, snapshot, str).actions}
    assert ("api: disable the unused console proxies" in steps) is planned
