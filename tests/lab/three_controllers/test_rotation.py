"""``rotate passwords`` while clients work, and killed halfway."""

from __future__ import annotations

import pytest

from lab.conftest import on
from lab.controlplane import ControlPlane, kill_once
from selection import RELEASES

pytestmark = pytest.mark.on_lab("controllers", area="controllers-operations")


def users(plane: ControlPlane) -> list[set[str]]:
    """Glance's users in MariaDB, RabbitMQ and Keystone."""
    listings = (
        on(plane.lab, "ctl1", "mariadb", "-Ne", "SELECT User FROM mysql.global_priv"),
        on(plane.lab, "ctl1", "rabbitmqctl", "list_users", "--quiet"),
        on(plane.lab, "ctl1", "mariadb", "-Ne", "SELECT name FROM keystone.local_user "
           "JOIN keystone.user ON user.id = user_id WHERE enabled"))
    return [{word for word in text.split() if word.startswith("glance")} for text in listings]


def test_no_request_fails_during_a_rotation(plane: ControlPlane) -> None:
    old, before = plane.secrets()["api.glance.database"], users(plane)

    failed = plane.under_load("fournines rotate passwords")

    assert not any(failed.values()), failed
    assert plane.secrets()["api.glance.database"] != old
    assert users(plane) == [{"glance", "glance-alt"} - each for each in before]
    plane.assert_no_plan()


def test_the_drills_work_with_new_passwords(plane: ControlPlane) -> None:
    old = plane.secrets()["api.drills"]
    done = plane.run("rotate", "accounts", "--yes")
    assert done.code == 0, done.out + done.err
    assert plane.secrets()["api.drills"] != old
    assert not any(plane.under_load("sleep 5").values())
    plane.assert_no_plan()


def test_no_message_is_lost_while_the_cookie_is_rotated(plane: ControlPlane) -> None:
    old = plane.secrets()["messaging.cookie"]
    plane.under_load("fournines rotate cookie")
    cookies = {on(plane.lab, node, "rabbitmqctl", "eval", "erlang:get_cookie().").strip("'\n")
               for node in ("ctl1", "ctl2", "ctl3")}
    assert cookies == {plane.secrets()["messaging.cookie"]} - {old}
    plane.assert_no_plan()


@pytest.mark.only_on(RELEASES[0])
def test_a_killed_rotation_leaves_a_working_cluster_and_is_finished(plane: ControlPlane) -> None:
    before = users(plane)
    kill_once(plane.start("rotate", "passwords", "--json"),
              lambda event: event["event"] == "ActionDone" and "restart glance" in str(event["step"]))
    assert users(plane) == [{"glance", "glance-alt"}] * 3
    plane.wait_healthy()

    finished = plane.run("rotate", "passwords")

    assert finished.code == 0, finished.out + finished.err
    assert users(plane) == [{"glance", "glance-alt"} - each for each in before]
    plane.assert_no_plan()
