"""The agent for a service with data on a disk, which can hang while the service still responds.

A database or broker answers from memory until a request needs the disk. So the disk is checked separately,
and first, because a query may block on it.
"""

from __future__ import annotations

from fournines.ocf.agent import ERR_GENERIC, Failure, Parameter
from fournines.ocf.disk import Writes
from fournines.ocf.memory import place
from fournines.ocf.service import ServiceAgent

DISK = (
    Parameter("directory", "string", "", "Where its data are",
              "A small file there is written once a second while the service is monitored. Without it the "
              "disk is not judged. For the monitor operation, as is write_within."),
    Parameter("write_within", "integer", "10", "Seconds for a write to that directory",
              "A disk that takes longer hangs. Nothing that waits for it can be ended: the monitor fails, "
              "and then the stop at once, so that Pacemaker fences the node."))


class DataAgent(ServiceAgent):
    """Its ``parameters`` include ``DISK``."""

    def monitor(self) -> None:
        running = self._running()
        if directory := self.value("directory"):
            self._judge(directory, self.seconds("write_within"))
        self.well(running)

    def stop(self) -> None:
        """Raise ``Failure`` at once if the monitor declared the disk hung and it still is. Pacemaker gives a
        stop the parameters of the start, not those of the monitor."""
        if self._writes.are_given_up:
            raise Failure(ERR_GENERIC, "its disk does not answer, and whoever waits for that cannot be ended")
        self._writes.end()
        super().stop()

    @property
    def _writes(self) -> Writes:
        return Writes(place(self.name, "disk"))

    def _judge(self, directory: str, within_s: float) -> None:
        self._writes.begin(directory)
        if self._writes.give_up(directory, within_s):
            raise Failure(ERR_GENERIC, f"the disk of {directory} does not answer: a write has lasted for "
                                       f"more than {within_s:g} s")
        if failure := self._writes.failure:
            raise Failure(ERR_GENERIC, f"{directory} cannot be written: {failure}")
