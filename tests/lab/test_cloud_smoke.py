"""The cloud example passes a power drill and Tempest's smoke tests."""

from __future__ import annotations

import json

import pytest

from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud")


def test_the_loss_of_the_vip_holder_breaks_no_check(plane: ControlPlane) -> None:
    """A gap on a host without idle CPU is unknown, and does not fail this test."""
    done = plane.run("drill", "run", "power-off-vip-holder", plane.file, "--json", timeout_s=2400)
    assert done.out, done.err
    verdicts = json.loads(done.out)["verdicts"]
    not_true = [verdict for verdict in verdicts if verdict["truth"] != "true"]
    print(json.dumps(not_true, indent=1))
    assert verdicts[0]["truth"] == "true"
    assert [verdict for verdict in not_true if verdict["truth"] == "false"] == []


@pytest.mark.on_lab("cloud", area="tempest")
def test_tempest_passes(plane: ControlPlane) -> None:
    done = plane.run("lab", "tempest", plane.file, timeout_s=5400)
    print(done.out)
    assert done.code == 0, done.err
