"""The agent for a service with data on a disk, which can hang while the service still responds.

A database or broker answers from memory until a request needs the disk. So the disk is checked separately,
and first, because a query may block on it.
"""

from __future__ import annotations

from fournines.on_node.ocf.agent import ERR_GENERIC, Failure, Parameter
from fournines.on_node.ocf.disk import Writes
from fournines.on_node.ocf.memory import place
from fournines.on_node.ocf.service import ServiceAgent

DISK = (
    Parameter("directory", "string", "", "Data directory",
              "While the service is monitored, a small file is written there once a second. Without this "
              "parameter the disk is not checked. Set it and write_within on the monitor operation."),
    Parameter("write_within", "integer", "10", "Write timeout in seconds",
              "A disk that takes longer counts as hung. Processes blocked on it cannot be killed, so the "
              "monitor fails, the stop fails at once, and Pacemaker fences the node."))


class DataAgent(ServiceAgent):
    """Its ``parameters`` include ``DISK``."""

    def monitor(self) -> None:
        running = self._running()
        if directory := self.value("directory"):
            self._evaluate(directory, self.seconds("write_within"))
        self.check_health(running)

    def stop(self) -> None:
        """Raise ``Failure`` at once if the monitor declared the disk hung and it still is. Pacemaker gives a
        stop the parameters of the start, not those of the monitor."""
        if self._writes.are_given_up:
            raise Failure(ERR_GENERIC, "its disk does not answer, so blocked processes cannot be killed")
        self._writes.end()
        super().stop()

    @property
    def _writes(self) -> Writes:
        return Writes(place(self.name, "disk"))

    def _evaluate(self, directory: str, within_s: float) -> None:
        self._writes.begin(directory)
        if self._writes.give_up(directory, within_s):
            raise Failure(ERR_GENERIC, f"the disk of {directory} does not answer: a write has lasted for "
                                       f"more than {within_s:g} s")
        if failure := self._writes.failure:
            raise Failure(ERR_GENERIC, f"{directory} cannot be written: {failure}")
