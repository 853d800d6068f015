"""ocf:openstack:compute-reach: tells fence_compute_guard which computes this member reaches."""

from __future__ import annotations

import os

from fournines.ocf.agent import ERR_INSTALLED, NOT_RUNNING, Agent, Failure, is_probe, note, run
from fournines.ocf.memory import place

CONDITION = "/usr/sbin/fence_compute_guard"


class ComputeReach(Agent):
    """It runs no process, and counts as started while its state file exists."""

    name = "compute-reach"
    short = "Reachability of computes"
    about = "Before a compute is fenced, tries all computes and records the result in a private attribute."
    start_s, stop_s, monitor_s, interval_s = 60, 60, 60, 2

    def validate(self) -> None:
        if not os.access(CONDITION, os.X_OK):
            raise Failure(ERR_INSTALLED, f"{CONDITION} is missing")

    def start(self) -> None:
        os.makedirs(os.path.dirname(self._started), exist_ok=True)
        open(self._started, "w", encoding="utf-8").close()

    def stop(self) -> None:
        if os.path.exists(self._started):
            os.unlink(self._started)

    def monitor(self) -> None:
        """A failed answer is tried again. A restart would not help, and would leave this member unheard."""
        if not os.path.exists(self._started):
            raise Failure(NOT_RUNNING, "it was not started on this node")
        if not is_probe() and run(CONDITION, "answer", os.environ.get("OCF_RESKEY_CRM_meta_on_node", "")):
            note("cannot tell which computes this member reaches")

    @property
    def _started(self) -> str:
        return place(self.name, "started")


AGENT = ComputeReach()
