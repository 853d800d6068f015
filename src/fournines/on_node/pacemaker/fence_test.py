#!/usr/bin/python3
"""Query the power status through every fencing device, and record each success.

Usage: fence_test.py test (with {"devices": [{"name", "node", "agent", "digest", "parameters"}], "timeout_s"}
on standard input) or fence_test.py report. Devices that target this node are tested by the other nodes.
"""

import json
import re
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from fournines.on_node.lib import commands, files

RECORD = Path("/var/lib/fournines/fencing.json")
POWER = {0: "on", 2: "off"}   # exit codes of the action "status" in the fence agents' API
LOGGED = re.compile(r"^(?:[\d-]+ [\d:,]+ )?ERROR:? *(.+)", re.MULTILINE)


def main() -> int:
    if sys.argv[1:] == ["report"]:
        print(json.dumps(recorded()))
        return 0
    asked = json.load(sys.stdin)
    devices = [each for each in asked["devices"] if each["node"] != socket.gethostname()]
    with ThreadPoolExecutor(8) as pool:
        problems = list(pool.map(lambda device: ask(device, asked["timeout_s"]), devices))
    proven = {each["name"]: {"digest": each["digest"], "node": each["node"], "at_s": time.time()}
              for each, problem in zip(devices, problems, strict=True) if not problem}
    keep({**recorded(), **proven})
    for problem in filter(None, problems):
        print(problem, file=sys.stderr)
    return int(any(problems))


def ask(device: dict[str, Any], timeout_s: float) -> str:
    """Why the device fails the test, or empty. Parameters go to standard input, because argv is public."""
    lines = "".join(f"{name}={value}\n" for name, value in device["parameters"].items())
    what = f"{device['name']} ({device['agent']} against {device['node']})"
    try:
        said = commands.attempt(device["agent"], stdin=f"{lines}action=status\n", timeout_s=timeout_s)
    except FileNotFoundError:
        return f"{what}: there is no such agent on this node"
    except commands.TimedOut:
        return f"{what}: no answer within {timeout_s:g} s"
    power = POWER.get(said.returncode)
    if power == "on":
        return ""
    errors = LOGGED.findall(said.stderr)
    if power == "off" and not errors:
        # Every node is reachable during apply. Fencing through this device would succeed and stop nothing.
        return (f"{what}: reports the power as off, but {device['node']} is running. The device controls "
                "another machine or outlet: correct its address or plug in the cluster file")
    return f"{what}: {reason(said.stderr, said.stdout) or f'exit code {said.returncode}'}"


def reason(stderr: str, stdout: str) -> str:
    """The agent's logged errors; else its last line, which in a traceback is the exception."""
    errors = [line.strip() for line in LOGGED.findall(stderr) if "for usage" not in line]
    lines = [line for line in (stderr.strip() or stdout).splitlines() if line and "for usage" not in line]
    return "; ".join(dict.fromkeys(errors)) or "".join(lines[-1:]).strip()


def recorded() -> dict[str, Any]:
    try:
        found = json.loads(RECORD.read_text())
    except (FileNotFoundError, ValueError):
        return {}
    return found if isinstance(found, dict) else {}


def keep(record: dict[str, Any]) -> None:
    files.write(RECORD, json.dumps(record), 0o600)


if __name__ == "__main__":
    sys.exit(main())
