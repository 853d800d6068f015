"""The area ``gate``: what to run after any wide change. Each entry is the start of tests' IDs in tests/lab.

It builds every layer, and has a power loss, a replacement, a restore and an upgrade. The tests stay in their
own areas too.
"""

from __future__ import annotations

GATE = (
    # The cloud.
    "test_cloud.py::test_a_second_apply", "test_cloud.py::test_a_drained_compute",
    "test_cloud.py::test_a_restore_on_blank_controllers", "test_cloud.py::test_the_first_controller",
    "test_cloud_smoke.py::test_the_loss_of_the_vip_holder", "test_firewall.py::test_from_",
    "cloud_work/test_hidden_failures.py", "test_monitoring.py::test_the_dashboard",
    # GlusterFS, the daemons that recover Galera and RabbitMQ, and the upgrade from the former release.
    "three_controllers/test_losing_all_power.py::test_recovery_after_a_total_power_loss[2026.2]",
    "three_controllers/test_brokers.py::test_the_watchdog_kills_a_broker_that_never_finishes_starting[2026.2]",
    "three_controllers/test_next_release.py",
    # Pacemaker with DRBD, with a SAN, with Linux bridges, and with computes.
    "test_guide_two_node.py::test_a_second_apply", "test_guide_two_node.py::test_a_power_loss",
    "test_san.py::test_every_invariant_holds",
    "test_services_together.py::test_every_invariant_holds_and_a_second_apply_changes_nothing[zed]",
    "test_instance_recovery.py::test_nothing_is_evacuated_until_the_bmc_answers",
    "optional_services/test_swift.py::test_an_object_is_stored",
)


def has(test: str) -> bool:
    """``test`` is a pytest node ID."""
    return test.removeprefix("tests/lab/").startswith(GATE)
