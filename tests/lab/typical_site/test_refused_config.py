"""Values that pass check, and that Nova refuses at its start."""

from __future__ import annotations

import pytest

from lab.conftest import on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-site")

DAEMONS = {**dict.fromkeys(("ctl1", "ctl2", "ctl3"), "nova-scheduler"),
           **dict.fromkeys(("cmp1", "cmp2"), "nova-compute")}


def processes(plane: ControlPlane) -> dict[str, str]:
    pids = {node: on(plane.lab, node, "systemctl", "show", "--value", "--property=MainPID", unit)
            for node, unit in DAEMONS.items()}
    assert "0" not in pids.values()
    return pids


def failures(plane: ControlPlane) -> str:
    applied = plane.run("apply", "--yes", "--json")
    assert applied.events, applied.out + applied.err
    assert applied.events[-1]["outcome"] == "failed", applied.events[-1]
    return " ".join(str(event) for event in applied.events if event["event"] == "ActionFailed")


def test_a_refused_option_is_named_and_restarts_nothing(plane: ControlPlane) -> None:
    before = processes(plane)
    plane.change("\nnodes:\n", "\nconfig: {nova: {filter_scheduler: {weight_classes: "
                               "[nova.scheduler.weights.ram.RamWeigher]}}}\nnodes:\n")
    assert "[filter_scheduler] weight_classes" in failures(plane)
    assert processes(plane) == before


def test_a_crash_stops_at_one_compute_which_gets_its_file_back(plane: ControlPlane) -> None:
    digest = ("sha256sum", "/etc/nova/nova-compute.conf")
    before, file = processes(plane), on(plane.lab, "cmp1", *digest)
    plane.change("roles: [compute],",
                 "roles: [compute], config: {nova: {DEFAULT: {force_raw_images: false}}},")
    assert "force_raw_images" in failures(plane)
    assert [node for node, pid in processes(plane).items() if pid != before[node]] == ["cmp1"]
    assert on(plane.lab, "cmp1", *digest) == file
