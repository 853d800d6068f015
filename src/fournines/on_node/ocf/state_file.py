"""The base class of agents that run no process."""

from __future__ import annotations

import os

from fournines.on_node.ocf.agent import NOT_RUNNING, Agent, Failure
from fournines.on_node.ocf.memory import place


class StateFileAgent(Agent):
    """The resource counts as started while its state file exists."""

    @property
    def state_file(self) -> str:
        """Its path. A reboot removes the file."""
        return place(self.name, "started")

    def start(self) -> None:
        os.makedirs(os.path.dirname(self.state_file), exist_ok=True)
        open(self.state_file, "w", encoding="utf-8").close()

    def stop(self) -> None:
        if os.path.exists(self.state_file):
            os.unlink(self.state_file)

    def monitor(self) -> None:
        if not os.path.exists(self.state_file):
            raise Failure(NOT_RUNNING, "it was not started on this node")
