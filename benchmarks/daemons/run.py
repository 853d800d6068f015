"""Run a drill with one of our daemons switched off on every node, to see whether the daemon is needed.

The unit stays active and does nothing, so the cluster passes the drill's first health check. Needs root, and
builds the example's lab first. Usage: run.py [DAEMON...]
"""

from __future__ import annotations

import subprocess
import sys
from dataclasses import dataclass, replace
from pathlib import Path

from fournines import api
from fournines.lab.lab import Lab
from fournines.lab.process import run
from fournines.operations.context import Opened
from fournines.operations.drill.drilling import run_series, select_drill

ROOT = Path(__file__).resolve().parents[2]
EXAMPLE = ROOT / "examples" / "three-controllers.yaml"
FOURNINES = ROOT / ".venv" / "bin" / "fournines"


@dataclass(frozen=True)
class Case:
    """A drill, and the shell commands that switch the daemon off and on."""

    drill: str
    off: str
    on: str
    heal_s: float = 30.0
    """How long to wait for health. A drill's own limit is longer, and several clusters never heal."""


def _idle(daemon: str, drill: str, first: str = "true") -> Case:
    """A drop-in replaces the daemon with the command ``first`` and a sleep."""
    unit = f"fournines-{daemon}.service"
    directory = f"/etc/systemd/system/{unit}.d"
    settings = ("Type=simple\\nWatchdogSec=0\\nExecStart=\\n"
                f'ExecStart=/bin/sh -c "{first}; exec sleep infinity"')
    restart = f"systemctl daemon-reload && systemctl restart {unit}"
    return Case(drill, f"mkdir -p {directory} && printf '[Service]\\n{settings}\\n' >{directory}/off.conf "
                       f"&& {restart}", f"rm -f {directory}/off.conf && {restart}")


def _agent_checks(verb: str) -> str:
    """HAProxy's admin socket does not allow this at runtime, so the option is switched in its file."""
    edit = "s/ agent-check / no-agent-check /" if verb == "off" else "s/ no-agent-check / agent-check /"
    return f"sed -i '{edit}' /etc/haproxy/haproxy.cfg && systemctl reload haproxy"


CASES = {
    "galera-guard": replace(_idle("galera-guard", "power-off-two"), heal_s=90.0),
    "broker-guard": _idle("broker-guard", "memory-alarm-of-broker"),
    "vip-witness": _idle("vip-witness", "partition-halves", "touch /run/fournines/witness/unheard"),
    "errands": Case("read-only-disk-of-glance", _agent_checks("off"), _agent_checks("on")),
    "copy-guard": _idle("copy-guard", "kill-brick"),
}


def main() -> int:
    """Print each drill's verdict, then the total."""
    names = sys.argv[1:] or list(CASES)
    if unknown := set(names) - set(CASES):
        raise SystemExit(f"unknown daemon {', '.join(sorted(unknown))}; choose from {', '.join(CASES)}")
    subprocess.run([FOURNINES, "lab", "up", EXAMPLE], check=True)
    opened = api.load(EXAMPLE)
    needed = sum(_fails_without(opened, name) for name in names)
    print(f"needed {needed} of {len(names)}")
    return 0


def _fails_without(opened: Opened, name: str) -> bool:
    case = CASES[name]
    selection = select_drill(case.drill)
    planned = [replace(each, drill=replace(each.drill, converge_s=case.heal_s)) for each in selection.planned]
    try:
        _on_every_node(opened, case.off)
        series, _ = run_series(opened, replace(selection, planned=planned))
    finally:
        _on_every_node(opened, case.on)
    api.verify(opened, wait_s=300)
    (attempt,) = series.attempts
    verdict = {True: "kept", False: "broken", None: "unknown"}[attempt.truth]
    print(f"without {name}, {case.drill}: {verdict}: {attempt.because}", flush=True)
    return attempt.truth is False


def _on_every_node(opened: Opened, command: str) -> None:
    for machine in Lab(opened.cluster).machines:
        run(machine.enter_argv(("sh", "-c", command)), timeout_s=120.0)


if __name__ == "__main__":
    raise SystemExit(main())
