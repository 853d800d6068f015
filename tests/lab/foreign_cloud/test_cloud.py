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
    UNTIL_DONE,
    Member,
    assert_one_error,
    finish,
    member_of,
    offered,
    project,
    read_until,
    rows_of,
)

INTERVAL_S, SLOW_S, WATCH_S = 3, 3, 45
NO_TENANT_PATHS = tuple(word for path in ("rpc", "server", "floating-ip", "volume", "transfer")
                        for word in ("--skip", path))
pytestmark = pytest.mark.on_lab("cloud", area="foreign-cloud")


@pytest.fixture(scope="module")
def member(plane: ControlPlane) -> Iterator[Member]:
    with member_of(plane) as made:
        yield made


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
    with offered(plane, disk_gib=1) as options:
        yield options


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
