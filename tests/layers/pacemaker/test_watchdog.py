"""The watchdog as the last fencing level: diskless sbd, and only with a real majority."""

from __future__ import annotations

import os
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from fournines.blueprint import replies
from fournines.blueprint.snapshot import Snapshot
from fournines.blueprint.steps import On
from fournines.cluster import file
from fournines.cluster.notation import Wrong
from fournines.cluster.timers import derive
from fournines.errors import ClusterFileError
from fournines.formats import cib, environment
from fournines.formats.pacemaker import Level
from fournines.layers import SPECS
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker import LAYER, answers, artifacts, configuration, fencing, procedures, watchdog
from fournines.layers.pacemaker.spec import FencingDevice, MembershipSpec
from fournines.on_node.pacemaker import cib_load

from .test_arbitrator import EXAMPLE, MEMBERS, site_of

BMC = FencingDevice("fence_redfish", nodes={name: {"ip": "192.168.43.1"} for name in MEMBERS},
                    secrets={"password": "bmc"}, acts_within="1s")


def guarded_by(*devices: FencingDevice) -> Site:
    cluster = replace(file.load(EXAMPLE, SPECS), layers={"membership": MembershipSpec(devices)})
    return site_of(cluster)


@pytest.fixture
def guarded() -> Site:
    return guarded_by(BMC, FencingDevice("fence_watchdog", level=2))


def test_it_is_the_level_that_is_waited_for_when_no_switch_answers(guarded: Site) -> None:
    made = configuration.whole(guarded)
    assert set(made.levels) == {Level(f"fl_{name}_{level}", name, level, (device,)) for name in MEMBERS
                                for level, device in ((1, f"fence_{name}_1"), (2, "watchdog"))}
    (device,) = [each for each in made.resources.primitives if each.id == "watchdog"]
    assert (device.agent, device.parameters["pcmk_host_list"]) == ("stonith:fence_watchdog", "node1 node2")
    assert {each.name: each.value for each in made.properties}["stonith-watchdog-timeout"] == "16s"
    assert [each.name for each in fencing.devices(guarded.cluster)] == ["fence_node1_1", "fence_node2_1"]


def test_no_member_is_reset_while_the_arbitrator_decides(guarded: Site) -> None:
    (settings,) = [each for each in artifacts.files(guarded, guarded.cluster.nodes[0])
                   if each.path == "/etc/default/sbd"]
    told = {entry.key: entry.value for entry in environment.parse(settings.content.decode()).entries}
    limit_s = int(told["SBD_WATCHDOG_TIMEOUT"])
    assert limit_s > guarded.timers.seconds("corosync.device_sync_timeout")
    assert guarded.timers.seconds("pacemaker.stonith_watchdog_timeout") >= 2 * limit_s
    assert guarded.timers.seconds("pacemaker.stonith_timeout") > 2 * limit_s
    assert (told["SBD_WATCHDOG_DEV"], "SBD_DEVICE" in told) == ("/dev/watchdog", False)


@pytest.mark.parametrize(("present", "truth"), [({"rc": 0}, True), ({"rc": 1}, False)])
def test_a_node_without_a_watchdog_is_refused_with_a_remedy(
        guarded: Site, present: dict[str, int], truth: bool) -> None:
    (arm,) = watchdog.steps(guarded)
    snapshot = Snapshot({"node1": {answers.WATCHDOG_DEVICE: replies.succeeded(present)}},
                        {})  # type: ignore[arg-type]
    assert arm.only_if is not None
    assert arm.only_if.evaluate(snapshot, "node1").truth is truth
    armed = snapshot.merged(Snapshot({"node1": {answers.SBD: answers.Sbd(enabled=True, running=True)}}, {}))
    assert arm.unless is not None
    assert arm.unless.evaluate(armed, "node1").truth is truth   # not where the device is another one now
    assert "/dev/watchdog" in arm.refusal
    assert "remove fence_watchdog from fencing" in arm.refusal


def test_release_removes_the_watchdog_from_the_cib(guarded: Site) -> None:
    """Everything else is unchanged."""
    effective = cib_load.read(cib.emit(configuration.whole(guarded)))
    released = cib_load.without_watchdog(effective)
    assert released is not None
    taken_out = ("crm_config stonith-watchdog-timeout", "watchdog", "fl_node1_2", "fl_node2_2")
    assert cib_load.differences(released, effective) == [f"{each} is new" for each in taken_out]
    assert cib_load.without_watchdog(released) is None


@pytest.mark.parametrize(("enabled", "running", "done"), [
    (True, True, False), (False, True, False), (True, False, False), (False, False, True)])
def test_sbd_is_disabled_after_pacemaker_stops_relying_on_it(
        enabled: bool, running: bool, done: bool) -> None:
    site = guarded_by(BMC)
    (disarm,) = (each for each in procedures.steps(site) if each.name == watchdog.DISARM)
    corosync, = (each for each in procedures.services(site) if each.unit == artifacts.COROSYNC_UNIT)
    assert disarm.name in corosync.needs   # or sbd would reset the last node of a pair
    assert [request.describe() for request in disarm.do["node1"]] == [
        "run /usr/lib/fournines/cib_load.py release", "systemctl disable sbd.service",
        "systemctl daemon-reload", "systemctl stop corosync.service", "systemctl start pacemaker.service"]
    assert disarm.on is On.ROLLING
    seen = Snapshot({"node1": {answers.SBD: answers.Sbd(enabled=enabled, running=running)}}, {})
    assert disarm.unless is not None
    assert disarm.unless.evaluate(seen, "node1").truth is done


