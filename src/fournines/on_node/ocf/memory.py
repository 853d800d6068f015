"""State that an agent keeps between monitor runs, until the node reboots."""

from __future__ import annotations

import os
import time

FOLDER = "/run/resource-agents"


def place(agent: str, about: str) -> str:
    """The path of a state file for the current resource."""
    folder = os.environ.get("HA_RSCTMP", "") or FOLDER
    instance = os.environ.get("OCF_RESOURCE_INSTANCE", "") or agent
    return os.path.join(folder, f"{agent}-{instance.replace('/', '_')}.{about}")


class Memory:
    """For each subject, its last state and the monotonic time when that state was first seen."""

    def __init__(self, agent: str, about: str) -> None:
        self._path = place(agent, about)

    def ages(self, states: dict[str, str]) -> dict[str, float]:
        """The seconds that each subject has been seen in its state, 0 at first. Subjects that are not in
        ``states`` are dropped."""
        now = time.monotonic()
        seen = {**dict.fromkeys(states, now), **{name: when for name, (when, state) in self._seen().items()
                                                 if states.get(name) == state and when <= now}}
        os.makedirs(os.path.dirname(self._path), exist_ok=True)
        with open(f"{self._path}.new", "w", encoding="utf-8") as file:
            file.writelines(f"{seen[name]} {name} {state}\n" for name, state in states.items())
        os.replace(f"{self._path}.new", self._path)
        return {name: now - seen[name] for name in states}

    def _seen(self) -> dict[str, tuple[float, str]]:
        try:
            with open(self._path, encoding="utf-8") as file:
                rows = [line.split() for line in file]
            return {name: (float(when), state) for when, name, state in rows}
        except (OSError, ValueError):
            return {}

    def forget(self) -> None:
        """Discard all recorded state."""
        try:
            os.unlink(self._path)
        except FileNotFoundError:
            pass
