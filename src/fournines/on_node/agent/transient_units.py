"""Run commands in transient systemd units, so that they finish even if the connection is lost."""

from __future__ import annotations

import os
import re
import time

from fournines.on_node.agent import Refusal
from fournines.on_node.agent.commands import Batch, execute, identity, must, words
from fournines.on_node.agent.units import unit_facts

TYPE_CHECKING = False   # importing typing would take longer than most requests
if TYPE_CHECKING:
    from fournines.on_node.agent import Facts

POLL_S = 0.5


def run_in_unit(batch: Batch, unit: str, argv: list[str], env: dict[str, str], user: str,
                timeout_s: float) -> Facts:
    """Wait for any command that an earlier session left in the unit, then run this one."""
    deadline = time.monotonic() + timeout_s
    if end_of(batch, unit, deadline) == "failed":
        must(batch, ["systemctl", "reset-failed", "--", unit])   # frees the unit's name
    began_s = time.time()
    begin(batch, unit, argv, env, user)
    if end_of(batch, unit, deadline) == "failed":
        raise Refusal(f"{argv[0]} failed{words(printed(batch, unit, began_s))}")
    return {}


def end_of(batch: Batch, unit: str, deadline: float) -> str:
    """Wait until the unit has ended. Return ``failed``, or ``inactive`` if it succeeded or does not exist."""
    while True:
        state = str(unit_facts(batch, [unit])[unit]["active"])
        if state in ("failed", "inactive"):
            return state
        if time.monotonic() > deadline:
            raise Refusal(f"{unit} is not done in the time it was given, and goes on")
        time.sleep(POLL_S)


def begin(batch: Batch, unit: str, argv: list[str], env: dict[str, str], user: str) -> None:
    """Start the unit. Any user can read a unit's properties, so the environment goes in a file.

    That file is in memory and readable only by root. systemd has read it when systemd-run returns.
    """
    environment = {**identity(user)[1], **env}
    with os.fdopen(os.memfd_create(unit), "w", encoding="utf-8") as private:
        for name, value in environment.items():
            private.write('{}="{}"\n'.format(name, re.sub(r'(["\\$`])', r"\\\1", value)))
        private.flush()
        must(batch, ["systemd-run", "--quiet", "--unit=" + unit, *(["--uid=" + user] if user else []),
                     f"--property=EnvironmentFile=/proc/{os.getpid()}/fd/{private.fileno()}",
                     "--", *(word.replace("$", "$$") for word in argv)])   # systemd expands variables


def printed(batch: Batch, unit: str, since_s: float) -> str:
    """The unit's output. It goes to the journal, because a pipe would break when the agent exits."""
    execute(batch, ["journalctl", "--sync"])   # otherwise the last lines may be missing
    return execute(batch, ["journalctl", "--unit=" + unit, f"--since=@{since_s:.3f}", "--lines=1000",
                           "--no-pager", "--output=cat"])[1]
