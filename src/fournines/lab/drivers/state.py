"""A machine's state between commands, in a JSON file that is replaced atomically.

It holds only what the kernel cannot tell: which processes belong to the machine, and which links are cut.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, replace
from pathlib import Path

from fournines.durable import write_durably
from fournines.errors import LabError
from fournines.lab.drivers.pids import ProcessId


@dataclass(frozen=True, slots=True)
class MachineState:
    """The stored state of one machine."""

    init: ProcessId | None = None
    """The node's PID 1, or None when it is off."""
    supervisor: ProcessId | None = None
    """The parent of init, or None when it is off."""
    visitors: tuple[str, ...] = ()
    """The control group directories for processes that enter the node."""
    cut: tuple[str, ...] = ()
    """The networks whose link is cut."""
    transport: tuple[str, ...] = ()
    """The login command of a machine that cannot be entered through its namespaces."""

    def off(self) -> MachineState:
        """The same machine without power."""
        return replace(self, init=None, supervisor=None, visitors=(), transport=())


def read_machine(path: Path) -> MachineState:
    """A machine that was never on has no file yet."""
    try:
        data = json.loads(path.read_text())
        return MachineState(_process(data["init"]), _process(data["supervisor"]), tuple(data["visitors"]),
                            tuple(data["cut"]), tuple(data.get("door", ())))
    except FileNotFoundError:
        return MachineState()
    except (ValueError, KeyError, TypeError) as problem:
        raise LabError(f"{path} cannot be read: {problem}", hint="take the lab down and up again") from None


def write_machine(path: Path, state: MachineState) -> None:
    """Read by ``join.py`` too."""
    data = {"init": _pair(state.init), "supervisor": _pair(state.supervisor),
            "visitors": list(state.visitors), "cut": list(state.cut),
            "door": list(state.transport)}
    write_durably(path, (json.dumps(data, indent=1) + "\n").encode())


def _pair(process: ProcessId | None) -> list[int] | None:
    return [process.pid, process.started] if process else None


def _process(pair: list[int] | None) -> ProcessId | None:
    return ProcessId(int(pair[0]), int(pair[1])) if pair else None
