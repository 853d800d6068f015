"""The agent for a systemd service under Pacemaker. ``api.ApiAgent`` and ``reporting.ReportingAgent`` add the
health checks."""

from __future__ import annotations

import os

from fournines.on_node.ocf import unit
from fournines.on_node.ocf.agent import (
    ERR_GENERIC,
    ERR_INSTALLED,
    NOT_RUNNING,
    Agent,
    Failure,
    Parameter,
    wait,
)
from fournines.on_node.ocf.unit import Process

START_PAUSE_S = 0.25


def configuration(path: str) -> Parameter:
    """The parameter ``config``."""
    return Parameter("config", "string", path, "Configuration file",
                     "The service's own configuration file. The agent reads from it where the service "
                     "listens and what it depends on.")


def units(default: str) -> Parameter:
    """The parameter ``unit``."""
    return Parameter("unit", "string", default, "systemd unit",
                     "The systemd unit or, separated by blanks, units of the service. systemd must not start "
                     "them at boot, for Pacemaker decides where they run.")


class ServiceAgent(Agent):
    """``program`` distinguishes the service's processes from others in its unit. If it is empty, all count.
    """

    program = ""

    @property
    def units(self) -> tuple[str, ...]:
        """The units with their suffix."""
        return tuple(name if "." in name else f"{name}.service" for name in self.value("unit").split())

    def check_health(self, running: dict[str, list[Process]]) -> None:
        """Raise ``Failure`` unless the service is healthy. It gets the processes by unit."""
        raise NotImplementedError

    def serving(self, running: dict[str, list[Process]]) -> bool:
        """Whether a healthy service has finished starting."""
        return True

    def clean(self) -> None:
        """Remove what the service leaves on a node after its processes have ended."""

    def validate(self) -> None:
        config = self.value("config")
        if not os.access(config, os.R_OK):
            raise Failure(ERR_INSTALLED, f"no configuration file {config} on this node")
        missing = [name for name in self.units if not unit.exists(name)]
        if missing or not self.units:
            raise Failure(ERR_INSTALLED, f"no systemd unit {' '.join(missing)} on this node")

    def monitor(self) -> None:
        self.check_health(self._running())

    def start(self) -> None:
        try:
            self.check_health(self._running())
            return
        except Failure:
            pass   # stopped or unhealthy, and Pacemaker wants a healthy service
        unit.start(self.units)
        while True:   # until Pacemaker's timeout
            for name in self.units:
                if not unit.processes(name):
                    raise Failure(ERR_GENERIC, f"{name} ended after its start; journalctl -u {name} says why")
            try:
                # fails at first, while the process is still systemd's and has not called exec
                running = self._running()
                self.check_health(running)
                if self.serving(running):
                    return
            except Failure:
                pass
            wait(START_PAUSE_S)

    def stop(self) -> None:
        unit.stop(self.units)
        self.clean()

    def _found(self) -> dict[str, list[Process]]:
        return {name: unit.processes(name, self.program) for name in self.units}

    def _running(self) -> dict[str, list[Process]]:
        """The service's processes by unit. Raises ``Failure`` if one is missing or suspended. A process that
        systemd is restarting does not count as missing."""
        found = self._found()
        if not all(found.values()):
            unit.settle(self.units)
            found = self._found()
        missing = [name for name, processes in found.items() if not processes]
        if len(missing) == len(found):
            raise Failure(NOT_RUNNING, f"{' '.join(missing)}: not running")
        if missing:
            raise Failure(ERR_GENERIC, f"{' '.join(missing)}: not running, though "
                                       f"{' '.join(name for name in found if name not in missing)} is")
        for name, processes in found.items():
            for process in processes:
                if process.suspended:
                    raise Failure(ERR_GENERIC, f"{name}: process {process.pid} is suspended (SIGSTOP)")
        return found
