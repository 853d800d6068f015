"""``drill observe`` on three controllers, also of Zed, and a power drill as on real hosts."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator

import pytest

from fournines.lab.drivers.driver import Power
from lab.controlplane import ControlPlane
from lab.foreign_cloud.member import Member, finish, member_of, read_until, rows_of
from selection import RELEASES

pytestmark = pytest.mark.on_lab("controllers", area="foreign-controllers")


@pytest.fixture(scope="module")
def member(plane: ControlPlane) -> Iterator[Member]:
    with member_of(plane) as made:
        yield made


@pytest.mark.parametrize("cloud", ["app", "password"])
def test_it_measures_what_the_catalog_has(member: Member, cloud: str) -> None:
    rows = rows_of(finish(member.observe(cloud, "--watch", "10s", "--jobs")))
    paths = rows.keys() - {"Placement list"}   # Zed has no Placement
    assert paths == {"Keystone token", "Glance list", "image upload", "TCP connect"}
    assert ({row["failed"] for row in rows.values()}, rows["image upload"]["lost"]) == ({0}, 0)
    assert member.openstack(cloud, "image", "list") == []


@pytest.mark.only_on(RELEASES[0])
def test_with_all_controllers_off_the_verdict_is_broken(plane: ControlPlane, member: Member) -> None:
    until_done = "until [ -e done ]; do sleep 1; done"
    with member.observe("app", "--within", "8s", "--during", until_done) as process:
        try:
            read_until(process, "running: ")
            for machine in plane.lab.machines:
                machine.power_off()
            time.sleep(20)
            plane.lose_all_power()
        finally:
            (member.folder / "done").touch()
        done = finish(process)
    assert (done.code, rows_of(done)["Keystone token"]["truth"]) == (1, "false")
    assert member.openstack("app", "image", "list") == []


@pytest.mark.only_on(RELEASES[0])
def test_a_power_drill_over_ssh_and_redfish(plane: ControlPlane, monkeypatch: pytest.MonkeyPatch) -> None:
    """This cluster has no Pacemaker. The drill knows only what the file and the SSH configuration say."""
    lab, text = plane.lab, plane.file.read_text()
    access = lab.bmc.access(tuple(machine.name for machine in lab.machines))
    plane.file.with_name("bmc-ca.pem").write_text(lab.bmc.authority)
    power = {"agent": "fence_redfish", "secrets": {"password": "bmc"}, "ca": "bmc-ca.pem",
             "parameters": {"ip": access.address, "ipport": access.port, "username": access.user,
                            "ssl_secure": True},
             "nodes": {name: {"systems_uri": uri} for name, uri in access.systems.items()}}
    plane.file.write_text(f"{text}drills: {json.dumps({'allow': ['power'], 'power': power})}\n")
    monkeypatch.setenv("FOURNINES_SECRET_FENCING_BMC", lab.bmc.password)
    try:
        refused = plane.run("drill", "run", "power-off-all", *plane.over_ssh, "--yes", within=lab.inside())
        done = plane.run("drill", "run", "power-off-vip-holder", *plane.over_ssh, "--yes", "--json",
                         within=lab.inside())
    finally:
        plane.file.write_text(text)
    assert (refused.code, "can spare" in refused.err) == (1, True), refused.err
    assert {row["lost"] for row in rows_of(done).values()} == {0, None}
    effect = json.loads(done.out)["verdicts"][0]
    assert (effect["truth"], "its BMC reports that it is off" in effect["because"]) == ("true", True), effect
    assert {machine.power for machine in lab.machines} == {Power.ON}
    plane.wait_healthy()
