"""ocf:openstack:instance-recovery: has Masakari evacuate the computes that Pacemaker has fenced.

It replaces masakari-hostmonitor, which reports a remote node as soon as crm_mon does not show it online: also
while fencing is pending or has failed, and after an orderly shutdown. That monitor also reports only changes,
so it misses a failure that happens while it restarts.
"""

from __future__ import annotations

import os
import subprocess
import time

from fournines.on_node.ocf.agent import ERR_INSTALLED, Failure, is_probe, note, run
from fournines.on_node.ocf.state_file import StateFileAgent

BANS, RECORDS = "/usr/lib/fournines/remote_bans.py", "/usr/lib/fournines/recovery_records.py"
CHECK_AGAIN_S = 300


class InstanceRecovery(StateFileAgent):
    """Each monitor does what is left, so a failed attempt is repeated. The state file lists the reports.
    """

    name = "instance-recovery"
    short = "Evacuation of fenced computes"
    about = ("Bans each remote node that Pacemaker has fenced, forces its compute service down in Nova, and "
             "sends Masakari a notification.")
    start_s, stop_s, monitor_s, interval_s = 60, 60, 180, 3

    def validate(self) -> None:
        for script in (BANS, RECORDS):
            if not os.access(script, os.X_OK):
                raise Failure(ERR_INSTALLED, f"{script} is missing")

    def monitor(self) -> None:
        super().monitor()
        if not is_probe():   # which a transition waits for
            self._report()

    def _report(self) -> None:
        """An API that does not answer is no failure of this resource: it would not answer another node."""
        fenced = subprocess.run([BANS, "ban-fenced"], stdout=subprocess.PIPE, text=True).stdout.split()
        if fenced == self._reported():
            return
        if fenced and run(RECORDS, "report", *fenced):
            note(f"Masakari has not been notified of all of {' '.join(fenced)} yet")
            return
        with open(self.state_file, "w", encoding="utf-8") as file:
            file.write(" ".join(fenced))

    def _reported(self) -> list[str]:
        """It is checked again now and then, because a restore may have lost the notifications."""
        if time.time() - os.path.getmtime(self.state_file) > CHECK_AGAIN_S:
            return []
        with open(self.state_file, encoding="utf-8") as file:
            return file.read().split()


AGENT = InstanceRecovery()