def test_lab_nodes_get_a_watchdog(guarded: Site) -> None:
    for site, needed in ((guarded, True), (guarded_by(BMC), False)):
        asked = LAYER.exchange(site.cluster, site.timers).hardware
        assert [each.node for each in asked if each.watchdog] == (list(MEMBERS) if needed else [])


def test_the_cib_is_loaded_after_corosync_has_started_sbd(guarded: Site) -> None:
    corosync, = (each for each in procedures.services(guarded) if each.unit == artifacts.COROSYNC_UNIT)
    assert watchdog.ARM in corosync.needs
    assert "/etc/default/sbd" in corosync.files
    load, = (each for each in procedures.steps(guarded) if each.name.endswith("resources"))
    assert f"membership: restart {artifacts.COROSYNC_UNIT}" in load.needs
    assert "sbd" in LAYER.contribute(guarded).packages["node1"]


def test_sbd_is_checked_by_its_unit() -> None:
    facts = {"sbd.service": {"enabled": "enabled", "active": "inactive"}}
    assert answers.parse_sbd(facts) == answers.Sbd(enabled=True, running=False)  # type: ignore[arg-type]


@pytest.mark.parametrize("wrong", [
    {"nodes": {"node1": {"plug": 1}}}, {"secrets": {"password": "bmc"}}, {"parameters": {"ip": "192.0.2.1"}},
    {"parameters": {"device": "/dev/null; reboot"}}, {"parameters": {"device": "watchdog"}}])
def test_settings_that_a_watchdog_lacks_are_refused(wrong: dict[str, object]) -> None:
    with pytest.raises(Wrong):
        FencingDevice("fence_watchdog", level=2, **wrong)  # type: ignore[arg-type]


def test_the_reset_must_happen_before_pacemaker_assumes_it(guarded: Site) -> None:
    hasty = replace(guarded.cluster, overrides={"pacemaker.stonith_watchdog_timeout": "12s"})
    with pytest.raises(ClusterFileError) as refused:
        derive(hasty)
    assert "sbd.watchdog_timeout is 8 s, but has to be at most 0.5 x" in str(refused.value.findings[0])


@pytest.mark.tool("crm_verify", "pacemaker-cli-utils")
def test_pacemaker_takes_the_levels(tool: str, guarded: Site, tmp_path: Path) -> None:
    (tmp_path / "cib.xml").write_text(cib.emit(configuration.whole(guarded)))
    said = subprocess.run([tool, "--xml-file", tmp_path / "cib.xml", "-V"], capture_output=True, text=True,
                          check=False)
    assert (said.returncode, said.stderr) == (0, "")


def test_the_wait_for_the_watchdog_fits_into_pacemakers_total_timeout() -> None:
    """The total is 1.2 times the timeouts of the power devices, and silent devices use theirs up."""
    site = guarded_by(BMC, replace(BMC, level=2), FencingDevice("fence_watchdog", level=3))
    first_s, last_s = (int(each.parameters["pcmk_reboot_timeout"].removesuffix("s"))
                       for each in configuration.whole(site).resources.primitives
                       if each.id.startswith("fence_node1"))
    assert first_s == site.timers.seconds("pacemaker.fence_timeout")
    assert first_s + last_s + 16 + 2 < int(1.2 * (first_s + last_s))
    told = {each.name: each.value for each in configuration.whole(site).properties}
    assert told["stonith-timeout"] == f"{first_s + last_s + 16}s"


@pytest.mark.parametrize(("in_cib", "done"), [
    ("10s", False), ("-1", False), ("15000ms", False), ("16s", True), ("1min", True), ("0", True)])
def test_the_wait_is_raised_before_any_file_changes(guarded: Site, in_cib: str, done: bool) -> None:
    _, step = LAYER.contribute(guarded).checks
    seen = Snapshot({"node1": {answers.WATCHDOG_WAIT: answers.parse_seconds({"stdout": in_cib})}}, {})
    assert step.unless is not None
    assert step.unless.evaluate(seen, "node1").truth is done
    assert step.do["node1"][0].describe().endswith("--name stonith-watchdog-timeout --update 16s")


@pytest.mark.tool("crm_attribute", "pacemaker-cli-utils")
def test_the_wait_of_a_stopped_member_is_read_from_its_disk(tool: str, guarded: Site, tmp_path: Path) -> None:
    (probe,) = (each for each in watchdog.probes(guarded) if each.name == answers.WATCHDOG_WAIT)
    on_disk = tmp_path / "cib.xml"
    argv = [str(on_disk) if word == artifacts.ON_DISK else word for word in probe.requests["node1"].argv]
    stopped = {"PATH": f"{Path(tool).parent}:{os.defpath}", "CIB_file": str(tmp_path / "not-running")}

    def wait_s() -> float:
        said = subprocess.run(argv, capture_output=True, text=True, check=True, env=stopped)
        return answers.parse_seconds({"stdout": said.stdout})

    assert wait_s() == 0
    for site, expected_s in ((guarded, 16), (guarded_by(BMC), 0)):
        on_disk.write_text(cib.emit(configuration.whole(site)))
        assert wait_s() == expected_s


@pytest.mark.parametrize(("acts_within", "overrides", "token_s"), [
    ("1s", {}, 1.5), ("", {}, 3), ("2s", {}, 3), ("", {"corosync.token": "2s"}, 2),
    ("", {"pacemaker.stonith_watchdog_timeout": "16s"}, 1.5)])
def test_an_ordinary_bmc_gets_corosyncs_default_token(
        acts_within: str, overrides: dict[str, str], token_s: float) -> None:
    cluster = replace(guarded_by(replace(BMC, acts_within=acts_within)).cluster, overrides=overrides)
    assert derive(cluster).seconds("corosync.token") == token_s
