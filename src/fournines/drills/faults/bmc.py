"""Switches a real host's power with the stock fence agents, which run on the operator's host.

The power is switched off by a process of its own, ``python -m fournines.drills.faults.bmc``. That reads the
switches as one line of JSON, prints its error or an empty line, and switches the power on again when its
input ends. So the host comes back even if the drill is killed.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field

from fournines.errors import DrillError
from fournines.on_node.pacemaker.fence_test import reason

ACTION_S = 120.0
POWER_ON_S, RETRY_S = 600.0, 5.0
_IS_OFF = 2   # an agent's exit status for the action status


@dataclass(frozen=True, slots=True)
class Switch:
    """One device that switches a host's power."""

    agent: str
    parameters: Mapping[str, str] = field(repr=False)
    """With the secrets. The agent reads them from its input."""
    ca_file: str = ""

    def act(self, action: str) -> tuple[int, str]:
        """The agent's exit status, and its reason if that is not 0."""
        program = find_agent(self.agent)
        if program is None:
            return 1, f"{self.agent} is not installed on this host"
        lines = "".join(f"{name}={value}\n" for name, value in {**self.parameters, "action": action}.items())
        environment = {**os.environ, **({"REQUESTS_CA_BUNDLE": self.ca_file} if self.ca_file else {})}
        try:
            done = subprocess.run([program], input=lines, text=True, errors="replace", capture_output=True,
                                  timeout=ACTION_S, env=environment, start_new_session=True, check=False)
        except subprocess.TimeoutExpired:
            return 1, f"{self.agent} did not end within {ACTION_S:g} s"
        return done.returncode, f"{self.agent}: {reason(done.stderr, done.stdout) or 'it gave no reason'}"


def find_agent(agent: str) -> str | None:
    """Distributions install the agents outside an ordinary user's PATH."""
    return shutil.which(agent, path=f"{os.environ.get('PATH', os.defpath)}:/usr/sbin")


class BmcMachine:
    """A real host whose switches all act together. See ``environment.Powered``."""

    def __init__(self, name: str, switches: Sequence[Switch]) -> None:
        self.name, self.switches = name, switches
        self._keeper: subprocess.Popen[str] | None = None

    @property
    def power(self) -> str:
        """Raises ``DrillError`` if a device does not say."""
        statuses = set()
        for switch in self.switches:
            status, problem = switch.act("status")
            if status not in (0, _IS_OFF):
                raise DrillError(f"cannot read the power of {self.name}: {problem}",
                                 hint="this host needs the package fence-agents, a route to the BMC, and its "
                                      "password")
            statuses.add(status)
        return "off" if statuses == {_IS_OFF} else "on"

    def power_off(self) -> None:
        self._keeper = keeper = subprocess.Popen(
            [sys.executable, "-m", __name__], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, text=True, start_new_session=True)
        assert keeper.stdin is not None
        assert keeper.stdout is not None
        print(json.dumps([asdict(switch) for switch in self.switches]), file=keeper.stdin, flush=True)
        with keeper.stdout:
            if (problem := keeper.stdout.readline()) != "\n":
                raise DrillError(f"cannot power {self.name} off: {problem.strip() or 'the process ended'}",
                                 hint="check that the BMC's account may control the power")

    def power_on(self) -> None:
        """Tries for ``POWER_ON_S``."""
        problem = _switch_on(self.switches)
        if (keeper := self._keeper) is not None:
            self._keeper = None
            keeper.kill()
            keeper.communicate()
        if problem:
            raise DrillError(f"{self.name} may still be OFF: {problem}",
                             hint=f"power {self.name} on by hand; the next drill tries that first")

    def wait_up(self, timeout_s: float = 120.0) -> None:
        """A BMC cannot tell. The drill waits until the cluster is healthy instead."""


def _switch_on(switches: Sequence[Switch]) -> str:
    """The last error. Empty once every switch is on."""
    end_s = time.monotonic() + POWER_ON_S
    while True:
        problems = [problem for status, problem in (switch.act("on") for switch in switches) if status]
        if not problems or time.monotonic() > end_s:
            return "; ".join(problems)
        time.sleep(RETRY_S)


def _keep() -> None:
    switches = [Switch(**switch) for switch in json.loads(sys.stdin.readline())]
    try:
        problems = [problem for status, problem in (switch.act("off") for switch in switches) if status]
        with suppress(OSError):   # the drill is gone already
            print("; ".join(problems), flush=True)
        sys.stdin.read()
    finally:
        _switch_on(switches)


if __name__ == "__main__":
    _keep()
