"""A stack's trust and signed URL work after ``rotate data-keys`` has replaced Heat's key, even if killed."""

from __future__ import annotations

import pytest

from fournines import api
from fournines.layers.openstack.services.heat import CONFIG, ENGINE_UNIT, KEY_SECRET
from fournines.operations.rotate.data_key_rotation import rotate_data_keys
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.optional_services import heat
from lab.optional_services.client import CONTROLLERS, openstack, shown

pytestmark = pytest.mark.on_lab("break-in")

ROTATION_TIMEOUT_S = 1800.0
TRUSTS = "SELECT trust_id FROM heat.user_creds WHERE trust_id IS NOT NULL"


class Killed(BaseException):
    """Ends an operation without any of its handlers for errors."""


def trusts(plane: ControlPlane) -> set[str]:
    """As they are stored."""
    return set(on(plane.lab, "ctl1", "mariadb", "--skip-column-names", "--execute", TRUSTS).split())


def kill_after_the_transaction(plane: ControlPlane) -> None:
    def die(event: object) -> None:
        if getattr(event, "title", "") == "forget the former key":
            raise Killed

    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HOME", str(plane.file.parent))
        with pytest.raises(Killed):
            api.operate(api.load(plane.file), rotate_data_keys(["heat"]), on_event=die)
    refused = plane.run("apply")
    assert refused.code == 1
    assert "Heat's key is unfinished" in " ".join((refused.out + refused.err).split())
    for node in CONTROLLERS:
        state = on(plane.lab, node, "systemctl", "show", "--property=ActiveState,UnitFileState", ENGINE_UNIT)
        assert "UnitFileState=disabled" in state
        assert "ActiveState=active" not in state


@pytest.mark.parametrize("is_killed", [False, True], ids=["whole", "killed"])
def test_a_stack_outlasts_the_rotation(plane: ControlPlane, is_killed: bool) -> None:
    def rotate() -> None:
        former, before = plane.secrets()[KEY_SECRET], trusts(plane)
        if is_killed:
            kill_after_the_transaction(plane)
        done = plane.run("rotate", "data-keys", "--only", "heat", "--yes", timeout_s=ROTATION_TIMEOUT_S)
        said, new = done.out + done.err, plane.secrets()[KEY_SECRET]
        assert done.code == 0, said[-8000:]
        assert new != former
        assert [key for key in (former, new) if key in said] == []
        assert before
        assert before.isdisjoint(trusts(plane))
        for node in CONTROLLERS:
            assert new in on(plane.lab, node, "cat", CONFIG)

    name = f"key-{len(shown(plane, 'stack list --deleted'))}"
    heat.use(plane, name, meanwhile=rotate)
    openstack(plane, f"stack delete --yes --wait {name}")
    plane.assert_no_plan()
