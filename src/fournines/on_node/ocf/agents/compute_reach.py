"""ocf:openstack:compute-reach: tells fence_compute_guard which computes this member reaches."""

from __future__ import annotations

import os

from fournines.on_node.ocf.agent import ERR_INSTALLED, Failure, is_probe, note, run
from fournines.on_node.ocf.state_file import StateFileAgent

CONDITION = "/usr/sbin/fence_compute_guard"


class ComputeReach(StateFileAgent):
    """Each monitor answers a pending request."""

    name = "compute-reach"
    short = "Reachability of computes"
    about = "Before a compute is fenced, tries all computes and records the result in a private attribute."
    start_s, stop_s, monitor_s, interval_s = 60, 60, 60, 2

    def validate(self) -> None:
        if not os.access(CONDITION, os.X_OK):
            raise Failure(ERR_INSTALLED, f"{CONDITION} is missing")

    def monitor(self) -> None:
        """A failed answer is tried again. A restart would not help, and would leave this member unheard."""
        super().monitor()
        if not is_probe() and run(CONDITION, "answer", os.environ.get("OCF_RESKEY_CRM_meta_on_node", "")):
            note("cannot tell which computes this member reaches")


AGENT = ComputeReach()
