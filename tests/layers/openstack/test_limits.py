"""Quotas, scratch space, and the keys and accounts that protect one tenant from another."""

from __future__ import annotations

import json
import os
import re
import subprocess
from pathlib import Path

import pytest

from fournines.blueprint.scripts import FOLDER
from fournines.blueprint.snapshot import Snapshot
from fournines.errors import ClusterFileError
from fournines.layers.openstack import procedures, settings
from fournines.layers.openstack.housekeeping import scratch_room
from fournines.on_node.swift import swift_default_quota
from fournines.operations.context import open_cluster
from fournines.operations.initializing import from_example

from .optional import EXAMPLE, content, options

GLANCE, CINDER = "/etc/glance/glance-api.conf", "/etc/cinder/cinder.conf"


def everything(folder, *lines, end=""):
    """That example, with these lines in its layer api in place of its limits."""
    text = re.sub(r"(?m)^    (quotas|scratch):.*\n", "", EXAMPLE.with_name("everything.yaml").read_text())
    added = "".join(f"    {line}\n" for line in lines)
    (folder / "cloud.yaml").write_text(text.replace("\n  api:\n", f"\n  api:\n{added}") + end)
    return open_cluster(folder / "cloud.yaml")


@pytest.fixture(scope="module")
def limited(tmp_path_factory):
    return everything(tmp_path_factory.mktemp("limited"), "quotas: {image_gib: 7, object_gib: 2, records: 9}",
                      "scratch: {size_gib: 20}").blueprint_with_placeholders()


def test_each_service_gets_its_quota(limited):
    assert options(limited, "ctl1", GLANCE)["DEFAULT", "user_storage_quota"] == "7GB"
    for service, option in (("barbican", ("quotas", "quota_secrets")),
                            ("aodh", ("api", "project_alarm_quota")),
                            ("octavia", ("quotas", "default_member_quota")),
                            ("keystone", ("application_credential", "user_limit"))):
        assert options(limited, "ctl1", f"/etc/{service}/{service}.conf")[option] == "9"
    proxy = content(limited, "ctl1", "/etc/swift/proxy-server.conf")
    assert re.search("keystoneauth .* copy .* default_quota account_quotas", proxy)
    assert f"quota_bytes = {2 << 30}" in proxy


@pytest.mark.parametrize(("account", "is_over"), [
    ({"bytes": 90}, False), ({"bytes": 91}, True), ({"bytes": None}, False),
    ({"bytes": 91, "sysmeta": {"quota-bytes": "500"}}, False)])
def test_swift_s_default_holds_unless_the_account_has_a_quota(account, is_over):
    assert swift_default_quota.is_over(account, 10, 100) is is_over


@pytest.mark.parametrize("example", ["three-controllers", "three-node-active-passive", "cloud"])
def test_a_new_file_has_quotas(tmp_path, example):
    written = from_example(example, tmp_path / "new.yaml")
    assert settings.quotas(open_cluster(written.file).cluster).image_gib > 0


@pytest.mark.parametrize("line", ["quotas: {records: 2000000000}", "scratch: {size_gib: 0}"])
def test_an_impossible_limit_is_refused(tmp_path, line):
    with pytest.raises(ClusterFileError) as refusal:
        everything(tmp_path, line)
    assert re.search("has (records|size_gib)", refusal.value.findings[0].summary)


@pytest.mark.parametrize(("unit", "config", "option"), [
    ("glance-api", GLANCE, ("os_glance_staging_store", "filesystem_store_datadir")),
    ("glance-api", GLANCE, ("os_glance_tasks_store", "filesystem_store_datadir")),
    ("cinder-volume", CINDER, ("DEFAULT", "image_conversion_dir"))])
def test_copies_go_to_the_file_system_that_the_unit_mounts(limited, unit, config, option):
    directory = Path(options(limited, "ctl1", config)[option]).parent
    text = content(limited, "ctl1", f"/etc/systemd/system/{unit}.service")
    assert f"mount_scratch {directory} {directory.name} 20G disk\n" in text


@pytest.mark.parametrize("medium", ["disk", "memory"])
def test_scratch_space_is_bounded_and_survives_a_restart(tmp_path, medium):
    if os.geteuid() or not Path("/dev/loop-control").exists():
        pytest.skip("needs root and loop devices")
    mount = f"sh {FOLDER / 'openstack/mount_scratch'} $PWD/space nobody"
    steps = (f"{mount} 16M {medium}; head -c 20M /dev/zero >space/copy || echo full; {mount} 16M {medium}; "
             f"ls space/copy; {mount} 32M {medium}; head -c 20M /dev/zero >space/next; stat -c %U space")
    done = subprocess.run(["unshare", "--mount", "sh", "-ec", steps], cwd=tmp_path, capture_output=True,
                          text=True, check=False)
    assert done.stdout.split() == ["full", "space/copy", "nobody"], done.stderr


def test_without_scratch_verify_warns_about_conversions_beside_the_database(tmp_path):
    blueprint = everything(tmp_path, "scratch: false").blueprint_with_placeholders()
    (invariant,) = (invariant for invariant in blueprint.invariants if "conversions" in invariant.name)
    (probe,) = (probe for probe in blueprint.probes if probe.name == scratch_room.IS_APART)
    for device, holds in ((1, False), (2, True)):
        value = probe.parse({"stdout": f"1 90000000 4096\n{device} 90000000 4096\n"})
        snapshot = Snapshot({node: {probe.name: value} for node in probe.requests}, {})
        assert invariant.holds.evaluate(snapshot, "").truth is holds


def test_only_a_key_on_the_controllers_reaches_the_backups(limited):
    def writers(step):
        return {part.partition("]")[0] for part in step.do["ctl1"][0].stdin.split("[") if "=backups" in part}

    first, last = (step for step in limited.steps if (requests := step.do.get("ctl1"))
                   and "[client.cinder]" in getattr(requests[0], "stdin", ""))
    assert writers(first) == {"client.cinder", "client.cinder-backup"}
    assert writers(last) == {"client.cinder-backup"}
    assert "api: restart cinder-backup.service" in last.needs
    assert options(limited, "ctl1", CINDER)["DEFAULT", "backup_ceph_user"] == "cinder-backup"
    assert [file.path for file in limited.files["cmp1"] if b"cinder-backup" in file.content] == []


def test_ceilometer_s_agent_on_a_compute_is_only_a_reader(limited):
    agent = options(limited, "cmp1", "/etc/ceilometer/ceilometer-compute.conf")
    records = json.loads(limited.step(procedures.RECORD).do["ctl1"][0].stdin)
    name = agent["service_credentials", "username"]
    assert [user["role"] for user in records["users"] if user["name"] == name] == ["reader"]
    assert records["user_options"]["ignore_lockout_failure_attempts"]
