"""``rotate node`` for a controller replaces its secrets, and what tenants had stored still works."""

from __future__ import annotations

import pytest

from lab.cloud import BOOT_ID, create_instance, in_guest
from lab.controlplane import ControlPlane
from lab.instance_checks import assert_the_console_opens
from lab.optional_services import heat
from lab.optional_services.client import openstack, shown

pytestmark = [pytest.mark.on_lab("break-in"), pytest.mark.destroys_lab]

PAYLOAD = "made-up-payload"
ROTATION_TIMEOUT_S = 3 * 3600.0


def test_a_stack_a_secret_and_an_instance_outlast_the_rotation(plane: ControlPlane) -> None:
    address = create_instance(plane, with_volume=False)
    boot = in_guest(plane, address, BOOT_ID)
    secret = shown(plane, f"secret store --payload {PAYLOAD}")["Secret href"]
    former = dict(plane.secrets())
    results = []

    def rotate() -> None:
        done = plane.run("rotate", "node", "ctl1", "--yes", "--json", timeout_s=ROTATION_TIMEOUT_S)
        assert done.code == 0, done.out[-4000:] + done.err[-4000:]
        results.append(done.events[-1]["result"])

    heat.use(plane, f"stack-{len(shown(plane, 'stack list'))}", meanwhile=rotate)

    (result,), now = results, plane.secrets()
    print(f"not rotated: {result['not_rotated']}")
    assert not [name for name in result["rotated"] if now.get(name) == former[name]]
    assert openstack(plane, f"secret get --payload -fvalue {secret}") == PAYLOAD
    assert in_guest(plane, address, BOOT_ID) == boot
    assert_the_console_opens(plane)
    plane.assert_no_plan()
