"""Replacing, adding and removing controllers of the core example, while the drill's clients work.

One lab serves all tests, in this order.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator

import pytest

from lab.conftest import eventually, on
from lab.controlplane import EXAMPLE, ControlPlane, kill_once, up_and_applied

IMAGE = "/var/lib/glance/images/before"


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    """At a 5 s target, the health checks of five controllers alone need more than two cores."""
    changes = {"cluster: demo": "cluster: members", "recover_within: 5s": "recover_within: 20s"}
    with up_and_applied(tmp_path_factory.mktemp("members"), EXAMPLE, changes) as made:
        on(made.lab, "ctl2", "sh", "-c", f"echo kept > {IMAGE}")
        yield made


def entry(number: int) -> str:
    return (f"  - {{name: ctl{number}, management: 192.168.42.1{number}, replication: 10.0.42.1{number}, "
            f"rack: r{number}, power: pdu-{number}}}\n")


def edit(plane: ControlPlane, old: str, new: str) -> str:
    """A command that changes the cluster file, so that it can run after the drill has begun."""
    text, edited = plane.file.read_text(), plane.file.with_name("edited.yaml")
    assert old in text
    edited.write_text(text.replace(old, new))
    return shlex.join(("cp", str(edited), str(plane.file)))


def assert_has_a_brick(plane: ControlPlane, node: str) -> None:
    assert on(plane.lab, node, "cat", "/srv/fournines/images/brick/before") == "kept"
    plane.assert_no_plan()


def wait_until_allowed(plane: ControlPlane, *command: str) -> None:
    """A node's removal or replacement is refused until the others have noticed its loss."""
    eventually(lambda: plane.run(*command, "--dry-run").code == 2, f"{shlex.join(command)} is allowed")


def test_the_first_controller_is_recognised_and_replaced(plane: ControlPlane) -> None:
    plane.under_load("fournines lab reinstall ctl1",
                     "fournines apply 2>&1 | grep 'fournines node replace ctl1'",
                     "fournines lab exec ctl1 -- test ! -e /etc/fournines",
                     "fournines node replace ctl1 --yes")
    assert_has_a_brick(plane, "ctl1")


def test_a_replacement_at_a_new_address_finishes_after_being_killed_twice(plane: ControlPlane) -> None:
    plane.change("42.12", "42.22")
    assert plane.run("lab", "reinstall", "ctl2").code == 0
    wait_until_allowed(plane, "node", "replace", "ctl2")
    for step in ("messaging: forget the broker of ctl2", "database: start mariadb.service"):
        kill_once(plane.start("node", "replace", "ctl2", "--yes", "--json"),
                  lambda event, step=step: event["event"] == "ActionBegan" and event["step"] == step)
    done = plane.run("node", "replace", "ctl2", "--yes")
    assert done.code == 0, done.out + done.err
    assert_has_a_brick(plane, "ctl2")


def test_three_controllers_grow_to_five(plane: ControlPlane) -> None:
    plane.under_load(edit(plane, "\nlayers:", f"\n{entry(4)}{entry(5)}layers:"), "fournines apply")
    assert on(plane.lab, "ctl5", "cat", IMAGE) == "kept"
    plane.assert_no_plan()


def test_five_shrink_to_three_without_a_dead_one_and_one_that_has_a_brick(plane: ControlPlane) -> None:
    first = next(line for line in plane.file.read_text().splitlines(keepends=True) if "name: ctl1" in line)
    plane.lab.machine("ctl5").power_off()
    plane.change(first, "")
    plane.change(entry(5), "")
    assert "fournines node remove ctl1 ctl5" in plane.run("apply").err
    wait_until_allowed(plane, "node", "remove", "ctl1", "ctl5")
    done = plane.run("node", "remove", "ctl1", "ctl5", "--yes")
    assert done.code == 0, done.out + done.err
    assert_has_a_brick(plane, "ctl4")
    plane.lose_all_power()
