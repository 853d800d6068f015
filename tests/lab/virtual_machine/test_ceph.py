"""Ceph on the disk of a virtual machine and on two files. Each test leaves the cluster healthy."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from lab.ceph import assert_runs_the_locked_release, ceph
from lab.conftest import eventually, on
from lab.controlplane import EXAMPLE, ControlPlane

pytestmark = pytest.mark.on_lab("virtual-machine")

FAILED_DISK, NEARLY_FULL = "every Ceph disk works and has an OSD", "no Ceph OSD or pool is nearly full"
ALERTS = EXAMPLE.parents[1] / "monitoring" / "alerts.yml"
SCRIPT = "/usr/lib/fournines/ceph_query.py"


def wait_for(holds: Callable[[], bool], what: str) -> None:
    eventually(holds, what, 600.0)


def verify(plane: ControlPlane, invariant: str) -> tuple[int, dict[str, object]]:
    said = plane.run("verify", "--json")
    return said.code, next(each for each in json.loads(said.out) if each["invariant"] == invariant)


def test_the_manager_runs_its_modules_and_the_cluster_is_health_ok(plane: ControlPlane) -> None:
    wait_for(lambda: ceph(plane, "health")["status"] == "HEALTH_OK", "no health check fails")
    assert_runs_the_locked_release(plane)
    assert ceph(plane, "balancer status")["active"] is True
    assert ".mgr" in ceph(plane, "osd pool ls")


@pytest.mark.tool("promtool", "prometheus")
def test_a_nearly_full_cluster_fails_verify_and_fires_an_alert(plane: ControlPlane, tool: str,
                                                               tmp_path: Path) -> None:
    fullest = max(osd["kb_used"] / osd["kb"] for osd in ceph(plane, "osd df")["nodes"])
    try:
        on(plane.lab, "ctl1", "ceph", "osd", "set-nearfull-ratio", f"{fullest + 0.005:.4f}")   # 51 MiB more
        for part in range(4):
            on(plane.lab, "ctl1", "sh", "-ec",
               f"head -c 32M /dev/urandom | rados -p volumes put filler{part} -")
        wait_for(lambda: "OSD_NEARFULL" in ceph(plane, "health")["checks"], "an OSD is nearly full")
        code, result = verify(plane, NEARLY_FULL)
        metrics = plane.run("verify", "--format", "prometheus").out
    finally:
        on(plane.lab, "ctl1", "sh", "-c", "ceph osd set-nearfull-ratio 0.85; "
           "rados -p volumes rm filler0 filler1 filler2 filler3; true")
    assert (code, result["holds"], result["severity"]) == (1, False, "error")

    samples = [line.rpartition(" ") for line in metrics.splitlines() if line.startswith("fournines_storage")]
    (tmp_path / "test.yml").write_text(json.dumps({"rule_files": [str(ALERTS)], "tests": [{
        "interval": "1m",
        "input_series": [{"series": series, "values": f"{value}x5"} for series, _, value in samples],
        "promql_expr_test": [{
            "expr": 'count(ALERTS{alertname="FourninesStorageNearlyFull", alertstate="firing", '
                    'check="OSD_NEARFULL"})',
            "eval_time": "3m", "exp_samples": [{"labels": "{}", "value": 1}]}]}]}))
    done = subprocess.run([tool, "test", "rules", tmp_path / "test.yml"], capture_output=True, text=True,
                          check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    plane.wait_healthy()


def test_a_failed_disk_does_not_block_apply_and_is_replaced(plane: ControlPlane) -> None:
    def disks() -> dict[str, str]:
        listed = json.loads(on(plane.lab, "vm1", "lsblk", "--json", "--nodeps", "-o", "SERIAL,PATH"))
        return {each["serial"]: each["path"] for each in listed["blockdevices"] if each["serial"]}

    def lab_disk(verb: str) -> None:
        said = plane.run("lab", "disk", "vm1", "/dev/sdb", verb)
        assert said.code == 0, said.out + said.err

    def db_volume() -> str:
        [osd] = (osd for osd in ceph(plane, "osd metadata") if osd["hostname"] == "vm1")
        assert osd["bluefs_dedicated_db"] == "1"
        [name] = on(plane.lab, "vm1", "lvs", "--noheadings", "--options=lv_name", "@ceph.type=db").split()
        return name

    former, former_db = disks().keys(), db_volume()
    lab_disk("pull")
    wait_for(lambda: len(disks()) < len(former), "the disk is gone")
    # The OSD notices at this write, which ends when the other two have taken over.
    digest = on(plane.lab, "ctl1", "sh", "-ec", "head -c 4M /dev/urandom >/tmp/kept; "
                "rados -p volumes put kept /tmp/kept; sha256sum </tmp/kept")
    wait_for(lambda: ceph(plane, "osd stat")["num_up_osds"] == 2, "its OSD is down")
    _, warning = verify(plane, FAILED_DISK)
    assert (warning["holds"], warning["severity"]) == (False, "warning")
    assert "fournines ceph replace-disk" in str(warning["remedy"])

    on(plane.lab, "vm1", "sh", "-c", f"echo >>{SCRIPT}")
    ended = plane.run("apply", "--json").events[-1]
    assert (ended["failed"], ended["skipped"]) == (0, 0), ended
    # Three nodes have nowhere to rebuild the third replica, and the final check says so.
    assert any("active and clean" in each for each in ended["missing"]), ended
    plane.assert_no_plan()

    lab_disk("insert")
    wait_for(lambda: bool(disks().keys() - former), "the new disk appears")
    [device] = (path for serial, path in disks().items() if serial not in former)
    on(plane.lab, "vm1", "mkswap", device)
    replace = ("ceph", "replace-disk", "vm1", "--device", device, "--yes")
    assert "wipe-disk" in plane.run(*replace).err
    for command in (("ceph", "wipe-disk", "vm1", device, "--yes"), replace):
        said = plane.run(*command, timeout_s=2400)
        assert said.code == 0, said.out + said.err

    plane.wait_healthy()
    assert ceph(plane, "osd stat")["num_osds"] == 3
    assert db_volume() != former_db
    assert_runs_the_locked_release(plane)
    assert verify(plane, FAILED_DISK)[1]["holds"] is True
    assert on(plane.lab, "ctl1", "sh", "-ec", "rados -p volumes get kept - | sha256sum; "
              "rados -p volumes rm kept") == digest
    assert "is in use" in plane.run("ceph", "wipe-disk", "vm1", device, "--destroy-osd", "--dry-run").err
    plane.assert_no_plan()
