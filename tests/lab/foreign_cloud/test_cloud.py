"""``drill observe`` on the cloud example, as a member who knows nothing of Fournines."""

from __future__ import annotations

import json
import signal
import time
from collections.abc import Iterator

import pytest

from fournines.drills.checkers.gaps import gaps
from fournines.drills.checkers.jobs import NOTHING_LEFT
from fournines.drills.clients import history
from lab.cloud import openstack
from lab.controlplane import ControlPlane
from lab.foreign_cloud.member import (
    NAME,
    PASSWORD,
    Member,
    assert_one_error,
    finish,
    member_of,
    read_until,
    rows_of,
)
from lab.rest import CINDER, GLANCE, NEUTRON, NOVA, Cloud, User

LISTS = {NOVA: ("/v2.1/servers", "/v2.1/os-keypairs"), GLANCE: ("/v2/images",),
         CINDER: ("/v3/volumes", "/v3/snapshots", "/v3/backups"),
         NEUTRON: ("/v2.0/networks", "/v2.0/routers", "/v2.0/ports", "/v2.0/floatingips")}
INTERVAL_S, SLOW_S, WATCH_S = 3, 3, 45
UNTIL_DONE = "until [ -e done ]; do sleep 1; done"
NO_TENANT_PATHS = tuple(word for path in ("rpc", "server", "floating-ip", "volume", "transfer")
                        for word in ("--skip", path))
pytestmark = pytest.mark.on_lab("cloud", area="foreign-cloud")


@pytest.fixture(scope="module")
def member(plane: ControlPlane) -> Iterator[Member]:
    with member_of(plane) as made:
        yield made


def project(plane: ControlPlane) -> dict[str, object]:
    cloud = Cloud(plane)
    user = User(cloud, cloud.log_in(NAME, PASSWORD, NAME))
    return {path: user.send("GET", port, path).ok() for port, paths in LISTS.items() for path in paths}


def test_a_wrong_password_an_unknown_ca_and_a_full_quota_create_nothing(plane: ControlPlane,
                                                                        member: Member) -> None:
    before = project(plane)
    assert_one_error(finish(member.observe("typo")), "refuses the credentials")
    assert_one_error(finish(member.observe("no-ca")), "is not trusted")
    openstack(plane, "quota", "set", "--volumes", "0", NAME)
    try:
        assert_one_error(finish(member.observe("app", "--job", "volume")), "0 of 0 are in use")
    finally:
        openstack(plane, "quota", "set", "--volumes", "10", NAME)
    assert project(plane) == before


def bounds_s(requests, off_s: float) -> tuple[float, float]:
    """Of the gap that the power loss began. Without one, the outage fell between two requests."""
    for gap in gaps(requests, SLOW_S):
        if gap.until_s > off_s and gap.start_s < off_s + 2 * INTERVAL_S:
            return gap.lower_s, gap.upper_s
    return 0.0, INTERVAL_S + SLOW_S


def test_its_gaps_agree_with_those_of_a_drill(plane: ControlPlane, member: Member, tmp_path) -> None:
    """Both watch the same power loss. Each has bounds for the same outage, so those must overlap. Neither
    watches the node's return, which would take this host ten minutes under their load."""
    before = project(plane)
    with member.observe("app", "--interval", f"{INTERVAL_S}s", "--during", UNTIL_DONE) as observing:
        read_until(observing, "measuring a baseline")   # the drill takes longer than that to its fault
        with plane.start("drill", "run", "power-off-vip-holder", plane.file, *NO_TENANT_PATHS,
                         "--runs", tmp_path, "--watch", "10m") as drill:
            try:
                read_until(drill, "power off: ")
                off_s = time.monotonic()
                time.sleep(WATCH_S)
            finally:
                (member.folder / "done").touch()
                drill.send_signal(signal.SIGINT)
            finish(drill)
        outside = finish(observing)
    observed = history.read(member.folder / outside.data["folder"] / "history.jsonl")
    measured = history.read(next(tmp_path.glob("*/history.jsonl")))
    for path in ("Glance list", "Cinder list", "Neutron list", "Nova list"):
        drill_s = bounds_s(measured.of(path), off_s)
        member_s = bounds_s(observed.of(path), off_s)
        print(path, "drill:", drill_s, "member:", member_s)
        # Each may miss a request's interval at both ends.
        assert max(drill_s[0], member_s[0]) <= min(drill_s[1], member_s[1]) + 2 * INTERVAL_S, path
    assert rows_of(outside)["image upload"]["lost"] == 0
    assert project(plane) == before


@pytest.fixture
def offerings(plane: ControlPlane) -> Iterator[tuple[str, ...]]:
    """The options that name a public image and a flavor."""
    file = plane.run("lab", "guest-image").out.strip()
    image = openstack(plane, "image", "create", "--public", "--file", file, "-fvalue", "-cid", NAME).strip()
    admin, size = Cloud(plane).administrator(), {"name": image, "ram": 128, "vcpus": 1, "disk": 1}
    flavor = admin.send("POST", NOVA, "/v2.1/flavors", {"flavor": size}).ok()["flavor"]["id"]
    yield ("--image", image, "--flavor", flavor)
    admin.send("DELETE", NOVA, f"/v2.1/flavors/{flavor}").ok()
    admin.send("DELETE", GLANCE, f"/v2/images/{image}").ok()


def test_an_instance_and_the_jobs_leave_the_project_as_it_was(plane, member: Member, offerings) -> None:
    before = project(plane)
    done = finish(member.observe("app", "--watch", "30s", "--interval", "5s", "--jobs", *offerings,
                                 "--ssh-user", "guest"))
    print(done.err)
    assert rows_of(done)["volume write"]["lost"] == 0
    result = json.loads(done.out)
    assert [row["kind"] for row in result["jobs"]] == ["volume", "backup", "image", "server", "network"]
    assert {verdict["question"]: verdict["truth"] for verdict in result["verdicts"]}[NOTHING_LEFT] == "true"
    assert project(plane) == before
