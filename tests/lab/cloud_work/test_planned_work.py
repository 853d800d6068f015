"""Planned work fails no job. With ``-s``, each test prints its drill."""

from __future__ import annotations

from pathlib import Path

import pytest

from fournines.drills.checkers.jobs import ALL_SUCCEED
from lab.cloud_work.tenant import SLOW_PACE, during, job_verdicts
from lab.controlplane import ControlPlane
from lab.package_updates import installed_version, offer_rebuilds

pytestmark = pytest.mark.on_lab("cloud", area="cloud-planned")
OPTIONS = ("config:\n  cinder: {DEFAULT: {osapi_max_limit: 900}}\n"
           "  nova: {DEFAULT: {instance_usage_audit_period: day}}\n")


def fails_no_job(plane: ControlPlane, *commands: str, pace: tuple[str, ...] = ()) -> None:
    """The drill's own check says whether the commands succeeded."""
    verdicts = job_verdicts(plane, *during(*commands), *pace)
    assert ALL_SUCCEED in verdicts
    assert [verdict for question, verdict in verdicts.items()
            if verdict["truth"] == "false" and "recovers within" not in question] == []


def test_an_apply_that_restarts_cinder_and_nova(plane: ControlPlane) -> None:
    plane.file.write_text(plane.file.read_text() + OPTIONS)
    fails_no_job(plane, "fournines apply")


def test_the_drain_of_a_controller(plane: ControlPlane) -> None:
    fails_no_job(plane, "fournines node drain ctl2", "sleep 60", "fournines node resume ctl2")


@pytest.mark.on_lab("cloud", area="cloud-reboot")
def test_the_reboot_of_a_controller_and_a_compute(plane: ControlPlane) -> None:
    """With jobs, all five nodes can take an hour on two cores. With the listings too, the two controllers
    that are not drained can be too busy for the reboot's health check."""
    fails_no_job(plane, "fournines reboot --node ctl1 --node cmp1 --yes",
                 pace=(*SLOW_PACE, "--skip", "listings"))


@pytest.mark.on_lab("cloud", area="cloud-rotation")
def test_a_rotation_of_all_passwords(plane: ControlPlane) -> None:
    before = plane.secrets()["api.nova.database"]
    fails_no_job(plane, "fournines rotate passwords", pace=SLOW_PACE)
    assert plane.secrets()["api.nova.database"] != before
    plane.assert_no_plan()


@pytest.mark.on_lab("cloud", area="cloud-packages")
def test_an_upgrade_of_packages(plane: ControlPlane, tmp_path: Path) -> None:
    versions = offer_rebuilds(plane.lab.machines, tmp_path, ("ceph-osd", "etcd-server", "ovn-host"))
    fails_no_job(plane, "fournines upgrade --yes", pace=SLOW_PACE)
    for package, version in versions.items():
        assert installed_version(plane.lab.machine("ctl3"), package) == version
    assert installed_version(plane.lab.machine("cmp2"), "ovn-host") == versions["ovn-host"]
    plane.assert_no_plan()
